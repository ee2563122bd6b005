// Changes to ShareFetch responses. They carry two things that a broker sends only once: the results of
// acknowledgements, and acquired records.

package proxy

import (
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// shareResponse is the memory for changing a ShareFetch response.
type shareResponse struct {
	view sharefetch.Response
	data sharefetch.ResponseData
}

var changedShareResponses = sync.Pool{New: func() any { return new(shareResponse) }}

// changeShareResponse returns a frame with the topics that change returns for those of the given one.
func (f *flow) changeShareResponse(frame []byte, version int16, change func([]sharefetch.ResponseTopicData) []sharefetch.ResponseTopicData) ([]byte, error) {
	r := changedShareResponses.Get().(*shareResponse)
	defer changedShareResponses.Put(r)
	header, err := parseResponse(&r.view, frame, fastcodec.ShareFetch, version)
	if err != nil {
		return nil, err
	}
	r.view.BorrowTo(&r.data)
	r.data.Topics = change(r.data.Topics)
	out, err := writeFrame(f.Room(len(frame)), header.Bytes(), &r.data, version)
	return f.Keep(out), err
}

// withoutRecords is withoutNames for ShareFetch. A topic can become hidden while the request
// waits at the broker. Its partitions then keep the results of their acknowledgements, and get the
// code in place of their records.
// The code is TOPIC_AUTHORIZATION_FAILED from Permit, the function's from Authorize, or UNKNOWN_TOPIC_ID
// from edits.
func (all *shareSessions) withoutRecords(f *flow, frame []byte, version int16, hides hideFunc) ([]byte, error) {
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], fastcodec.ShareFetch, version)
	if err != nil {
		return nil, err
	}
	m, _ := layout.For(fastcodec.ShareFetch, true, version) // only known versions are served
	var hidden map[fastcodec.UUID]fastcodec.ErrorCode
	for n, err := range m.Names(body) {
		if err != nil {
			return nil, err
		}
		if code := hides(n); code != 0 {
			if hidden == nil {
				hidden = make(map[fastcodec.UUID]fastcodec.ErrorCode)
			}
			hidden[n.ID] = code
		}
	}
	if hidden == nil {
		return nil, nil
	}
	if all.latest != nil { // the policy will refuse their next request, so the group needn't be stopped
		for i, p := range all.latest.partitions {
			all.latest.partitions[i].forwarded = p.forwarded && hidden[p.topic] == 0
		}
	}
	return f.changeShareResponse(frame, version, func(topics []sharefetch.ResponseTopicData) []sharefetch.ResponseTopicData {
		for _, t := range topics {
			if code := hidden[t.TopicID]; code != 0 {
				failPartitions(t.Partitions, code)
			}
		}
		return topics
	})
}

// failPartitions leaves only the codes of their acknowledgements. A message could name the topic.
func failPartitions(partitions []sharefetch.ResponsePartitionData, code fastcodec.ErrorCode) {
	for i, p := range partitions {
		partitions[i] = sharefetch.ResponsePartitionData{
			Partition:            p.Partition,
			ErrorCode:            code,
			AcknowledgeErrorCode: p.AcknowledgeErrorCode,
			CurrentLeader:        sharefetch.ResponseCurrentLeaderData{LeaderID: -1, LeaderEpoch: -1}, // the default names broker 0
			Records:              []byte{},
		}
	}
}

// errorsFirst returns the frame of a ShareFetch response with the failed partitions, and their topics,
// moved to the front. Java's share consumer drops the acknowledgements for records that an error follows.
func (f *flow) errorsFirst(frame []byte, version int16) []byte {
	out, err := f.changeShareResponse(frame, version, func(topics []sharefetch.ResponseTopicData) []sharefetch.ResponseTopicData {
		for _, t := range topics {
			slices.SortStableFunc(t.Partitions, func(a, b sharefetch.ResponsePartitionData) int { return partitionRank(&a) - partitionRank(&b) })
		}
		slices.SortStableFunc(topics, func(a, b sharefetch.ResponseTopicData) int { return topicRank(a.Partitions) - topicRank(b.Partitions) })
		return topics
	})
	if err != nil { // a Handler has made a malformed response
		return frame
	}
	return out
}

// partitionRank returns 0 for a failed partition, and 1 for any other.
func partitionRank(p *sharefetch.ResponsePartitionData) int {
	if p.ErrorCode != 0 {
		return 0
	}
	return 1
}

// topicRank returns 0 if all of a topic's sorted partitions have failed, 1 if some have, and 2 if none has.
func topicRank(partitions []sharefetch.ResponsePartitionData) int {
	if len(partitions) == 0 {
		return 2
	}
	return partitionRank(&partitions[0]) + partitionRank(&partitions[len(partitions)-1])
}

var shareResponses = sync.Pool{New: func() any { return new([2]sharefetch.Response) }}

// withoutForeign returns a ShareFetch response without the partitions that its request didn't
// have, or nil if there are none. The client then has to begin a new session: the broker would go on
// acquiring records that nobody gets.
func (all *shareSessions) withoutForeign(f *flow, e *entry, frame []byte) ([]byte, error) {
	session := all.of(e.key())
	if session == nil {
		return nil, nil
	}
	views := shareResponses.Get().(*[2]sharefetch.Response)
	defer shareResponses.Put(views)
	view := &views[0]
	if _, err := parseResponse(view, frame, e.key(), e.version()); err != nil {
		return nil, err
	}
	foreign, empty := false, false
	for t := range view.Topics().All() {
		empty = empty || t.Partitions().Len() == 0 // it could show a foreign id
		for p := range t.Partitions().All() {
			foreign = foreign || !session.isForwarded(t.TopicID(), p.Partition())
		}
	}
	session.open = view.ErrorCode() == 0 && !foreign
	if !foreign && !empty {
		return nil, nil
	}
	return f.changeShareResponse(frame, e.version(), session.onlyForwarded)
}

func (s *shareSession) onlyForwarded(topics []sharefetch.ResponseTopicData) []sharefetch.ResponseTopicData {
	for i, t := range topics {
		topics[i].Partitions = slices.DeleteFunc(t.Partitions, func(p sharefetch.ResponsePartitionData) bool { return !s.isForwarded(t.TopicID, p.Partition) })
	}
	return slices.DeleteFunc(topics, func(t sharefetch.ResponseTopicData) bool { return len(t.Partitions) == 0 })
}

// shareTally counts what a ShareFetch response has.
type shareTally struct {
	records  int64 // acquired ones
	failures int   // of partitions, or of the whole request
}

func tallyShares(view *sharefetch.Response) (t shareTally) {
	if view.ErrorCode() != 0 {
		t.failures++
	}
	for p := range view.Partitions() {
		t.records += acquired(p)
		if p.ErrorCode() != 0 {
			t.failures++
		}
	}
	return t
}

// acquired returns the number of offsets that a partition hands to the client.
func acquired(p sharefetch.ResponsePartition) (n int64) {
	for r := range p.AcquiredRecords().All() {
		n += r.LastOffset() - r.FirstOffset() + 1
	}
	return n
}

// withheldShare describes the acquired records of a partition that its client doesn't get.
type withheldShare struct {
	topic         fastcodec.UUID
	partition     int32
	offset, count int64
	delivery      int16               // their highest delivery count
	code          fastcodec.ErrorCode // of the edited partition; 0 if it has kept some records
}

// eachWithheld calls lose for the partitions that have fewer acquired records after the edits.
func eachWithheld(before, after *sharefetch.Response, lose func(withheldShare)) {
	kept, codes := make(map[partitionHash]int64), make(map[partitionHash]fastcodec.ErrorCode)
	for p := range after.Partitions() {
		key := hashOf(nil, p.TopicID(), p.Partition())
		kept[key] += acquired(p)
		codes[key] = p.ErrorCode()
	}
	for p := range before.Partitions() {
		key := hashOf(nil, p.TopicID(), p.Partition())
		w := withheldShare{topic: p.TopicID(), partition: p.Partition(), code: codes[key]}
		delivered := kept[key]
		for r := range p.AcquiredRecords().All() { // a partition loses its last records
			n := r.LastOffset() - r.FirstOffset() + 1
			if delivered >= n {
				delivered -= n
				continue
			}
			if w.count == 0 {
				w.offset = r.FirstOffset() + delivered
			}
			w.count += n - delivered
			w.delivery, delivered = max(w.delivery, r.DeliveryCount()), 0
		}
		if w.count > 0 {
			lose(w)
		}
	}
}
