// Which connections end because others wait for their memory.

package budget

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ErrStalled ends a connection that others wait for.
var ErrStalled = errors.New("no progress, or too little, and others wait for the memory")

// patience is how many idle times the program or a broker may keep memory that others wait for.
const patience = 3

// An eviction chooses the claims whose connections have to end. It is used once, under memory.mu, after assess.
type eviction struct {
	*Memory
	now     time.Time
	needy   []*Claim // the waiters that may evict others
	left    int      // the bytes that are used without the victims
	resting int      // the part of left that no client is to blame for, and that won't be free soon
	slow    []*Claim // their clients pause, or take long; longest pause first
	dead    []*Claim // their brokers have used up the patience; longest pause first
	victims []victim
}

// A victim is a connection that has to end.
type victim struct {
	end   func(error)
	cause error
}

// evict marks and returns the connections that have to end for the waiters.
func (m *Memory) evict() []victim {
	e := eviction{Memory: m, now: time.Now(), left: m.used, needy: m.needy()}
	for c := range m.claims {
		e.judge(c)
	}
	longestFirst := func(a, b *Claim) int { return cmp.Compare(a.LastProgress(), b.LastProgress()) }
	slices.SortFunc(e.slow, longestFirst)
	slices.SortFunc(e.dead, longestFirst)
	e.endSlowForUrgent()
	e.endUnfinishedForResponse()
	e.endDead()
	m.counts.Evicted += uint64(len(e.victims))
	return e.victims
}

// needy returns the waiters that lack memory, without those that only wait for their brokers.
func (m *Memory) needy() []*Claim {
	return slices.DeleteFunc(slices.Clone(m.waiters), func(w *Claim) bool {
		return m.deferred(w, m.used) && (m.fits(w.wants, m.used) || m.deferred(w, m.Unread()))
	})
}

// judge advances the clocks of a claim, and ends it if it has stalled.
func (e *eviction) judge(c *Claim) {
	excused := c.awaited != client && c.awaited != function
	if excused || c.excused { // nobody knows when the blame began since the last tick
		c.blameless = e.now
	}
	c.excused = excused
	if c.awaited != program {
		c.overdue = 0
	}
	switch {
	case c.wants > 0:
	case c.evicted:
		e.left -= c.size
	case c.awaited == inLine:
		if c.stuck() {
			e.resting += c.size
		}
		c.restart()
		c.excused = true
	case c.awaited == broker:
		e.resting += c.size
		if c.pause() >= patience*e.idle {
			e.dead = append(e.dead, c)
		}
	case len(e.needy) == 0:
	case c.awaited == program:
		c.overdue = min(c.overdue+e.period(), c.pause()) // ticks come late while the proxy gets no processor
		if c.overdue >= patience*e.idle {
			e.end(c)
		}
	default:
		e.judgeClient(c)
	}
}

// judgeClient is judge for a claim that its own client, or a blocked record function, keeps waiting.
func (e *eviction) judgeClient(c *Claim) {
	blamed := e.now.Sub(c.blameless)
	switch pause := min(c.pause(), blamed); {
	case pause >= e.idle:
		e.end(c)
	case pause >= e.idle/10 || blamed >= e.idle:
		e.slow = append(e.slow, c)
	}
}

// endSlowForUrgent takes what urgent waiters need from slow claims. Honest clients are slow too when a broker's
// pause ends. So it leaves them alone while most of the memory that can be passed on is with other claims.
func (e *eviction) endSlowForUrgent() {
	if 2*total(e.slow) <= e.left-e.resting {
		return
	}
	promised := 0
	for _, w := range e.needy {
		if !e.urgent(w, e.now) {
			continue
		}
		for ; len(e.slow) > 0 && !e.fits(w.wants, e.left+promised); e.slow = e.slow[1:] {
			e.end(e.slow[0])
		}
		promised += w.wants
	}
}

// endUnfinishedForResponse takes what the oldest response needs, if that is large, from slow requests that are still arriving.
func (e *eviction) endUnfinishedForResponse() {
	i := slices.IndexFunc(e.needy, func(w *Claim) bool { return !w.request })
	if i < 0 {
		return
	}
	w := e.needy[i]
	if w.wants <= e.lane() || e.now.Sub(w.began) < e.idle/2 {
		return
	}
	for _, c := range e.slow {
		if c.unfinished() && c.size > c.express && !e.fits(w.wants, e.left) {
			e.end(c)
		}
	}
}

// endDead serves the oldest waiter whose broker hasn't paused, if the memory of dead brokers is enough for that.
func (e *eviction) endDead() {
	i := slices.IndexFunc(e.needy, func(w *Claim) bool { return !e.paused[w.Broker] && !e.deferred(w, e.used) })
	if i < 0 || len(e.dead) == 0 {
		return
	}
	w := e.needy[i]
	enough := func(used int) bool { return e.fits(w.wants, used) || used <= e.express }
	if e.now.Sub(w.began) < e.idle/2 || !enough(e.left-total(e.dead)) {
		return
	}
	for _, c := range e.dead {
		if !enough(e.left) {
			e.end(c)
		}
	}
	if !e.fits(w.wants, e.left) {
		e.sole = w
	}
	e.grant(w, w.wants, 0) // at once, or the dead broker's older waiters would take the memory
}

// end makes c a victim.
func (e *eviction) end(c *Claim) {
	cause := ErrStalled
	switch c.awaited {
	case broker:
		cause = fmt.Errorf("broker %s: %w", c.Broker, cause)
	case function:
		cause = fmt.Errorf("a record function blocks: %w", cause)
	case program:
		cause = fmt.Errorf("a function or a Hold keeps a frame: %w", cause)
	}
	if c.unfinished() {
		e.cutOff = e.now
	}
	c.evicted = true
	e.left -= c.size
	e.victims = append(e.victims, victim{c.end, cause})
}

func total(claims []*Claim) (size int) {
	for _, c := range claims {
		size += c.size
	}
	return size
}
