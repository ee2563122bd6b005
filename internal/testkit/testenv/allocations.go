package testenv

import (
	"math"
	"runtime"
	"runtime/debug"
)

// Allocations returns the total number of allocations in the given number of calls of f, after
// one call to warm up. Use it in place of testing.AllocsPerRun, which rounds the average down
// and so reports 0 for a function that allocates in nine calls of ten.
//
// The count includes the runtime, other goroutines, and pools that are still filling. Those allocations
// don't recur, so Allocations counts up to ten times, until it finds none, and returns the lowest count.
// It stops after three if f allocates in every call. Don't call it from a parallel test.
func Allocations(calls int, f func()) int {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
	f()
	lowest := math.MaxInt
	var before, after runtime.MemStats
	for attempt := range 10 {
		runtime.ReadMemStats(&before)
		for range calls {
			f()
		}
		runtime.ReadMemStats(&after)
		lowest = min(lowest, int(after.Mallocs-before.Mallocs))
		if lowest == 0 || attempt >= 2 && lowest >= calls {
			break
		}
	}
	return lowest
}
