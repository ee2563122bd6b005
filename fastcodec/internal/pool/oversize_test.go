package pool

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestWeakBlocksAreReusedUntilACollection(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var w weakBlocks
	for _, size := range []int{500, 100, 200} {
		w.put(New(size))
	}
	for _, want := range []int{100, 200, 0} {
		if got := cap(w.get(50).B); got != want {
			t.Errorf("got a block of %d bytes, want %d", got, want)
		}
	}
	w.put(New(100))
	if got := cap(w.get(101).B); got != 0 {
		t.Errorf("got a block of %d bytes for 101", got)
	}
	runtime.GC()
	if got := cap(w.get(50).B); got != 0 {
		t.Errorf("a block of %d bytes has survived a collection", got)
	}
}
