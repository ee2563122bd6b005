package proxy

import (
	"testing"
	"time"
)

// TestP4: frames share a budget. Beyond its half one frame grows at a time, and one that
// makes no progress loses its connection. The same with processes: TestProxyMemory of
// cmd/kafkawire.
func TestP4(t *testing.T) {
	var m memory
	m.init(1000, 50*time.Millisecond)
	lost := make(chan string, 3)
	newClaim := func(name string) *claim {
		ended := make(chan struct{})
		c := &claim{memory: &m, ended: ended}
		c.end = func(error) {
			lost <- name
			close(ended)
			c.release(c.size)
		}
		return c
	}
	stalled, waits, small := newClaim("stalled"), newClaim("waits"), newClaim("small")
	if !small.grow(400) || !stalled.grow(300) {
		t.Fatal("no room")
	}
	begun := time.Now()
	if !waits.grow(200) {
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
	// A frame that is larger than all there is may exceed it, if nothing else can end.
	large := newClaim("large")
	waits.release(200)
	if !large.grow(5000) || m.used != large.size+small.size+stalled.size {
		t.Error("a large frame waits for ever")
	}
	// A client that has left doesn't wait.
	gone := newClaim("gone")
	gone.left.Store(true)
	if gone.grow(600) {
		t.Error("a client that has left got memory")
	}
}
