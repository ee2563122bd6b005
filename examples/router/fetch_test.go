package main

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

// fetchRecords returns the records of the partitions that have some.
func fetchRecords(c *client.Conn, req *fetch.RequestData) map[int32]string {
	var resp fetch.Response
	check(c.Do(background, req, &resp))
	found := map[int32]string{}
	for p := range resp.Partitions() {
		if p.Records() == nil || p.PreferredReadReplica() != -1 {
			panic("null records, which librdkafka refuses, or a follower")
		}
		if len(p.Records()) > 0 {
			found[p.Partition()] = string(p.Records())
		}
	}
	return found
}

func (m *mock) store(partition int, records string) {
	m.locked(func() { m.topics[0].logs[partition] = append(m.topics[0].logs[partition], records...) })
}

func TestIdleBrokersHoldBackNoRecords(t *testing.T) {
	m := newMock(t, patient)
	var rounds atomic.Int32
	m.setHook(func(broker int, h fastcodec.RequestHeader, body []byte) bool {
		if h.Key() != fastcodec.Fetch {
			return true
		}
		var req fetch.Request
		check(req.Parse(body, h.Version()))
		if wait := time.Duration(req.MaxWaitMs()) * time.Millisecond; wait > 50*time.Millisecond {
			t.Errorf("broker %d may wait for %v", broker, wait)
			return false
		}
		if broker == 0 {
			switch rounds.Add(1) {
			case 3:
				m.store(1, "one")
			case 6:
				m.store(2, "two")
			}
		}
		return true
	})
	c, req := m.dial(), fetchAll(m.topics[0])
	req.MaxWaitMs, req.MinBytes = 60_000, 6 // which only two brokers together have
	want := map[int32]string{1: "one", 2: "two"}
	if got := fetchRecords(c, req); !maps.Equal(got, want) || rounds.Load() > 7 {
		t.Errorf("got %v after %d rounds, want %v after 6 or 7", got, rounds.Load(), want)
	}
	before := rounds.Load()
	if got := fetchRecords(c, req); !maps.Equal(got, want) || rounds.Load() != before+1 {
		t.Errorf("a backlog gave %v after %d rounds, want %v after 1", got, rounds.Load()-before, want)
	}
}

func TestBacklogThatFillsItsShareOfMaxBytesDoesNotWait(t *testing.T) {
	m := newMock(t, patient)
	m.store(0, "0123456789") // a third of MaxBytes, which is all that one of three brokers may send
	var rounds atomic.Int32
	m.setHook(func(broker int, h fastcodec.RequestHeader, _ []byte) bool {
		if broker == 0 && h.Key() == fastcodec.Fetch {
			rounds.Add(1)
		}
		return true
	})
	req := fetchAll(m.topics[0])
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = 2000, 20, 30
	if got := fetchRecords(m.dial(), req); got[0] != "0123456789" || rounds.Load() != 1 {
		t.Errorf("got %v after %d rounds, want the records after 1", got, rounds.Load())
	}
}

func TestFetchWithoutRecordsWaitsForTheClientsTime(t *testing.T) {
	m := newMock(t, patient)
	c := m.dial()
	for _, partitions := range []int{0, 1, partitionCount} {
		req := fetchAll(m.topics[0])
		req.MaxWaitMs, req.Topics[0].Partitions = 70, req.Topics[0].Partitions[:partitions]
		begun := time.Now()
		if got := fetchRecords(c, req); len(got) > 0 || time.Since(begun) < 70*time.Millisecond {
			t.Errorf("%d partitions: got %v after %v", partitions, got, time.Since(begun))
		}
	}
}

func TestSlowBrokerDeliversItsRecordsLater(t *testing.T) {
	t.Parallel()
	m := newMock(t, hasty)
	m.store(0, "slow")
	m.store(1, "fast")
	// Broker 0 answers each Fetch only after the client has had a response without it.
	proceed := make(chan struct{})
	m.setHook(func(broker int, h fastcodec.RequestHeader, _ []byte) bool {
		if broker == 0 && h.Key() == fastcodec.Fetch {
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return true
	})
	c, req := m.dial(), fetchAll(m.topics[0])
	await := func(want string) {
		m.eventually("partition 0 has "+want, func() bool {
			slices.Reverse(req.Topics[0].Partitions)
			got := fetchRecords(c, req)[0]
			if got != "" && got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
			select {
			case proceed <- struct{}{}:
			default:
			}
			return got == want
		})
	}
	await("slow")
	fetchRecords(c, req) // leaves a response for offset 0 under way
	for i := range req.Topics[0].Partitions {
		if p := &req.Topics[0].Partitions[i]; p.Partition == 0 {
			p.FetchOffset = 2
		}
	}
	await("ow")
}

func TestSlowBrokerDeliversFewerThanMinBytes(t *testing.T) {
	t.Parallel()
	m := newMock(t, hasty)
	m.store(0, "slow")
	// Broker 0 answers only between two requests of the client.
	proceed := make(chan struct{})
	m.setHook(func(broker int, h fastcodec.RequestHeader, _ []byte) bool {
		if broker == 0 && h.Key() == fastcodec.Fetch {
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return true
	})
	c, req := m.dial(), fetchAll(m.topics[0])
	req.MaxWaitMs, req.MinBytes = 200, 1000
	m.eventually("the records arrive", func() bool {
		if fetchRecords(c, req)[0] == "slow" {
			return true
		}
		select {
		case proceed <- struct{}{}:
		default:
		}
		time.Sleep(300 * time.Millisecond) // the consumer works, and the response reaches the router
		return false
	})
}

func TestOnlyOneBatchExceedsMaxBytesAndEachGetsItsTurn(t *testing.T) {
	m := newMock(t, patient)
	for n := range 3 {
		m.store(n, "a large batch")
	}
	c, req := m.dial(), fetchAll(m.topics[0])
	req.MaxBytes = 2
	seen := map[int32]string{}
	for range 6 {
		got := fetchRecords(c, req)
		if len(got) != 1 {
			t.Errorf("got %v, want one batch", got)
		}
		maps.Copy(seen, got)
	}
	if len(seen) != 3 {
		t.Errorf("only %v were delivered", seen)
	}
}

func TestResponseWithoutPartitionsHidesNoOthers(t *testing.T) {
	m := newMock(t, patient)
	m.store(1, "records")
	c, req := m.dial(), fetchAll(m.topics[0])
	for refusal, want := range map[*fetch.ResponseData]codes{
		{ThrottleTimeMs: 100}:                         {},
		{ErrorCode: fastcodec.CodeUnknownServerError}: {0: notLeader, 3: notLeader},
	} {
		m.locked(func() { m.refusal = refusal })
		if got := (splitRequest{req, 12, m.topics[:1]}).codes(t, c); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		var resp fetch.Response
		check(c.Do(background, req, &resp))
		if got := fetchRecords(c, req); got[1] != "records" || resp.ThrottleTimeMs() != refusal.ThrottleTimeMs {
			t.Errorf("got %v, and a throttle time of %d, want %d", got, resp.ThrottleTimeMs(), refusal.ThrottleTimeMs)
		}
	}
}

func TestConsumerInARackGetsRecords(t *testing.T) {
	m := newMock(t, patient)
	m.store(0, "records")
	req := fetchAll(m.topics[0])
	req.RackID, req.MaxWaitMs = []byte("rack"), 60_000
	if got := fetchRecords(m.dial(), req); got[0] != "records" {
		t.Errorf("got %v", got)
	}
}

func TestFetchSessionsAreDeclined(t *testing.T) {
	m := newMock(t, patient)
	c, req := m.dial(), fetchAll(m.topics[0])
	for epoch, want := range map[int32]fastcodec.ErrorCode{-1: none, 0: none, 1: fastcodec.CodeFetchSessionIDNotFound} {
		req.SessionID, req.SessionEpoch = 5, epoch
		var resp fetch.Response
		check(c.Do(background, req, &resp))
		if resp.ErrorCode() != want || resp.SessionID() != 0 {
			t.Errorf("epoch %d: got %v and session %d, want %v and 0", epoch, resp.ErrorCode(), resp.SessionID(), want)
		}
	}
}

// expectEnd fetches the first topic, and checks that partition 0 has no error, and end as its high
// watermark and last stable offset.
func (m *mock) expectEnd(when string, c *client.Conn, end int64) {
	m.t.Helper()
	var resp fetch.Response
	check(c.Do(background, fetchAll(m.topics[0]), &resp))
	for p := range resp.Partitions() {
		if p.Partition() != 0 {
			continue
		}
		if p.ErrorCode() != none || p.HighWatermark() != end || p.LastStableOffset() != end {
			m.t.Errorf("%s: got %v and the offsets %d and %d, want %d", when, p.ErrorCode(), p.HighWatermark(), p.LastStableOffset(), end)
		}
		return
	}
	m.t.Errorf("%s: partition 0 is missing", when)
}

// A consumer that resumes at an old high watermark would take it for the end of the partition.
func TestThrottlingBrokerGetsNoOldWatermark(t *testing.T) {
	m := newMock(t, patient)
	c := m.dial()
	m.store(0, "read")
	m.expectEnd("at first", c, 4)
	m.store(0, "more")
	m.locked(func() { m.refusal = &fetch.ResponseData{ThrottleTimeMs: 100} })
	m.expectEnd("on the same connection", c, -1)
	m.expectEnd("on a new connection", m.dial(), -1)
}

func TestFirstFetchDoesNotWaitForAFrozenBroker(t *testing.T) {
	t.Parallel()
	m := newMock(t, timeouts{response: time.Minute, records: hasty.records, next: time.Minute})
	m.freeze(0)
	m.expectEnd("frozen", m.dial(), -1)
}

// Without these versions, librdkafka produces magic 0, or doesn't use zstd.
func TestFetchIsOfferedFromVersion4To10(t *testing.T) {
	c := newMock(t, patient).dial()
	var resp apiversions.Response
	check(c.DoVersion(background, 0, new(apiversions.RequestData), &resp))
	for api := range resp.APIKeys().All() {
		if api.APIKey() == fastcodec.Fetch && api.MinVersion() <= 4 && api.MaxVersion() >= 10 {
			return
		}
	}
	t.Error("the router doesn't offer Fetch v4 to v10")
}
