package cluster

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestManyDialsWaitOnlyForABrokerThatAnswers(t *testing.T) {
	const clients = 3000
	for delay, want := range map[time.Duration]int32{2 * time.Second: clients, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			x := &Cluster{options: Options{DialTimeout: 10 * time.Second, DialFunc: func(ctx context.Context, _ string) (net.Conn, error) {
				select {
				case <-time.After(delay):
				case <-ctx.Done():
				}
				return nil, ctx.Err()
			}}}
			r, began := &route{dialing: make(chan struct{}, maxDials)}, time.Now()
			var connected atomic.Int32
			var all sync.WaitGroup
			for range clients {
				all.Go(func() {
					if _, err := x.dialRoute(t.Context(), r); err == nil {
						connected.Add(1)
					}
				})
			}
			all.Wait()
			if took := time.Since(began); connected.Load() != want || want == 0 && took > 10*time.Second {
				t.Errorf("with dials of %v: %d have connected after %v, want %d", delay, connected.Load(), took, want)
			}
		})
	}
}
