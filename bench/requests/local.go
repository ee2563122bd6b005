package requests

// Small requests from local structs, as in docs/allocations.md.

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

func (b *structBuilder) localDescribeQuorum(dst []byte, c *Client) []byte {
	t := &c.quorums[0]
	if len(c.quorums) > 1 || len(t.Partitions) > 1 {
		return b.describeQuorum(dst, c)
	}
	var req describequorum.RequestData
	req.Topics = []describequorum.RequestTopicData{
		{Topic: []byte(t.Name), Partitions: []describequorum.RequestPartitionData{{Partition: t.Partitions[0].ID}}},
	}
	return must(req.AppendFrame(dst, c.header(fastcodec.DescribeQuorum, quorumVersion)))
}

// localProduce relies on the client having one batch.
func (b *structBuilder) localProduce(dst []byte, c *Client) []byte {
	t := &c.batches[0]
	p := &t.Partitions[0]
	var req produce.RequestData
	req.Acks, req.TimeoutMs = allReplicas, timeoutMs
	req.Topics = []produce.RequestTopicData{
		{Topic: []byte(t.Name), TopicID: fastcodec.UUIDFrom(t.ID), Partitions: []produce.RequestPartitionData{{Partition: p.Partition, Records: p.Records}}},
	}
	return must(req.AppendFrame(dst, c.header(fastcodec.Produce, produceVersion)))
}

func (b *structBuilder) localHeartbeat(dst []byte, c *Client) []byte {
	var req heartbeat.RequestData
	req.GroupID, req.GenerationID, req.MemberID = []byte(c.group), c.generation, []byte(c.member)
	return must(req.AppendFrame(dst, c.header(fastcodec.Heartbeat, heartbeatVersion)))
}
