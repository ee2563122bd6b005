package socket

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// stallEvery is how often a Stall looks at a write.
	stallEvery = 5 * time.Second
	// stallMost is how long a client may take nothing. It is the default of Kafka's connections.max.idle.ms.
	stallMost = 10 * time.Minute
	// orphanMost replaces stallMost once the broker has closed.
	orphanMost = 10 * time.Second
)

// A Stall watches the writes to a client. While one blocks, nobody reads the broker or sees it close.
// Its timer is set at most once per stallEvery, and not at all for an idle connection. A nil Stall watches nothing.
type Stall struct {
	// BrokerClosed reports whether the broker has closed its connection without being asked to.
	BrokerClosed func() bool
	// Close is called in a new goroutine when the client has taken nothing for too long.
	Close func(error)

	writing, timed atomic.Bool
	moves          atomic.Uint32 // changes whenever the client takes bytes

	mu      sync.Mutex
	timer   *time.Timer
	seen    uint32 // moves, at the last tick
	stalled time.Duration
	err     error
}

// Write writes to the client what doesn't come from a [Reader].
func (s *Stall) Write(to Conn, p []byte) error {
	s.begin()
	defer s.end()
	return inPieces(to, p, func(int) { s.move() })
}

// begin and end enclose a write.
func (s *Stall) begin() {
	if s == nil {
		return
	}
	s.writing.Store(true)
	if !s.timed.Load() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seen, s.stalled = s.moves.Load(), 0
		s.tickLater()
	}
}

func (s *Stall) end() {
	if s != nil {
		s.writing.Store(false)
	}
}

// move notes that the client has taken bytes.
func (s *Stall) move() {
	if s != nil {
		s.moves.Add(1)
	}
}

// tickLater needs s.mu.
func (s *Stall) tickLater() {
	s.timed.Store(true)
	if s.timer == nil {
		s.timer = time.AfterFunc(stallEvery, s.tick)
	} else {
		s.timer.Reset(stallEvery)
	}
}

func (s *Stall) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timed.Store(false)
	if !s.writing.Load() {
		return
	}
	s.stalled += stallEvery
	if moves := s.moves.Load(); moves != s.seen {
		s.seen, s.stalled = moves, 0
	}
	if s.stalled < orphanMost || s.stalled < stallMost && !s.BrokerClosed() {
		s.tickLater()
		return
	}
	s.err = fmt.Errorf("the client has taken nothing for %v", s.stalled)
	go s.Close(s.err) // closing TLS can take seconds
}

// Stop ends the watch after the last write. It returns the error that Close has got, if any.
func (s *Stall) Stop() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
	return s.err
}
