package budget

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestP4: frames share a budget. Beyond its half one frame grows at a time, and one that
// makes no progress loses its connection. The same with processes: TestProxyMemory of
// cmd/kafkawire.
func TestP4(t *testing.T) { synctest.Test(t, framesShareABudget) }

func framesShareABudget(t *testing.T) {
	var m Memory
	m.Init(1000, 50*time.Millisecond)
	lost := make(chan string, 3)
	newClaim := func(name string) *Claim {
		ended := make(chan struct{})
		c := &Claim{other: new(Claim), memory: &m, ended: ended}
		c.end = func(error) {
			lost <- name
			close(ended)
			c.keepOnly(nil, nil)
		}
		return c
	}
	stalled, waits, small := newClaim("stalled"), newClaim("waits"), newClaim("small")
	if !small.grow(400, false) || !stalled.grow(300, false) {
		t.Fatal("no room")
	}
	begun := time.Now()
	if !waits.grow(200, false) {
		t.Fatal("the connection that waited has ended")
	}
	if time.Since(begun) < 40*time.Millisecond {
		t.Error("it didn't wait for its turn")
	}
	for len(lost) > 0 {
		if name := <-lost; name == "waits" {
			t.Errorf("%s was closed", name)
		}
	}
	synctest.Wait()
	// A frame that is larger than all there is may exceed it, if nothing else can end.
	large := newClaim("large")
	waits.keepOnly(nil, nil)
	if !large.grow(5000, false) || m.used != large.size+small.size+stalled.size {
		t.Error("a large frame waits for ever")
	}
	// A client that has left doesn't wait.
	gone := newClaim("gone")
	gone.Left.Store(true)
	if gone.grow(600, false) {
		t.Error("a client that has left got memory")
	}
}

func joined(t testing.TB, m *Memory) (requests, responses *Claim) {
	requests, responses = new(Claim), new(Claim)
	m.Join(requests, responses, t.Context().Done(), func(err error) { t.Error("evicted:", err) })
	return requests, responses
}

func TestWrittenOffBuffersAreNeverLentAgain(t *testing.T) {
	var m Memory
	m.Init(8<<20, time.Minute)
	blocked, next := joined(t, &m)
	kept := blocked.Input(1<<20, 1<<20)
	blocked.WriteOff()
	if stats, reserved := m.Stats(); reserved > 0 || stats != (Stats{}) {
		t.Errorf("%d bytes reserved, %+v", reserved, stats)
	}
	if SameStart(next.Input(1<<20, 1<<20), kept) {
		t.Error("another frame got the buffer")
	}
}

func TestRequestsThatWaitForTheirResponsesAreUntiedOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		m.Init(1000, 10*time.Second)
		var all sync.WaitGroup
		for range 20 {
			request, response := joined(t, &m)
			request.grow(40, false)
			all.Go(func() {
				time.Sleep(time.Millisecond)
				response.grow(800, false)
				time.Sleep(time.Millisecond)
				if _, reserved := m.Stats(); reserved > 1600 {
					t.Errorf("%d bytes are reserved", reserved)
				}
				response.keepOnly(nil, nil)
				request.keepOnly(nil, nil)
			})
		}
		began := time.Now()
		if all.Wait(); time.Since(began) > 2*time.Second {
			t.Errorf("waited %v", time.Since(began))
		}
	})
}
