package requests

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/internal/bykmsg"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// each builds a request for each client.
func each[T any](clients []Client, build func(*Client) *T) []*T {
	all := make([]*T, len(clients))
	for i := range clients {
		all[i] = build(&clients[i])
	}
	return all
}

// A repeater keeps one request per client, and sets only the fields that can change, as
// docs/allocations.md does.
type repeater struct {
	quorums    []*describequorum.RequestData
	batches    []*produce.RequestData
	heartbeats []*heartbeat.RequestData
}

func newQuorum(c *Client) *describequorum.RequestData {
	req := describequorum.NewRequestData()
	for i := range c.quorums {
		name := []byte(c.quorums[i].Name)
		for _, p := range c.quorums[i].Partitions {
			req.AddPartition(name, p.ID)
		}
	}
	return &req
}

// AppendNewQuorum is a Builder for DescribeQuorum that makes a new struct each time, as plain kmsg does.
func AppendNewQuorum(dst []byte, c *Client) []byte {
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.DescribeQuorum, quorumVersion), newQuorum(c)))
}

func (r *repeater) describeQuorum(dst []byte, c *Client) []byte {
	req := r.quorums[c.index]
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.DescribeQuorum, quorumVersion), req))
}

func newProduce(c *Client) *produce.RequestData {
	req := produce.NewRequestData()
	req.Acks, req.TimeoutMs = allReplicas, timeoutMs
	t := &c.batches[0]
	req.AddPartition([]byte(t.Name), fastcodec.UUIDFrom(t.ID), t.Partitions[0].Partition)
	return &req
}

func (r *repeater) produce(dst []byte, c *Client) []byte {
	req := r.batches[c.index]
	req.Topics[0].Partitions[0].Records = c.batches[0].Partitions[0].Records
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Produce, produceVersion), req))
}

func newHeartbeat(c *Client) *heartbeat.RequestData {
	req := heartbeat.NewRequestData()
	req.GroupID, req.MemberID = []byte(c.group), []byte(c.member)
	return &req
}

func (r *repeater) heartbeat(dst []byte, c *Client) []byte {
	req := r.heartbeats[c.index]
	req.GenerationID = c.generation
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Heartbeat, heartbeatVersion), req))
}

// A kmsgRepeater is a repeater for kmsg. It writes headers as a kmsgBuilder does.
type kmsgRepeater struct {
	quorums    []*kmsg.DescribeQuorumRequest
	batches    []*kmsg.ProduceRequest
	heartbeats []*kmsg.HeartbeatRequest
}

func (r *kmsgRepeater) describeQuorum(dst []byte, c *Client) []byte {
	req := r.quorums[c.index]
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.DescribeQuorum, quorumVersion)), len(dst))
}

func (r *kmsgRepeater) produce(dst []byte, c *Client) []byte {
	req := r.batches[c.index]
	req.Topics[0].Partitions[0].Records = c.batches[0].Partitions[0].Records
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.Produce, produceVersion)), len(dst))
}

func (r *kmsgRepeater) heartbeat(dst []byte, c *Client) []byte {
	req := r.heartbeats[c.index]
	req.Generation = c.generation
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.Heartbeat, heartbeatVersion)), len(dst))
}
