// A broker with Kafka's incremental exchanges: it tells a client nothing twice.

package modeltest

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
)

// A statefulBroker has one member per kind of group. Its records are only offsets.
type statefulBroker struct {
	mu     sync.Mutex
	prefix string // of the topics' names

	end, acquired, acknowledged map[partition]int64

	shared     map[partition]bool // the share session
	shareEpoch int32

	fetched              map[partition]int64 // the fetch session, with offsets
	fetchID, fetchEpoch  int32
	assignment, lastSent []partition
}

func (b *statefulBroker) id(p partition) fastcodec.UUID { return idOf(b.prefix + p.topic) }

func (b *statefulBroker) partition(name []byte, id fastcodec.UUID, index int32) partition {
	return partition{strings.TrimPrefix(address{name: string(name), id: id}.topic(), b.prefix), index}
}

func (b *statefulBroker) respond(key fastcodec.APIKey, version int16, body []byte) fastcodec.Appender {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch key {
	case fastcodec.ShareFetch:
		return b.shareFetch(must(parse(key, false, body, version)).(*sharefetch.Request))
	case fastcodec.Fetch:
		return b.fetch(must(parse(key, false, body, version)).(*fetch.Request))
	}
	var req consumergroupheartbeat.Request
	must(0, req.Parse(body, version))
	return b.heartbeat(&req)
}

func (b *statefulBroker) shareFetch(req *sharefetch.Request) fastcodec.Appender {
	resp := sharefetch.NewResponseData()
	if req.ShareSessionEpoch() == 0 {
		b.shared, b.shareEpoch = map[partition]bool{}, 0
	}
	if b.shared == nil || req.ShareSessionEpoch() != b.shareEpoch {
		resp.ErrorCode = fastcodec.CodeShareSessionNotFound
		return &resp
	}
	b.shareEpoch++
	answered := map[partition]bool{}
	for named := range req.Partitions() {
		p := b.partition(nil, named.TopicID(), named.Partition())
		if b.shared[p] = true; p.topic == "" {
			resp.ErrorCode = fastcodec.CodeUnknownServerError
			return &resp
		}
		for batch := range named.AcknowledgementBatches().All() {
			b.acknowledged[p] += batch.LastOffset() - batch.FirstOffset() + 1
			answered[p] = true
		}
	}
	for t := range req.ForgottenTopicsData().All() {
		for index := range t.Partitions().All() {
			delete(b.shared, b.partition(nil, t.TopicID(), index))
		}
	}
	for _, p := range allPartitions {
		if b.shared[p] && b.acquired[p] < b.end[p] {
			resp.AddPartition(b.id(p), p.index).AcquiredRecords = []sharefetch.ResponseAcquiredRecordData{{FirstOffset: b.acquired[p], LastOffset: b.end[p] - 1}}
			b.acquired[p] = b.end[p] // never again: it stands for the last delivery
		} else if answered[p] {
			resp.AddPartition(b.id(p), p.index)
		}
	}
	return &resp
}

func (b *statefulBroker) fetch(req *fetch.Request) fastcodec.Appender {
	resp, epoch := fetch.NewResponseData(), req.SessionEpoch()
	if epoch <= 0 {
		b.fetched, b.fetchID, b.fetchEpoch = map[partition]int64{}, b.fetchID+1, 0
	} else if req.SessionID() != b.fetchID || epoch != b.fetchEpoch {
		resp.ErrorCode = fastcodec.CodeFetchSessionIDNotFound
		return &resp
	}
	if b.fetchEpoch++; epoch >= 0 {
		resp.SessionID = b.fetchID
	}
	for named := range req.Partitions() {
		if p := b.partition(named.Topic(), named.TopicID(), named.Partition()); p.topic != "" {
			b.fetched[p] = named.FetchOffset()
		} else {
			resp.AddPartition(nil, named.TopicID(), p.index).ErrorCode = fastcodec.CodeUnknownTopicID
		}
	}
	for _, p := range allPartitions {
		if offset, ok := b.fetched[p]; ok && (epoch <= 0 || offset < b.end[p]) {
			resp.AddPartition([]byte(b.prefix+p.topic), b.id(p), p.index).HighWatermark = b.end[p]
		}
	}
	return &resp
}

func (b *statefulBroker) heartbeat(req *consumergroupheartbeat.Request) fastcodec.Appender {
	resp := consumergroupheartbeat.NewResponseData()
	if resp.MemberEpoch = 1; req.MemberEpoch() > 0 && slices.Equal(b.assignment, b.lastSent) {
		return &resp
	}
	byTopic := map[string][]int32{}
	for _, p := range b.assignment {
		byTopic[p.topic] = append(byTopic[p.topic], p.index)
	}
	b.lastSent, resp.Assignment = b.assignment, new(consumergroupheartbeat.ResponseAssignmentData)
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		resp.Assignment.Topics = append(resp.Assignment.Topics, consumergroupheartbeat.ResponseTopicData{TopicID: b.id(partition{topic: topic}), Partitions: byTopic[topic]})
	}
	return &resp
}
