package testenv

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// LiveHeap returns the bytes that are in use after two collections, which empty every sync.Pool.
// Don't call it from a parallel test.
func LiveHeap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// NeedMemory is for a test that takes over 100 MB. It returns all unused memory to the system before and after
// the test, so that the peaks of such tests don't add up. Don't call it from a parallel test.
func NeedMemory(t testing.TB) {
	free := func() {
		runtime.GC() // with the second collection, this empties every sync.Pool
		debug.FreeOSMemory()
	}
	free()
	t.Cleanup(free)
}
