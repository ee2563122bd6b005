package budget

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkThatWaitsForATurnIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		m.Init(256<<20, 10*time.Second)
		m.Turns.Limit = 1
		var first, second Turn
		editing, _ := joined(t, &m)
		m.Turns.Take(&first, editing, "t")
		first.Working.Store(true)

		queued, _ := joined(t, &m)
		queued.BeginWork(110 << 20)
		go func() {
			m.Turns.Take(&second, queued, "t")
			time.Sleep(900 * time.Millisecond) // beyond the next tick
			second.Release()
			queued.EndWork()
		}()
		time.AfterFunc(time.Minute+500*time.Millisecond, first.Release)
		next, _ := joined(t, &m)
		next.BeginWork(10 << 20)
	})
}

// One frame has the memory for frames and waits for work. The other has that for work, and waits for room to grow.
func TestBudgetsDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		m.Init(8<<20, 10*time.Second)
		large, _ := joined(t, &m)
		large.Input(3<<20, 3<<20)
		large.Arriving.Store(false)

		growing, _ := joined(t, &m)
		growing.growth.include(0, 100<<10, 4<<20)
		growing.Output()
		growing.Begin(0, 100<<10)
		growing.BeginWork(30 << 20)
		go func() {
			growing.Room(100 << 10)
			growing.EndWork()
			growing.Settle(nil, nil)
		}()
		synctest.Wait()

		began := time.Now()
		timer := time.AfterFunc(time.Minute, growing.releaseWork) // so that a failure ends
		defer timer.Stop()
		large.BeginWork(40 << 20)
		large.EndWork()
		large.Settle(nil, nil)
		synctest.Wait()
		if stats, reserved := m.Stats(); time.Since(began) > time.Second || reserved > 0 || stats.Work > 0 {
			t.Errorf("after %v: %d bytes are reserved; %+v", time.Since(began), reserved, stats)
		}
	})
}
