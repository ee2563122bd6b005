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

func (b *writerBuilder) fillDescribeQuorum(c *Client) *quorumRequest {
	req := &b.req.quorum
	req.Topics = c.quorums
	return req
}

func (b *writerBuilder) describeQuorum(dst []byte, c *Client) []byte {
	return must(b.fillDescribeQuorum(c).AppendFrame(dst, c.header(fastcodec.DescribeQuorum, quorumVersion)))
}

func (b *writerBuilder) describeQuorumByInterface(dst []byte, c *Client) []byte {
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.DescribeQuorum, quorumVersion), b.fillDescribeQuorum(c)))
}

type produceRequest struct {
	_         struct{}       `kafka:"TransactionalID"`
	Acks      int16          `kafka:"Acks"`
	TimeoutMs int32          `kafka:"TimeoutMs"`
	Topics    []topic[batch] `kafka:"Topics"`
}

func (b *writerBuilder) fillProduce(c *Client) *produceRequest {
	req := &b.req.produce
	req.Acks, req.TimeoutMs, req.Topics = allReplicas, timeoutMs, c.batches
	return req
}

func (b *writerBuilder) produce(dst []byte, c *Client) []byte {
	return must(b.fillProduce(c).AppendFrame(dst, c.header(fastcodec.Produce, produceVersion)))
}

func (b *writerBuilder) produceByInterface(dst []byte, c *Client) []byte {
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Produce, produceVersion), b.fillProduce(c)))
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

func (b *writerBuilder) fillFetch(c *Client) *fetchRequest {
	req := &b.req.fetch
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = maxWaitMs, minBytes, maxBytes
	req.Session, req.Epoch, req.Rack, req.Topics = c.session, c.epoch, c.rack, c.positions
	return req
}

func (b *writerBuilder) fetch(dst []byte, c *Client) []byte {
	return must(b.fillFetch(c).AppendFrame(dst, c.header(fastcodec.Fetch, fetchVersion)))
}

func (b *writerBuilder) fetchByInterface(dst []byte, c *Client) []byte {
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Fetch, fetchVersion), b.fillFetch(c)))
}

type heartbeatRequest struct {
	_          struct{} `kafka:"GroupInstanceID"`
	Group      string   `kafka:"GroupID"`
	Generation int32    `kafka:"GenerationID"`
	Member     string   `kafka:"MemberID"`
}

func (b *writerBuilder) fillHeartbeat(c *Client) *heartbeatRequest {
	req := &b.req.heartbeat
	req.Group, req.Generation, req.Member = c.group, c.generation, c.member
	return req
}

func (b *writerBuilder) heartbeat(dst []byte, c *Client) []byte {
	return must(b.fillHeartbeat(c).AppendFrame(dst, c.header(fastcodec.Heartbeat, heartbeatVersion)))
}

func (b *writerBuilder) heartbeatByInterface(dst []byte, c *Client) []byte {
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Heartbeat, heartbeatVersion), b.fillHeartbeat(c)))
}
