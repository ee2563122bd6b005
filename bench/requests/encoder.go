package requests

// The requests of local.go, written into an Encoder's buffer. They repeat its code, since a
// struct that a helper returns would be copied, and its slices would move to the heap.

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

type encoderBuilder struct {
	structs *structBuilder // for requests that aren't small
	out     fastcodec.Encoder
}

func (b *encoderBuilder) describeQuorum(_ []byte, c *Client) []byte {
	b.out.Reset()
	t := &c.quorums[0]
	if len(c.quorums) > 1 || len(t.Partitions) > 1 {
		err := b.out.Append(func(dst []byte) ([]byte, error) { return b.structs.describeQuorum(dst, c), nil })
		return must(b.out.Bytes(), err)
	}
	var req describequorum.RequestData
	req.Topics = []describequorum.RequestTopicData{
		{Topic: []byte(t.Name), Partitions: []describequorum.RequestPartitionData{{Partition: t.Partitions[0].ID}}},
	}
	err := b.out.Append(func(dst []byte) ([]byte, error) {
		return req.AppendFrame(dst, c.header(fastcodec.DescribeQuorum, quorumVersion))
	})
	return must(b.out.Bytes(), err)
}

func (b *encoderBuilder) produce(_ []byte, c *Client) []byte {
	b.out.Reset()
	t := &c.batches[0]
	p := &t.Partitions[0]
	var req produce.RequestData
	req.Acks, req.TimeoutMs = allReplicas, timeoutMs
	req.Topics = []produce.RequestTopicData{
		{Topic: []byte(t.Name), TopicID: fastcodec.UUIDFrom(t.ID), Partitions: []produce.RequestPartitionData{{Partition: p.Partition, Records: p.Records}}},
	}
	err := b.out.Append(func(dst []byte) ([]byte, error) {
		return req.AppendFrame(dst, c.header(fastcodec.Produce, produceVersion))
	})
	return must(b.out.Bytes(), err)
}

func (b *encoderBuilder) heartbeat(_ []byte, c *Client) []byte {
	b.out.Reset()
	var req heartbeat.RequestData
	req.GroupID, req.GenerationID, req.MemberID = []byte(c.group), c.generation, []byte(c.member)
	err := b.out.Append(func(dst []byte) ([]byte, error) {
		return req.AppendFrame(dst, c.header(fastcodec.Heartbeat, heartbeatVersion))
	})
	return must(b.out.Bytes(), err)
}
