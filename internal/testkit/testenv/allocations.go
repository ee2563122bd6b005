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
// don't recur, so after a count above 0, Allocations counts again, and returns 0 once three counts in
// a row find none. A single one wouldn't do: a function that allocates now and then would get it by luck.
// After ten counts above 0, or three if f allocates in every call, it returns the lowest of them.
//
// It calls f at most 1+[MaxCounts]*calls times. Don't call it from a parallel test.
func Allocations(calls int, f func()) int {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
	f()
	lowest, failures := math.MaxInt, 0
	for counts, wanted := 1, 1; wanted > 0; counts++ {
		n := countAllocations(calls, f)
		if n == 0 {
			wanted--
			continue
		}
		lowest = min(lowest, n)
		failures++
		wanted = cleanCounts
		always := failures >= 3 && failures == counts && lowest >= calls
		if always || failures == maxFailures {
			return lowest
		}
	}
	return 0
}

const (
	cleanCounts = 3
	maxFailures = 10

	// MaxCounts is the most counts that Allocations makes.
	MaxCounts = maxFailures * cleanCounts
)

func countAllocations(calls int, f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range calls {
		f()
	}
	runtime.ReadMemStats(&after)
	return int(after.Mallocs - before.Mallocs)
}
