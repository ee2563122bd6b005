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
