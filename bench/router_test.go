package main

// Copies of the recipes in examples/router, which is a command and can't be imported.

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// A leaderFunc returns the index of the part that a partition belongs in. A request has either
// topic or id.
type leaderFunc func(topic []byte, id fastcodec.UUID, partition int32) int

// splitProduce fills one request per broker. BorrowTo would read the whole request once for each.
func splitProduce(parts []produce.RequestData, req *produce.Request, leader leaderFunc) {
	tags := req.UnknownTags().AppendTo(nil)
	for i := range parts {
		d := &parts[i]
		d.Reset() // faster than BorrowTo, and these are all the top-level fields
		d.TransactionalID, d.Acks, d.TimeoutMs, d.UnknownTags = req.TransactionalID(), req.Acks(), req.TimeoutMs(), tags
	}
	for t := range req.Topics().All() {
		topic, id := t.Topic(), t.TopicID()
		for p := range t.Partitions().All() {
			parts[leader(topic, id, p.Partition())].AddPartitionOf(p)
		}
	}
}

// mergeProduce adds a broker's response to d. Call d.Reset before the first one.
func mergeProduce(d *produce.ResponseData, resp *produce.Response) {
	d.ThrottleTimeMs = max(d.ThrottleTimeMs, resp.ThrottleTimeMs())
	for p := range resp.Partitions() {
		hint := &d.AddPartitionOf(p).CurrentLeader
		hint.LeaderID, hint.LeaderEpoch = -1, -1 // the client doesn't know that broker
	}
}

// mergeFetch adds a broker's response to d, which has size bytes of records, and returns the new size.
func mergeFetch(d *fetch.ResponseData, resp *fetch.Response, size, maxBytes int) int {
	d.ThrottleTimeMs = max(d.ThrottleTimeMs, resp.ThrottleTimeMs())
	for p := range resp.Partitions() {
		added := d.AddPartitionOf(p)
		added.CurrentLeader.LeaderID, added.CurrentLeader.LeaderEpoch = -1, -1 // the client doesn't know that broker
		if size > 0 && size+len(added.Records) > maxBytes {
			added.Records = added.Records[:0] // only the first batch of a response may exceed MaxBytes
		}
		size += len(added.Records)
	}
	return size
}
