package requests

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/internal/bykmsg"
)

// A kmsgBuilder uses kmsg in its fastest way. It never resets its structs, sets their fields in
// place, and writes the header without a RequestFormatter.
type kmsgBuilder struct {
	req struct {
		quorum    kmsg.DescribeQuorumRequest
		produce   kmsg.ProduceRequest
		fetch     kmsg.FetchRequest
		heartbeat kmsg.HeartbeatRequest
	}
}

func newKmsgBuilder() *kmsgBuilder {
	b := new(kmsgBuilder)
	req := &b.req
	req.fetch.Default()
	req.quorum.Version, req.produce.Version = quorumVersion, produceVersion
	req.fetch.Version, req.heartbeat.Version = fetchVersion, heartbeatVersion
	return b
}

// appendHeader appends room for the size, and the header of a flexible request with a short client id.
func appendHeader(dst []byte, c *Client, key kmsg.Key, version byte) []byte {
	dst = append(dst, 0, 0, 0, 0, 0, byte(key), 0, version, 0, 0, 0, 0, 0, byte(len(c.id)))
	binary.BigEndian.PutUint32(dst[len(dst)-6:], uint32(c.correlationID))
	return append(append(dst, c.id...), 0)
}

func (b *kmsgBuilder) describeQuorum(dst []byte, c *Client) []byte {
	req := &b.req.quorum
	req.Topics = bykmsg.Resize(req.Topics, len(c.quorums), kmsg.NewDescribeQuorumRequestTopic)
	for i := range c.quorums {
		t, from := &req.Topics[i], &c.quorums[i]
		t.Topic = from.Name
		t.Partitions = bykmsg.Resize(t.Partitions, len(from.Partitions), kmsg.NewDescribeQuorumRequestTopicPartition)
		for i, p := range from.Partitions {
			t.Partitions[i].Partition = p.ID
		}
	}
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.DescribeQuorum, quorumVersion)), len(dst))
}

func (b *kmsgBuilder) produce(dst []byte, c *Client) []byte {
	req := &b.req.produce
	req.Acks, req.TimeoutMillis = allReplicas, timeoutMs
	req.Topics = bykmsg.Resize(req.Topics, len(c.batches), kmsg.NewProduceRequestTopic)
	for i := range c.batches {
		t, from := &req.Topics[i], &c.batches[i]
		t.Topic, t.TopicID = from.Name, from.ID
		t.Partitions = bykmsg.Resize(t.Partitions, len(from.Partitions), kmsg.NewProduceRequestTopicPartition)
		for i, p := range from.Partitions {
			t.Partitions[i].Partition, t.Partitions[i].Records = p.Partition, p.Records
		}
	}
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.Produce, produceVersion)), len(dst))
}

func (b *kmsgBuilder) fetch(dst []byte, c *Client) []byte {
	req := &b.req.fetch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = maxWaitMs, minBytes, maxBytes
	req.SessionID, req.SessionEpoch, req.Rack = c.session, c.epoch, c.rack
	req.Topics = bykmsg.Resize(req.Topics, len(c.positions), kmsg.NewFetchRequestTopic)
	for i := range c.positions {
		t, from := &req.Topics[i], &c.positions[i]
		t.Topic, t.TopicID = from.Name, from.ID
		t.Partitions = bykmsg.Resize(t.Partitions, len(from.Partitions), kmsg.NewFetchRequestTopicPartition)
		for i := range from.Partitions {
			p, from := &t.Partitions[i], &from.Partitions[i]
			p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = from.Partition, from.Epoch, from.Offset, from.MaxBytes
		}
	}
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.Fetch, fetchVersion)), len(dst))
}

func (b *kmsgBuilder) heartbeat(dst []byte, c *Client) []byte {
	req := &b.req.heartbeat
	req.Group, req.Generation, req.MemberID = c.group, c.generation, c.member
	return bykmsg.PatchSize(req.AppendTo(appendHeader(dst, c, kmsg.Heartbeat, heartbeatVersion)), len(dst))
}
