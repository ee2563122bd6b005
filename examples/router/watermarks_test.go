package main

import (
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
)

// offsets are a partition's high watermark, last stable offset and log start offset.
type offsets [3]int64

// expectOffsets fetches a topic until partition 0 has no error, and checks its offsets.
func (m *mock) expectOffsets(when string, c *client.Conn, version int16, t *mockTopic, want offsets) {
	m.t.Helper()
	var resp fetch.Response
	m.eventually(when+": partition 0 has no error", func() bool {
		check(c.DoVersion(background, version, fetchAll(t), &resp))
		for p := range resp.Partitions() {
			if p.Partition() != 0 || p.ErrorCode() != none {
				continue
			}
			if got := (offsets{p.HighWatermark(), p.LastStableOffset(), p.LogStartOffset()}); got != want {
				m.t.Errorf("%s, v%d: got the offsets %v, want %v", when, version, got, want)
			}
			return true
		}
		return false
	})
}

func TestLateBrokerKeepsItsWatermarks(t *testing.T) {
	t.Parallel()
	m := newMock(t, timeouts{response: time.Minute, records: hasty.records, next: time.Minute})
	a, c := m.topics[0], m.dial()
	m.locked(func() { a.logs[0], a.starts[0] = []byte("slow"), 1 })
	m.expectOffsets("at first", c, 17, a, offsets{4, 2, 1})
	m.freeze(0)
	m.expectOffsets("by id", c, 17, a, offsets{4, 2, 1})
	m.expectOffsets("by name", c, 12, a, offsets{4, 2, 1})
}

func TestThrottlingBrokerKeepsItsWatermarks(t *testing.T) {
	m := newMock(t, patient)
	a, c := m.topics[0], m.dial()
	m.locked(func() { a.logs[0], a.starts[0] = []byte("slow"), 1 })
	m.expectOffsets("at first", c, 17, a, offsets{4, 2, 1})
	m.expectOffsets("without a log start offset", c, 4, a, offsets{4, 2, -1})
	m.locked(func() { m.refusal = &fetch.ResponseData{ThrottleTimeMs: 100} })
	m.expectOffsets("throttled", c, 17, a, offsets{4, 2, 1})
	m.expectOffsets("on a new connection", m.dial(), 12, a, offsets{4, 2, 1})
	m.expectOffsets("in another topic", c, 12, m.topics[1], offsets{-1, -1, -1})

	m.addTopic("c")
	check(c.Do(background, new(metadata.RequestData), nil)) // makes the router refresh its topology
	m.expectOffsets("in a new topology", c, 17, a, offsets{4, 2, 1})

	m.locked(func() { a.id.Hi++ })
	check(c.Do(background, new(metadata.RequestData), nil))
	m.expectOffsets("in a new topic of that name", c, 12, a, offsets{-1, -1, -1})
}

func TestNewConnectionWaitsForCurrentWatermarks(t *testing.T) {
	t.Parallel()
	m := newMock(t, timeouts{response: time.Minute, records: hasty.records, next: time.Minute})
	a := m.topics[0]
	m.store(0, "read")
	m.expectOffsets("at first", m.dial(), 17, a, offsets{4, 2, 0})
	m.store(0, "more")
	m.setHook(func(broker int, _ fastcodec.RequestHeader, _ []byte) bool {
		if broker == 0 {
			time.Sleep(4 * hasty.records)
		}
		return true
	})
	m.expectOffsets("later", m.dial(), 17, a, offsets{8, 4, 0})
}

// A consumer that resumes at the old high watermark would take it for the end of the partition.
func TestNewConnectionGetsNoOldWatermarksFromAFrozenBroker(t *testing.T) {
	t.Parallel()
	m := newMock(t, hasty)
	m.store(0, "read")
	m.expectOffsets("at first", m.dial(), 17, m.topics[0], offsets{4, 2, 0})
	m.store(0, "more")
	m.freeze(0)
	c, r := m.dial(), splitRequest{fetchAll(m.topics[0]), 17, m.topics[:1]}
	for n := range 2 {
		if got := r.codes(t, c)[0]; got != notLeader {
			t.Errorf("request %d: got %v, want %v", n, got, notLeader)
		}
	}
}
