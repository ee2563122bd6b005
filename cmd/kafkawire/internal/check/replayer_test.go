package check

import "testing"

var allocated []byte

func TestAllocationsPerCallAreNotRoundedDown(t *testing.T) {
	if got := allocationsPerCall(100, func() { allocated = make([]byte, 64) }); got != 0.01 {
		t.Errorf("one allocation in 100 calls: got %v", got)
	}
	allocated = nil
	once := func() {
		if allocated == nil {
			allocated = make([]byte, 64)
		}
	}
	if got := allocationsPerCall(100, once); got != 0 {
		t.Errorf("an allocation that doesn't recur: got %v", got)
	}
}

func TestTableShowsRareAllocations(t *testing.T) {
	const allocsColumn = 7
	for sum, want := range map[float64]string{0: "0", 0.1: "0.01", 250: "0.25", 2000: "2"} {
		r := row{timed: 1000, allocs: sum}
		if got := r.cells("Fetch", "12")[allocsColumn]; got != want {
			t.Errorf("%v allocations in 1000 frames: got %s, want %s", sum, got, want)
		}
	}
}

// An emulator or the race detector makes the times a hundred times as long.
func TestSummaryFits80ColumnsOnASlowMachine(t *testing.T) {
	r := Replayer{rows: map[rowKey]*row{{}: {frames: 1, timed: 1, decode: 100_000, fill: 300_000, encode: 200_000}}}
	const want = "Per frame: 0 allocations; decode 100000 ns, fill 300000 ns, encode 200000 ns."
	if got := r.Summary()[1]; got != want || len(got) > 80 {
		t.Errorf("got %q, of %d characters; want %q", got, len(got), want)
	}
}
