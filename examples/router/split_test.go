package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deleterecords"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/listoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetforleaderepoch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

const (
	none      = fastcodec.CodeNone
	notLeader = fastcodec.CodeNotLeaderOrFollower
	timedOut  = fastcodec.CodeRequestTimedOut
)

var background = context.Background()

// codes are the error codes of a topic's partitions.
type codes [partitionCount]fastcodec.ErrorCode

func produceAll(records string, topics ...*mockTopic) *produce.RequestData {
	d := produce.NewRequestData()
	d.Acks, d.TimeoutMs = -1, 120_000
	for _, t := range topics {
		for n := range int32(partitionCount) {
			d.AddPartition(t.name, t.id, n).Records = []byte(records)
		}
	}
	return &d
}

func fetchAll(topics ...*mockTopic) *fetch.RequestData {
	d := fetch.NewRequestData()
	d.MinBytes, d.SessionEpoch = 1, 0 // asks for a session, as consumers do
	for _, t := range topics {
		for n := range int32(partitionCount) {
			d.AddPartition(t.name, t.id, n).PartitionMaxBytes = 1 << 20
		}
	}
	return &d
}

func listAll(topics ...*mockTopic) *listoffsets.RequestData {
	d := listoffsets.NewRequestData()
	d.ReplicaID = -1
	for _, t := range topics {
		for n := range int32(partitionCount) {
			d.AddPartition(t.name, n).Timestamp = fastcodec.TimestampLatest
		}
	}
	return &d
}

func epochsAll(topics ...*mockTopic) *offsetforleaderepoch.RequestData {
	d := offsetforleaderepoch.NewRequestData()
	for _, t := range topics {
		for n := range int32(partitionCount) {
			d.AddPartition(t.name, n)
		}
	}
	return &d
}

// deleteAll deletes the first n+1 bytes of partition n.
func deleteAll(topics ...*mockTopic) *deleterecords.RequestData {
	d := deleterecords.NewRequestData()
	d.TimeoutMs = 120_000
	for _, t := range topics {
		for n := range int32(partitionCount) {
			d.AddPartition(t.name, n).Offset = int64(n + 1)
		}
	}
	return &d
}

// A splitRequest asks for all partitions of some topics.
type splitRequest struct {
	fastcodec.Appender
	version int16
	topics  []*mockTopic
}

func (r splitRequest) String() string { return fmt.Sprintf("%v v%d", r.APIKey(), r.version) }

// splitRequests returns a request of each API that is split, with names and with ids.
func splitRequests(topics ...*mockTopic) []splitRequest {
	return []splitRequest{
		{produceAll("x", topics...), 7, topics},
		{produceAll("x", topics...), 13, topics},
		{fetchAll(topics...), 12, topics},
		{fetchAll(topics...), 17, topics},
		{listAll(topics...), 7, topics},
		{epochsAll(topics...), 4, topics},
		{deleteAll(topics...), 2, topics},
	}
}

// codes sends the request. The response must list each topic and partition once, and have the same
// codes for all topics.
func (r splitRequest) codes(t *testing.T, c *client.Conn) codes {
	t.Helper()
	frame := must(c.DoFrame(background, r.version, r.Appender))
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], r.APIKey(), r.version)
	check(err)
	message := must(layout.For(r.APIKey(), true, r.version))
	byTopic, count := map[int]codes{}, 0 // by the offset at which the topic is listed
	for result, err := range message.ErrorCodes(body) {
		check(err)
		if result.Partition < 0 && result.Code != none {
			t.Fatalf("%v: the whole response has %v", r, result.Code)
		}
		if result.Partition >= 0 {
			found := byTopic[result.Name.Offset]
			found[result.Partition] = result.Code
			byTopic[result.Name.Offset] = found
			count++
		}
	}
	var all []codes
	for _, found := range byTopic {
		all = append(all, found)
	}
	if len(all) != len(r.topics) || count != len(r.topics)*partitionCount || len(slices.Compact(all)) != 1 {
		t.Fatalf("%v: %d partitions, with the codes %v", r, count, byTopic)
	}
	return all[0]
}

func TestFailedBrokersFailOnlyTheirPartitions(t *testing.T) {
	m := newMock(t, patient)
	c := m.dial()
	for failed := range 8 {
		for _, r := range splitRequests(m.topics...) {
			m.setHook(func(broker int, h fastcodec.RequestHeader, _ []byte) bool {
				return failed&(1<<broker) == 0 || h.Key() != r.APIKey()
			})
			var want codes
			for n := range want {
				if failed&(1<<(n%3)) != 0 {
					want[n] = notLeader
					if r.APIKey() == fastcodec.Produce {
						want[n] = timedOut // the broker may have stored the records
					}
				}
			}
			if got := r.codes(t, c); got != want {
				t.Errorf("%v with brokers %03b failing: got %v, want %v", r, failed, got, want)
			}
		}
	}
}

func TestBrokerThatIsDownFailsOnlyItsPartitionsAtEveryVersion(t *testing.T) {
	m := newMock(t, patient)
	m.locked(func() { m.ports[1] = 0 }) // at which nothing can listen
	m.setHook(func(broker int, _ fastcodec.RequestHeader, _ []byte) bool { return broker != 1 })
	c, requests, want := m.dial(), splitRequests(m.topics...), codes{1: notLeader, 4: notLeader}
	m.eventually("Produce isn't sent", func() bool { return requests[0].codes(t, c) == want })
	for _, r := range requests {
		_, highest, _ := r.APIKey().Versions()
		for r.version = 1; r.version <= highest; r.version++ {
			if got := r.codes(t, c); got != want {
				t.Errorf("%v: got %v, want %v", r, got, want)
			}
		}
	}
}

func TestFrozenBrokerFailsOnlyItsPartitions(t *testing.T) {
	t.Parallel()
	m := newMock(t, hasty)
	c := m.dial()
	thaw := m.freeze(0) // the bootstrap broker
	for _, r := range splitRequests(m.topics[0]) {
		if req, ok := r.Appender.(*produce.RequestData); ok {
			req.TimeoutMs = 1000
		}
		m.eventually(r.String()+" fails at broker 0 alone", func() bool { return r.codes(t, c) == codes{0: notLeader, 3: notLeader} })
	}
	req := metadata.NewRequestData()
	m.eventually("another broker answers Metadata", func() bool { return m.dial().Do(background, &req, nil) == nil })
	thaw()
	for _, r := range splitRequests(m.topics[0]) {
		m.eventually(r.String()+" succeeds", func() bool { return r.codes(t, c) == codes{} })
	}
}

// When a follower dies, all leaders hold their Produce responses for a while.
func TestMetadataPassesOverdueRequests(t *testing.T) {
	t.Parallel()
	m := newMock(t, patient)
	m.setHook(func(_ int, h fastcodec.RequestHeader, _ []byte) bool {
		if h.Key() == fastcodec.Produce {
			<-t.Context().Done()
		}
		return true
	})
	c, req := m.dial(), produceAll("x", m.topics...)
	req.TimeoutMs = 1
	if got := (splitRequest{req, 9, m.topics}).codes(t, c); got != (codes{timedOut, timedOut, timedOut, timedOut, timedOut, timedOut}) {
		t.Errorf("got %v", got)
	}
	if err := c.Do(background, new(metadata.RequestData), nil); err != nil {
		t.Error(err)
	}
}

func TestLeadersMoveWhileABrokerFails(t *testing.T) {
	m := newMock(t, patient)
	other, a := m.dial(), m.topics[0]
	m.setHook(func(broker int, h fastcodec.RequestHeader, _ []byte) bool {
		if broker != 1 || h.Key() != fastcodec.Produce {
			return true
		}
		// Between split and merge, the router learns that broker 1 has lost one partition, and won another.
		m.locked(func() { a.leaders[1], a.leaders[5] = 0, 1 })
		req := metadata.NewRequestData()
		check(other.Do(background, &req, nil))
		return false
	})
	got := splitRequests(a)[0].codes(t, m.dial())
	got[5] = none // broker 2 may have seen it before the move, or after
	if want := (codes{1: timedOut, 4: timedOut}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRouterFollowsLeadersWithoutShowingThem(t *testing.T) {
	m := newMock(t, patient)
	c, a := m.dial(), m.topics[0]
	moveLeader := func() { m.locked(func() { a.leaders[0] = (a.leaders[0] + 1) % 3 }) }
	moveLeader()
	var produced produce.Response
	check(c.Do(background, produceAll("x", a), &produced))
	for p := range produced.Partitions() {
		if p.CurrentLeader().LeaderID() != -1 {
			t.Errorf("Produce names broker %d", p.CurrentLeader().LeaderID())
		}
	}
	for _, r := range splitRequests(a) {
		m.eventually(r.String()+" finds the new leader", func() bool { return r.codes(t, c) == codes{} })
		moveLeader()
	}
	var fetched fetch.Response
	check(c.Do(background, fetchAll(a), &fetched))
	for p := range fetched.Partitions() {
		if p.CurrentLeader().LeaderID() != -1 {
			t.Errorf("Fetch names broker %d", p.CurrentLeader().LeaderID())
		}
	}
}

func TestUnknownNewAndLeaderlessPartitions(t *testing.T) {
	t.Parallel()
	m := newMock(t, patient)
	c := m.dial()
	for _, r := range splitRequests(&mockTopic{name: []byte("missing"), id: fastcodec.UUID{Hi: 9}}) {
		want := fastcodec.CodeUnknownTopicOrPartition
		if r.version >= 13 {
			want = fastcodec.CodeUnknownTopicID
		}
		if got := r.codes(t, c); got != (codes{want, want, want, want, want, want}) {
			t.Errorf("%v: got %v, want %v", r, got, want)
		}
	}
	for i := range splitRequests() {
		topic := m.addTopic(string(rune('c' + i)))
		m.locked(func() { topic.leaders[2] = -1 })
		r := splitRequests(topic)[i]
		m.eventually("a topic that no Metadata response has shown is routed", func() bool { return r.codes(t, c) == codes{2: notLeader} })
	}
}

func TestPartsKeepTheTopLevelFields(t *testing.T) {
	m := newMock(t, patient)
	tags := []fastcodec.Tag{{Number: 77, Data: []byte("tag")}}
	p, f, l, e := produceAll("x", m.topics...), fetchAll(m.topics...), listAll(m.topics...), epochsAll(m.topics...)
	p.TransactionalID, p.UnknownTags = []byte("id"), tags
	f.IsolationLevel, f.RackID, f.UnknownTags = fastcodec.IsolationReadCommitted, []byte("rack"), tags
	l.IsolationLevel, l.TimeoutMs, l.UnknownTags = fastcodec.IsolationReadCommitted, 123, tags
	e.ReplicaID, e.UnknownTags = -1, tags
	d := deleteAll(m.topics...)
	d.UnknownTags = tags

	var mu sync.Mutex
	var got []string
	m.setHook(func(_ int, h fastcodec.RequestHeader, body []byte) bool {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, topLevel(h.Key(), h.Version(), body))
		return true
	})
	c := m.dial()
	for _, r := range []splitRequest{{p, 12, nil}, {f, 12, nil}, {l, 10, nil}, {e, 4, nil}, {d, 2, nil}} {
		check(c.DoVersion(background, r.version, r.Appender, nil))
		want := topLevel(r.APIKey(), r.version, must(r.AppendTo(nil, r.version)))
		mu.Lock()
		if !slices.Equal(got, []string{want, want, want}) {
			t.Errorf("%v: the brokers got\n%q, want\n%q", r, got, want)
		}
		got = nil
		mu.Unlock()
	}

	var listed listoffsets.Response
	check(c.Do(background, l, &listed))
	for p := range listed.Partitions() {
		if p.Offset() != stableOffset {
			t.Errorf("read_committed ends at %d, want %d", p.Offset(), stableOffset)
		}
	}
}

func TestDeleteRecordsReachesEachLeader(t *testing.T) {
	m := newMock(t, patient)
	var resp deleterecords.Response
	check(m.dial().Do(background, deleteAll(m.topics[0]), &resp))
	var answered [partitionCount]int64
	for p := range resp.Partitions() {
		answered[p.Partition()] = p.LowWatermark()
	}
	m.locked(func() {
		if want := [...]int64{1, 2, 3, 4, 5, 6}; answered != want || m.topics[0].starts != want {
			t.Errorf("the response has %v, and the logs start at %v; want %v", answered, m.topics[0].starts, want)
		}
	})
}

// topLevel returns the top-level fields of a request as text, but for those that parts don't keep.
func topLevel(key fastcodec.APIKey, version int16, body []byte) string {
	var members map[string]json.RawMessage
	text, _, err := must(layout.For(key, false, version)).AppendJSON(nil, body)
	check(err)
	check(json.Unmarshal(text, &members))
	for _, name := range []string{"topics", "topicData", "maxBytes", "sessionEpoch"} {
		delete(members, name)
	}
	return string(must(json.Marshal(members)))
}
