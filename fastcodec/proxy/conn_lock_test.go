package proxy

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestLongLockHasOneHolderWhileAFakeClockRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l longLock
		var holders sync.WaitGroup
		began := time.Now()
		for range 8 {
			holders.Go(func() {
				for range 100 {
					l.Lock()
					time.Sleep(time.Second)
					l.Unlock()
				}
			})
		}
		holders.Wait()
		if took := time.Since(began); took != 800*time.Second {
			t.Errorf("800 holders of a second each take %v", took)
		}
	})
}
