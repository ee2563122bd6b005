package requests

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/arena"
)

// A structBuilder fills the library's structs, as docs/allocations.md does.
type structBuilder struct {
	mem arena.Arena
	req struct {
		quorum    describequorum.RequestData
		produce   produce.RequestData
		fetch     fetch.RequestData
		heartbeat heartbeat.RequestData
	}
}

func (b *structBuilder) describeQuorum(dst []byte, c *Client) []byte {
	req := &b.req.quorum
	req.Reset()
	b.mem.Reset()
	for i := range c.quorums {
		t := &c.quorums[i]
		all := arena.Repeat(&b.mem, describequorum.NewRequestPartitionData(), len(t.Partitions))
		for i, p := range t.Partitions {
			all[i].Partition = p.ID
		}
		req.Topics = append(req.Topics, describequorum.RequestTopicData{Topic: b.mem.Bytes(t.Name), Partitions: all})
	}
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.DescribeQuorum, quorumVersion), req))
}

func (b *structBuilder) produce(dst []byte, c *Client) []byte {
	req := &b.req.produce
	req.Reset()
	b.mem.Reset()
	req.Acks, req.TimeoutMs = allReplicas, timeoutMs
	for i := range c.batches {
		t := &c.batches[i]
		all := arena.Repeat(&b.mem, produce.NewRequestPartitionData(), len(t.Partitions))
		for i, p := range t.Partitions {
			all[i].Partition, all[i].Records = p.Partition, p.Records
		}
		req.Topics = append(req.Topics, produce.RequestTopicData{Topic: b.mem.Bytes(t.Name), TopicID: fastcodec.UUIDFrom(t.ID), Partitions: all})
	}
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Produce, produceVersion), req))
}

func (b *structBuilder) fetch(dst []byte, c *Client) []byte {
	req := &b.req.fetch
	req.Reset()
	b.mem.Reset()
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = maxWaitMs, minBytes, maxBytes
	req.SessionID, req.SessionEpoch, req.RackID = c.session, c.epoch, b.mem.Bytes(c.rack)
	for i := range c.positions {
		t := &c.positions[i]
		all := arena.Repeat(&b.mem, fetch.NewRequestPartitionData(), len(t.Partitions))
		for i := range all {
			p, from := &all[i], &t.Partitions[i]
			p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = from.Partition, from.Epoch, from.Offset, from.MaxBytes
		}
		req.Topics = append(req.Topics, fetch.RequestTopicData{Topic: b.mem.Bytes(t.Name), TopicID: fastcodec.UUIDFrom(t.ID), Partitions: all})
	}
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Fetch, fetchVersion), req))
}

func (b *structBuilder) heartbeat(dst []byte, c *Client) []byte {
	req := &b.req.heartbeat
	req.Reset()
	b.mem.Reset()
	req.GroupID, req.GenerationID, req.MemberID = b.mem.Bytes(c.group), c.generation, b.mem.Bytes(c.member)
	return must(fastcodec.AppendRequest(dst, c.header(fastcodec.Heartbeat, heartbeatVersion), req))
}
