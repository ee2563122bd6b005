package cluster

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestOnlySoManyDialsWaitForOneBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, _ := start(t, Options{SASL: true})
		var dials atomic.Int32
		x.options.DialFunc = func(ctx context.Context, _ string) (net.Conn, error) {
			dials.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		var clients sync.WaitGroup
		for range 300 {
			clients.Go(func() { x.dial(t.Context(), "silent:1") })
		}
		clients.Go(func() { x.dial(t.Context(), "other:1") })
		if clients.Wait(); dials.Load() != 256+1 {
			t.Errorf("%d dials, want 256 to one broker and 1 to the other", dials.Load())
		}
	})
}
