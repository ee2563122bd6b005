package requests

import "github.com/kafkawire/kafkawire/fastcodec"

//go:generate go tool kafkawriter quorumRequest=DescribeQuorumRequest produceRequest=ProduceRequest fetchRequest=FetchRequest heartbeatRequest=HeartbeatRequest

// A writerBuilder writes its own structs, which refer to the client's topics.
type writerBuilder struct {
	req struct {
		quorum    quorumRequest
		produce   produceRequest
		fetch     fetchRequest
		heartbeat heartbeatRequest
	}
}

type quorumRequest struct {
	Topics []topic[partition] `kafka:"Topics"`
}

func (b *writerBuilder) describeQuorum(dst []byte, c *Client) []byte {
	req := &b.req.quorum
	req.Topics = c.quorums
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.DescribeQuorum, quorumVersion), req))
}

type produceRequest struct {
	_         struct{}       `kafka:"TransactionalID"`
	Acks      int16          `kafka:"Acks"`
	TimeoutMs int32          `kafka:"TimeoutMs"`
	Topics    []topic[batch] `kafka:"Topics"`
}

func (b *writerBuilder) produce(dst []byte, c *Client) []byte {
	req := &b.req.produce
	req.Acks, req.TimeoutMs, req.Topics = allReplicas, timeoutMs, c.batches
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Produce, produceVersion), req))
}

type fetchRequest struct {
	_         struct{}          `kafka:"ClusterID ReplicaID ReplicaState IsolationLevel ForgottenTopicsData"`
	MaxWaitMs int32             `kafka:"MaxWaitMs"`
	MinBytes  int32             `kafka:"MinBytes"`
	MaxBytes  int32             `kafka:"MaxBytes,keepzero"`
	Session   int32             `kafka:"SessionID"`
	Epoch     int32             `kafka:"SessionEpoch,keepzero"`
	Topics    []topic[position] `kafka:"Topics"`
	Rack      string            `kafka:"RackID"`
}

func (b *writerBuilder) fetch(dst []byte, c *Client) []byte {
	req := &b.req.fetch
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = maxWaitMs, minBytes, maxBytes
	req.Session, req.Epoch, req.Rack, req.Topics = c.session, c.epoch, c.rack, c.positions
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Fetch, fetchVersion), req))
}

type heartbeatRequest struct {
	_          struct{} `kafka:"GroupInstanceID"`
	Group      string   `kafka:"GroupID"`
	Generation int32    `kafka:"GenerationID"`
	Member     string   `kafka:"MemberID"`
}

func (b *writerBuilder) heartbeat(dst []byte, c *Client) []byte {
	req := &b.req.heartbeat
	req.Group, req.Generation, req.Member = c.group, c.generation, c.member
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Heartbeat, heartbeatVersion), req))
}
