// The lock for what a connection can keep for seconds.

package proxy

import (
	"sync"
	"sync/atomic"
)

// A longLock is like a sync.Mutex, for a holder that may wait for memory or for a client. Its waiters
// sleep on a sync.Cond. One that waited for a Mutex would stop the clock of testing/synctest, and
// with it the timer that ends the holder's wait.
type longLock struct {
	locked   atomic.Bool
	sleepers atomic.Int32
	mu       sync.Mutex
	unlocked sync.Cond
}

func (l *longLock) TryLock() bool { return l.locked.CompareAndSwap(false, true) }

func (l *longLock) isLocked() bool { return l.locked.Load() }

func (l *longLock) Lock() {
	if !l.locked.CompareAndSwap(false, true) {
		l.wait()
	}
}

// lockSpins is how often a waiter looks before it sleeps. That takes a few microseconds, as in a Mutex.
const lockSpins = 4000

func (l *longLock) wait() {
	for range lockSpins {
		if !l.locked.Load() && l.TryLock() {
			return
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unlocked.L == nil {
		l.unlocked.L = &l.mu
	}
	l.sleepers.Add(1)
	defer l.sleepers.Add(-1)
	for !l.TryLock() {
		l.unlocked.Wait()
	}
}

func (l *longLock) Unlock() {
	l.locked.Store(false)
	if l.sleepers.Load() > 0 {
		l.wake()
	}
}

func (l *longLock) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlocked.Signal()
}
