package main

import (
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// pause is the time for which a broker freezes. It exceeds hasty.response, and the least allowedTime.
const pause = 1500 * time.Millisecond

func produceOne(t *mockTopic, partition int32, acks int16, records string) *produce.RequestData {
	d := produce.NewRequestData()
	d.Acks, d.TimeoutMs = acks, 120_000
	d.AddPartition(t.name, t.id, partition).Records = []byte(records)
	return &d
}

func TestRequestHasTheTimeThatItAsksFor(t *testing.T) {
	t.Parallel()
	m := newMock(t, hasty)
	requests := []splitRequest{{produceAll("x", m.topics...), 9, m.topics}, {deleteAll(m.topics...), 2, m.topics}}
	for _, r := range requests {
		c := m.dial()
		time.AfterFunc(pause, m.freeze(0))
		if got := r.codes(t, c); got != (codes{}) {
			t.Errorf("%v: got %v", r, got)
		}
	}
}

func TestSlowBrokerSlowsAcks0(t *testing.T) {
	t.Parallel()
	for name, overdue := range map[string]bool{"full socket": false, "after an overdue request": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMock(t, hasty)
			a, c := m.topics[0], m.dial()
			thaw := m.freeze(0)
			if overdue {
				check(c.Do(background, listAll(a), nil))
			}
			time.AfterFunc(pause, thaw)
			const requests, size = 24, 1 << 20 // more than the sockets' buffers hold
			req := produceOne(a, 0, 0, strings.Repeat("x", size))
			req.TimeoutMs = 0
			for range requests {
				check(c.Do(background, req, nil))
			}
			check(c.Do(background, produceOne(a, 0, 1, ""), nil)) // the broker answers it after the others
			m.locked(func() {
				if got := len(a.logs[0]) / size; got != requests {
					t.Errorf("%d of %d requests are stored", got, requests)
				}
			})
		})
	}
}

// logBuffer collects the router's log.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) count(s string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.text.String(), s)
}

func TestDroppedRecordsAreLogged(t *testing.T) {
	var logged logBuffer
	log.SetOutput(&logged)
	defer log.SetOutput(os.Stderr)
	m := newMock(t, patient)
	a, c := m.topics[0], m.dial()
	m.locked(func() { m.ports[1], a.leaders[2] = 0, -1 }) // nothing can listen at port 0
	m.eventually("the router knows of both", func() bool {
		return splitRequest{listAll(a), 7, m.topics[:1]}.codes(t, m.dial()) == codes{1: notLeader, 2: notLeader, 4: notLeader}
	})
	for _, partition := range []int32{0, 1, 1, 2, partitionCount} {
		check(c.Do(background, produceOne(a, partition, 0, "x"), nil))
	}
	sendHeartbeat(c) // its response follows the log's lines
	if all, unrouted := logged.count(": dropped records"), logged.count("no known leader"); all != 4 || unrouted != 2 {
		t.Fatalf("%d parts are logged, %d without a leader; want 4 and 2", all, unrouted)
	}

	m.setHook(func(_ int, h fastcodec.RequestHeader, _ []byte) bool { return h.Key() != fastcodec.Produce })
	check(c.Do(background, produceOne(a, 0, 0, "x"), nil))
	m.eventually("the closed connection is logged", func() bool { return logged.count("may have dropped records") > 0 })
}
