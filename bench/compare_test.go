package main

import (
	"bytes"
	"errors"
	"fmt"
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
	// If an operation handles many items, such as frames, the time per item is reported, too.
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
		b.Run("codec="+s.codec, func(b *testing.B) {
			b.SetBytes(int64(in.bytes))
			b.ReportAllocs()
			s.op() // refills the pools
			if in.spent != nil {
				*in.spent = 0
			}
			start := cpuTime()
			for b.Loop() {
				s.op()
			}
			if in.items == 0 {
				return
			}
			b.ReportMetric(float64(in.items), "items/op")
			items := float64(b.N) * float64(in.items)
			if in.cpu {
				b.ReportMetric(float64(cpuTime()-start)/items, "cpu-ns/"+in.item)
			} else if in.spent != nil {
				b.ReportMetric(float64(*in.spent)/items, "ns/"+in.item)
			} else {
				b.ReportMetric(float64(b.Elapsed())/items, "ns/"+in.item)
			}
		})
	}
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
