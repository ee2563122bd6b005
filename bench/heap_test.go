package main

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
)

var heapFlag = flag.Int("heap", 50, "the `MB` of live heap in BenchmarkHeap; a server then needs twice as much")

// BenchmarkHeap measures what allocations cost a server that has a large heap. One operation
// lasts from the end of one garbage collection to the end of a later one. The common kmsg server
// is left out, since its process would exceed 1 GB.
func BenchmarkHeap(b *testing.B) {
	bursts := wideFetch.bursts()
	tight := *heapFlag * 6 / 5
	for _, row := range []struct {
		name  string
		limit int
	}{
		{"default GOGC", 0},
		{fmt.Sprintf("GOMEMLIMIT of %d MB", tight), tight},
	} {
		for _, codec := range []string{kafkawire, "tuned kmsg"} {
			b.Run(fmt.Sprintf("input=%d MB, %s/codec=%s", *heapFlag, row.name, codec), func(b *testing.B) {
				p := startProcess(b, setup{Codec: codec, Heap: *heapFlag * 1e6, MemoryLimit: row.limit * 1e6})
				timeCollections(b, newClient(p, busyConnections, false, bursts))
			})
		}
	}
}

func timeCollections(b *testing.B, c *client) {
	before := sendUntilCollected(c, 1) // maps the pages that the heap grows into
	after := before
	c.latencies = nil
	for b.Loop() {
		after = sendUntilCollected(c, *heapFlag*2) // a small heap has short cycles
	}
	reportCosts(b, before, after)
	reportLatency(b, c.latencies)
}

// sendUntilCollected sends at least the given number of requests. If the server makes garbage, it
// goes on until a collection has just ended, so that each request bears its share of the collections.
func sendUntilCollected(c *client, requests int) tally {
	const littleGarbage = 100 // bytes per request
	start := c.settle()
	for last := start; ; {
		for range 4 {
			c.send()
		}
		now := c.settle()
		collected := now.Collections > last.Collections
		clean := now.Allocated-last.Allocated < uint64(littleGarbage*(now.requests-last.requests))
		if now.requests-start.requests >= requests && (collected || clean) {
			return now
		}
		last = now
	}
}

// A liveObject stands for a server's own state: small objects with pointers, which each collection follows.
type liveObject struct {
	name             string
	previous, parent *liveObject
	_                [8]int64
}

// fillHeap returns objects with which the live heap has the given size.
func fillHeap(size int) []*liveObject {
	const objectSize = 136 // with its name and its element of the slice
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	percent := debug.SetGCPercent(-1)
	all := make([]*liveObject, max(size-int(m.HeapAlloc), 0)/objectSize)
	for i := range all {
		all[i] = &liveObject{name: strings.Repeat("x", 30), previous: all[max(i-1, 0)], parent: all[i/2]}
	}
	runtime.GC()
	debug.SetGCPercent(percent)
	return all
}
