package budget

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The paused consumers' frames fill 60% of the limit. In the larger spare buffers of an earlier burst, they would fill all of it.
func TestSpareBuffersDoNotLetPausedConsumersBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		m.Init(32<<20, 10*time.Second)
		var all sync.WaitGroup
		consume := func(consumers, size int, pause time.Duration) {
			for range consumers {
				_, c := joined(t, &m)
				all.Go(func() {
					frame := c.Input(size, size)
					c.Settle(frame, nil)
					time.Sleep(pause)
					c.Settle(nil, nil)
				})
				synctest.Wait()
			}
		}
		consume(28, 1_000_000, time.Second)
		all.Wait()
		consume(36, 550_000, time.Minute)
		consume(1, 550_000, 0)
		all.Wait()
		if stats, _ := m.Stats(); stats.Waited > 0 {
			t.Errorf("consumers waited %v in all", stats.Waited)
		}
	})
}
