package budget

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// editSlowly enlarges a frame for a slow consumer, and returns the bytes that all claims hold after the edit.
func editSlowly(c *Claim, from, to int) (held int) {
	if from > LargeBuffer {
		c.Input(from, from)
	}
	c.Output()
	c.Begin(1, from)
	room := c.Room(from)
	time.Sleep(time.Millisecond) // other frames are admitted during the edit
	c.Keep(append(room, make([]byte, to)...))
	stats, _ := c.memory.Stats()
	time.Sleep(100 * time.Millisecond) // the consumer reads
	c.Settle(nil, nil)
	return stats.Held
}

// A trickle makes a Claim forget how its large frames grew. The next large frame must still reserve that much.
func TestLargeEditsAfterATrickleStayWithinTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 12 << 20
		var m Memory
		m.Init(limit, time.Minute)
		consumers := make([]*Claim, 6)
		for i := range consumers {
			_, consumers[i] = joined(t, &m)
			editSlowly(consumers[i], 300_000, 3_000_000)
			for range 110 {
				editSlowly(consumers[i], 40_000, 41_000) // one record among many empty partitions
			}
		}
		var all sync.WaitGroup
		for _, c := range consumers {
			all.Go(func() {
				if held := editSlowly(c, 300_000, 3_000_000); held > limit {
					t.Errorf("%d bytes are held, want at most %d", held, limit)
				}
			})
		}
		all.Wait()
	})
}
