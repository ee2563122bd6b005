// Slots: few frames have their records edited at a time, which bounds the memory for
// decompressed records.

package proxy

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// slots admits as many edits as there are processors. An edit that lingers in a user's
// function is taken to wait for something, and doesn't count meanwhile.
type slots struct {
	mu      sync.Mutex
	limit   int
	holders []*slot
	waiters []*slot // oldest first
}

// How long an edit counts in any case. Frames of the same topic probably wait for the same
// thing, so they follow slowly.
const (
	otherTopicLease = 20 * time.Millisecond
	sameTopicLease  = time.Second
)

// slot is a session's place in the slots.
type slot struct {
	session *Session
	claim   *claim // of the current frame; nil without a connection

	// Guarded by slots.mu.
	topic    string
	since    time.Time
	admitted chan struct{}

	timer   *time.Timer
	taken   bool
	edit    func(records.Record, *records.Edit) // the user's, for the current topic
	calling atomic.Bool                         // nothing is being compressed or decompressed
	left    int32                               // records until calling is cleared
}

// limitEdits returns a function like choose whose results are called within a slot. choose
// itself, and topics without edits, need none. Call s.slot.release after each frame.
func (s *Session) limitEdits(choose rewrite.RecordsFunc) rewrite.RecordsFunc {
	if choose == nil {
		return nil
	}
	x := &s.slot
	x.session = s
	call := x.call
	return func(t rewrite.Topic) func(records.Record, *records.Edit) {
		x.calling.Store(true)
		x.edit = choose(t)
		x.calling.Store(false)
		if x.left = 0; x.edit == nil {
			return nil
		}
		if !x.take(t.Name) {
			return failEnded
		}
		return call
	}
}

func failEnded(_ records.Record, e *records.Edit) { e.Fail(errLeft) }

// call calls the user's function. For an uncompressed batch, where two atomic stores per
// record would show, it sets calling only once.
func (x *slot) call(r records.Record, e *records.Edit) {
	if x.left <= 0 {
		if b := r.Batch(); b.Codec() == records.None {
			x.left = b.Count()
		}
		x.calling.Store(true)
	}
	x.edit(r, e)
	if x.left--; x.left <= 0 {
		x.calling.Store(false)
	}
}

// take waits for a slot, unless the frame has one for an earlier topic. It returns false
// if the session ends before.
func (x *slot) take(topic string) bool {
	all := &x.session.proxy.slots
	all.mu.Lock()
	defer all.mu.Unlock()
	if x.topic = topic; x.taken {
		return true
	}
	x.taken, x.since = true, time.Time{}
	all.waiters = append(all.waiters, x)
	all.admit()
	for ctx := x.session.Context(); x.since.IsZero() && ctx.Err() == nil; {
		if x.timer == nil {
			x.timer, x.admitted = time.NewTimer(0), make(chan struct{}, 1)
		}
		x.timer.Reset(otherTopicLease)
		all.mu.Unlock()
		select {
		case <-x.admitted:
		case <-x.timer.C:
		}
		all.mu.Lock()
		if len(all.waiters) > 0 && all.waiters[0] == x { // one looks for all
			all.admit()
		}
		if x.claim != nil && !all.blocked(topic) {
			x.claim.renew()
		}
	}
	return !x.since.IsZero()
}

// blocked reports whether an edit of a topic is waiting in the user's function. Frames after
// it wait for that function rather than for a processor.
func (all *slots) blocked(topic string) bool {
	return slices.ContainsFunc(all.holders, func(x *slot) bool {
		return x.topic == topic && x.calling.Load() && time.Since(x.since) >= sameTopicLease
	})
}

// release returns the slot, if one was taken.
func (x *slot) release() {
	if !x.taken {
		return
	}
	all := &x.session.proxy.slots
	all.mu.Lock()
	defer all.mu.Unlock()
	x.taken, x.edit = false, nil
	own := func(y *slot) bool { return y == x }
	all.holders, all.waiters = slices.DeleteFunc(all.holders, own), slices.DeleteFunc(all.waiters, own)
	all.admit()
}

// admit gives slots to the waiters for which few enough holders count.
func (all *slots) admit() {
	if len(all.waiters) == 0 {
		return
	}
	if all.limit == 0 {
		all.limit = runtime.GOMAXPROCS(0)
	}
	now := time.Now()
	all.waiters = slices.DeleteFunc(all.waiters, func(x *slot) bool {
		free := all.limit
		for _, y := range slices.Backward(all.holders) {
			if age := now.Sub(y.since); age < otherTopicLease || age < sameTopicLease && y.topic == x.topic || !y.calling.Load() {
				if free--; free == 0 {
					return false
				}
			}
		}
		x.since, all.holders = now, append(all.holders, x)
		signal(x.admitted)
		return true
	})
}
