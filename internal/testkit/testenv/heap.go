package testenv

import "runtime"

// LiveHeap returns the bytes that are in use after two collections, which empty every sync.Pool.
// Don't call it from a parallel test.
func LiveHeap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
