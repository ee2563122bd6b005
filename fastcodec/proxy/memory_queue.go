// How a connection returns the memory of a long queue that it no longer needs.

package proxy

import (
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
)

// longQueue is the number of slots from which on a queue takes enough memory to count in an Account.
const longQueue = 64

// A sweeper looks at a connection's queue regularly while that is long. conn.mu guards it.
type sweeper struct {
	timer   *time.Timer
	running bool
	head    uint32 // of the queue, at the last look
}

// sweepSoon schedules the next look. The caller holds c.mu.
func (c *conn) sweepSoon() {
	w := &c.sweeper
	w.running, w.head = true, c.session.inflight.head
	if w.timer == nil {
		w.timer = time.AfterFunc(time.Hour, c.sweep) // so that sweep finds the field set
	}
	w.timer.Reset(budget.SweepEvery)
}

// sweep shrinks the queue if few requests have used it since the last look. It needn't be empty,
// since an idle consumer always has a Fetch in flight.
func (c *conn) sweep() {
	if c.hasEnded() {
		return
	}
	if !c.mu.TryLock() { // a function may block
		c.sweeper.timer.Reset(budget.SweepEvery)
		return
	}
	defer c.mu.Unlock()
	queue := &c.session.inflight
	if used := queue.tail - c.sweeper.head; int64(used) > int64(len(queue.entries)/4) {
		c.sweepSoon()
		return
	}
	c.sweeper.running = false
	old := *queue
	*queue = inflight{}
	for old.len() > 0 {
		e := old.pop()
		*queue.push(e.head, e.rule) = *e
	}
	queue.unsent = old.unsent
	c.session.countKept()
}
