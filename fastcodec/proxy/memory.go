// The budget for large frames: who gets memory, who waits, and who loses it.
// docs/memory.md explains the rules.

package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// memory is the budget of all connections of a Proxy. A frame reserves all that it needs
// at once, so frames never wait for each other with half of their memory.
//
// Frames are served in order. A large one leaves an eighth of the budget free: the express
// lane, in which small frames pass those that wait.
type memory struct {
	limit int
	idle  time.Duration
	log   *limitedLog // nil without a Server

	readBuffers atomic.Int32 // large ones in use

	mu      sync.Mutex
	used    int    // bytes that claims have reserved
	express int    // the part of used that is in the express lane
	sole    *claim // was admitted without fitting, because nothing else could be waited for
	claims  map[*claim]struct{}
	waiters []*claim  // oldest first
	cutOff  time.Time // when an unfinished request was last evicted
	pool    framePool
	counts  MemoryStats // only the counters
}

// claim is the memory of one direction of a connection.
type claim struct {
	memory  *memory
	end     func(error) // ends the connection
	ended   <-chan struct{}
	request bool // the direction

	// Guarded by memory.mu.
	size       int       // bytes reserved
	express    int       // the part of size that is in the express lane
	buffers    [][]byte  // taken within size
	wants      int       // bytes that it waits for
	began      time.Time // of the wait, and then of the reservation
	evicted    bool
	writtenOff bool
	admitted   chan struct{}
	timer      *time.Timer

	arriving atomic.Bool  // a part of the frame is missing
	reads    atomic.Int32 // its part of memory.readBuffers, 0 or 1
	left     atomic.Bool  // the client has closed its side: it isn't worth waiting for it
	moved    atomic.Int64 // bytes since the last progress
	since    atomic.Int64 // the time of the last progress, from programBegan
}

// MemoryStats describes the memory for large frames, which [Limits].Held bounds.
type MemoryStats struct {
	// Held is the size of the buffers that hold frames, and Spare that of the buffers
	// that are kept for reuse, in bytes.
	Held, Spare int
	// Waiting is the number of frames that wait for memory.
	Waiting int
	// Waited is the total time of all waits that have ended.
	Waited time.Duration
	// LongWaits counts the waits that reached a second, or a tenth of Limits.Idle if
	// that is less.
	LongWaits uint64
	// Evicted counts the connections that were closed because others needed their memory.
	Evicted uint64
}

// Memory returns the current state of the memory for large frames.
func (p *Proxy) Memory() MemoryStats {
	m := &p.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	stats := m.counts
	stats.Held, stats.Spare, stats.Waiting = m.pool.taken, m.pool.spare, len(m.waiters)
	return stats
}

// Memory returns the current state of the memory for large frames.
func (s *Server) Memory() MemoryStats { return s.proxy.Memory() }

// Held returns the memory that frames take which are held as a whole, in bytes. It is part
// of Limits.Held.
func (s *Server) Held() int { return s.Memory().Held }

// errStalled ends a connection that others wait for.
var errStalled = errors.New("no progress, or too little, and others wait for the memory")

func (m *memory) init(limit int, idle time.Duration) {
	m.limit, m.idle, m.claims = limit, idle, make(map[*claim]struct{})
	m.pool.limit, m.pool.mu = limit, &m.mu
}

// lane returns the size of the express lane.
func (m *memory) lane() int { return m.limit / 8 }

// grow reserves n more bytes. It waits until there is room, and returns false if the
// connection ends or the client leaves before that.
func (c *claim) grow(n int) bool {
	m := c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	c.wants, c.began = n, time.Now()
	m.waiters = append(m.waiters, c)
	if m.admit(); c.wants == 0 || c.wait() {
		return true
	}
	c.wants = 0
	m.admit()
	return false
}

// tryGrow reserves n more bytes if the first half of the express lane has room now. Only
// such memory may be kept during a call of grow, since no frame has to wait for it.
func (c *claim) tryGrow(n int) bool {
	m := c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if n > m.lane()/2-m.express || !m.fitsExpress(n) {
		return false
	}
	m.grant(c, n, c.express+n)
	return true
}

// wait waits until c is admitted, and meanwhile evicts claims. It is called with memory.mu
// held, and releases it while it sleeps.
func (c *claim) wait() bool {
	m, began := c.memory, c.began
	tick := max(min(m.idle/10, time.Second), time.Millisecond)
	if c.timer == nil {
		c.timer, c.admitted = time.NewTimer(tick), make(chan struct{}, 1)
	}
	c.timer.Reset(tick)
	for ticks, ended := 0, false; c.wants > 0 && !ended && !c.left.Load(); {
		m.mu.Unlock()
		select {
		case <-c.admitted:
		case <-c.ended:
			ended = true
		case <-c.timer.C:
			c.escalate(ticks == 0)
			c.timer.Reset(tick)
			ticks++
		}
		m.mu.Lock()
	}
	c.timer.Stop()
	m.counts.Waited += time.Since(began)
	return c.wants == 0
}

// escalate reports a long wait the first time, and ends the connections that are in the way.
func (c *claim) escalate(report bool) {
	m := c.memory
	m.mu.Lock()
	m.admit() // the order changes with time
	var long error
	if report && c.wants > 0 {
		m.counts.LongWaits++
		long = fmt.Errorf("a frame needs %d bytes; %d of %d are reserved, and %d frames wait", c.wants, m.used, m.limit, len(m.waiters))
	}
	victims := m.victims()
	m.mu.Unlock()
	for _, x := range victims {
		x.end(errStalled)
	}
	if long != nil && m.log != nil {
		m.log.error(slog.LevelWarn, nil, "waiting for memory", long)
	}
}

// urgent reports whether a waiter is small and has waited too long.
func (m *memory) urgent(c *claim, now time.Time) bool {
	return c.wants <= m.lane() && now.Sub(c.began) >= m.idle/2
}

// next returns the waiter to serve next: the smallest urgent one, the oldest, or nil. A response
// that an unfinished request has kept waiting passes other requests, whose sizes may be false too.
func (m *memory) next() (next *claim) {
	now := time.Now()
	for _, c := range m.waiters {
		switch {
		case c.wants == 0:
		case next == nil, c.wants < next.wants && m.urgent(c, now):
			next = c
		case next.request && !c.request && c.began.Before(m.cutOff) && !m.urgent(next, now):
			next = c
		}
	}
	return next
}

// admit gives memory to the waiters that fit.
func (m *memory) admit() {
	if len(m.waiters) == 0 {
		return
	}
	for c := m.next(); c != nil; c = m.next() {
		if !m.fits(c.wants, m.used) {
			if m.used > m.express {
				break
			}
			m.sole = c
		}
		m.grant(c, c.wants, 0)
	}
	for _, c := range m.waiters {
		if c.wants > 0 && m.fitsExpress(c.wants) {
			m.grant(c, c.wants, c.express+c.wants)
		}
	}
	m.waiters = slices.DeleteFunc(m.waiters, func(c *claim) bool { return c.wants == 0 })
}

// fits reports whether n bytes have room beside used bytes. As much again must stay free,
// up to the size of the express lane, so frames of one size never shut out much smaller ones.
func (m *memory) fits(n, used int) bool { return n <= m.limit-used-min(n, m.lane()) }

// fitsExpress is like fits for the express lane, which stays open beside a frame that
// exceeds the budget.
func (m *memory) fitsExpress(n int) bool {
	return n <= (m.lane()-m.express)/2 && (m.fits(n, m.used) || m.sole != nil && m.used-m.express == m.sole.size)
}

// grant adds n bytes to a claim, of which express are then in the express lane.
func (m *memory) grant(c *claim, n, express int) {
	m.express += express - c.express
	c.express, c.wants, c.began = express, 0, time.Now()
	c.since.Store(int64(c.began.Sub(programBegan)))
	c.resize(c.size + n)
	signal(c.admitted)
}

// resize sets the size of the reservation. The caller holds memory.mu.
func (c *claim) resize(size int) {
	m := c.memory
	m.used += size - c.size
	m.express -= max(0, c.express-size)
	c.size, c.express = size, min(c.express, size)
	if size > 0 {
		m.claims[c] = struct{}{}
		return
	}
	delete(m.claims, c)
	if m.sole == c {
		m.sole = nil
	}
}

// victims marks and returns the claims whose connections have to end for the waiters:
// all without progress for the idle time. An urgent waiter also takes what it needs from
// those that have paused for a tenth of that time, or have had their memory for all of it.
// A larger response takes it only from those among them that are unfinished requests.
func (m *memory) victims() (victims []*claim) {
	if len(m.waiters) == 0 {
		return nil
	}
	now, used := time.Now(), m.used
	var slow []*claim
	for c := range m.claims {
		switch paused := now.Sub(programBegan) - time.Duration(c.since.Load()); {
		case c.wants > 0:
		case c.evicted:
			used -= c.size
		case paused >= m.idle:
			victims, used = append(victims, c), used-c.size
		case paused >= m.idle/10 || now.Sub(c.began) >= m.idle:
			slow = append(slow, c)
		}
	}
	slices.SortFunc(slow, func(a, b *claim) int { return cmp.Compare(a.since.Load(), b.since.Load()) })
	for _, w := range m.waiters {
		if len(slow) > 0 && m.urgent(w, now) {
			for ; len(slow) > 0 && !m.fits(w.wants, used); slow = slow[1:] {
				victims, used = append(victims, slow[0]), used-slow[0].size
			}
			used += w.wants
		}
	}
	if i := slices.IndexFunc(m.waiters, func(w *claim) bool { return !w.request }); i >= 0 && now.Sub(m.waiters[i].began) >= m.idle/2 {
		for _, c := range slow {
			if wants := m.waiters[i].wants; wants > m.lane() && c.unfinished() && c.size > c.express && !m.fits(wants, used) {
				victims, used = append(victims, c), used-c.size
			}
		}
	}
	for _, c := range victims {
		if c.evicted = true; c.unfinished() {
			m.cutOff = now
		}
	}
	m.counts.Evicted += uint64(len(victims))
	return victims
}

// unfinished reports whether the claim waits for its client to send the rest of a frame.
func (c *claim) unfinished() bool { return c.request && c.arriving.Load() }

// renew restarts the clocks of a claim that the proxy itself keeps waiting.
func (c *claim) renew() {
	c.memory.mu.Lock()
	defer c.memory.mu.Unlock()
	c.began = time.Now()
	c.since.Store(int64(c.began.Sub(programBegan)))
}

// minProgress is how many bytes have to move before that counts as progress.
const minProgress = 64 << 10

// progress notes that n bytes arrived or were sent.
func (c *claim) progress(n int) {
	if c.moved.Add(int64(n)) >= minProgress {
		c.moved.Store(0)
		c.since.Store(int64(time.Since(programBegan)))
	}
}

// release returns n reserved bytes.
func (c *claim) release(n int) {
	c.memory.mu.Lock()
	defer c.memory.mu.Unlock()
	c.shrink(max(0, c.size-n)) // it may have been written off
}

// shrink is like resize, and passes the difference on to the waiters.
func (c *claim) shrink(size int) {
	c.resize(size)
	c.memory.admit()
}
