package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// An operation leaves its result here: a sum of what it has read, and what it has written.
var (
	sink    uint64
	written []byte
)

// A side is an operation, done with one codec.
type side struct {
	codec string
	op    func()
}

// withKmsg returns the sides of kafkawire and kmsg.
func withKmsg(ours, theirs func()) []side { return []side{{kafkawire, ours}, {"kmsg", theirs}} }

// An input says what one operation works on.
type input struct {
	name  string
	bytes int
	// If an operation handles many items, such as frames, all figures are per item, ns/op too.
	item  string
	items int
	cpu   bool // that time is the CPU time of the process
	// If only a part of an operation counts, the operation adds the time of that part here.
	spent *time.Duration
	// allowed is the most allocations that kafkawire may make in one operation.
	allowed int
}

// compare verifies the sides, of which kafkawire is the first, and runs a benchmark for each.
func compare(b *testing.B, in input, sides []side) {
	b.Run("input="+in.name, func(b *testing.B) { timeSides(b, in, sides) })
}

func timeSides(b *testing.B, in input, sides []side) {
	if err := verify(sides, in.allowed); err != nil {
		b.Fatal(err)
	}
	for _, s := range sides {
		b.Run("codec="+s.codec, func(b *testing.B) { timeOperation(b, in, s.op) })
	}
}

func timeOperation(b *testing.B, in input, op func()) {
	b.SetBytes(int64(in.bytes))
	b.ReportAllocs()
	op() // refills the pools
	if in.spent != nil {
		*in.spent = 0
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	start := cpuTime()
	for b.Loop() {
		op()
	}
	if in.items == 0 {
		return
	}
	cpu, elapsed := cpuTime()-start, b.Elapsed()
	runtime.ReadMemStats(&after)
	if in.spent != nil {
		elapsed = *in.spent
	}
	items := float64(b.N) * float64(in.items)
	b.ReportMetric(float64(elapsed)/items, "ns/op")
	if in.cpu {
		b.ReportMetric(float64(cpu)/items, "cpu-ns/"+in.item)
	} else {
		b.ReportMetric(float64(elapsed)/items, "ns/"+in.item)
	}
	// The integer division drops the runtime's own few allocations, as package testing does.
	allocations := float64((after.Mallocs-before.Mallocs)/uint64(b.N)) / float64(in.items)
	b.ReportMetric(allocations, "allocs/op")
	b.ReportMetric(allocations, "allocs/item") // allocs/op is printed without its fraction
	b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/items, "B/op")
}

// verify returns an error unless all sides leave the same result, and the first allocates at
// most allowed times per operation.
func verify(sides []side, allowed int) error {
	do := func(s side) (uint64, []byte) {
		sink, written = 0, nil
		s.op()
		return sink, bytes.Clone(written)
	}
	wantSum, wantBytes := do(sides[0])
	if wantSum == 0 && wantBytes == nil {
		return errors.New("the operation leaves no result")
	}
	for _, s := range sides[1:] {
		if sum, b := do(s); sum != wantSum || !bytes.Equal(b, wantBytes) {
			return fmt.Errorf("the result of %s differs: sum %d and %d bytes, want %d and %d", s.codec, sum, len(b), wantSum, len(wantBytes))
		}
	}
	if n := testenv.Allocations(10, sides[0].op); n > 10*allowed && !testenv.Race {
		return fmt.Errorf("%s allocates %d times in 10 operations", sides[0].codec, n)
	}
	return nil
}

func TestUnequalResultsAndAllocationsFailBeforeTiming(t *testing.T) {
	text := []byte("ab")
	a, b := func() { written = text[:1] }, func() { written = text[1:] }
	if err := verify(withKmsg(a, a), 0); err != nil {
		t.Error(err)
	}
	wrong := map[string][]side{
		"other bytes": withKmsg(a, b),
		"another sum": withKmsg(a, func() { a(); sink = 1 }),
		"no result":   withKmsg(func() {}, func() {}),
	}
	if !testenv.Race {
		wrong["allocation"] = withKmsg(func() { written = bytes.Clone(text[:1]) }, a)
	}
	for name, sides := range wrong {
		if verify(sides, 0) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestFiguresOfABatchArePerItem(t *testing.T) {
	const items, size = 1000, 64
	benchtime := flag.Lookup("test.benchtime").Value
	defer benchtime.Set(benchtime.String())
	must(benchtime.Set("200x"))
	got := testing.Benchmark(func(b *testing.B) {
		timeOperation(b, input{item: "frame", items: items}, func() {
			for range items * 5 / 2 {
				written = make([]byte, size)
			}
		})
	})
	if want := float64(got.T) / float64(got.N*items); got.Extra["ns/op"] != want {
		t.Errorf("%v ns/op, want %v", got.Extra["ns/op"], want)
	}
	if got.AllocsPerOp() != 2 || got.Extra["allocs/item"] != 2.5 || got.AllocedBytesPerOp() != size*5/2 {
		t.Errorf("got %v, want 2.5 allocations of %d bytes per item", got.Extra, size)
	}
}
