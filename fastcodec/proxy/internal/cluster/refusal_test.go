package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// tidy clears a broker's address at any time, and a panic in the goroutine of discover would end the process.
func TestAskingAboutSuspectsWhileABrokerIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, _ := start(t, Options{Ports: PortRange{100, 101}}, "a")
		l := x.listeners.get()[nodeListener{node: 1}]
		known := l.upstream.Load()
		var done atomic.Bool
		var forgetting sync.WaitGroup
		defer forgetting.Wait()
		defer done.Store(true)
		forgetting.Go(func() {
			for !done.Load() {
				l.upstream.Store(nil)
				l.upstream.Store(known)
			}
		})
		defer func() {
			if cause := recover(); cause != nil {
				t.Errorf("panic: %v", cause)
			}
		}()
		for range 2_000_000 {
			x.askAboutSuspects()
		}
	})
}
