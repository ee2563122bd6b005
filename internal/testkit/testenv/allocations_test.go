package testenv

import "testing"

var sink []byte

func TestAllocationsAreNotRoundedDown(t *testing.T) {
	for name, c := range map[string]struct {
		allocates func(call int) bool
		want      int
	}{
		"never":            {func(int) bool { return false }, 0},
		"while warming up": {func(call int) bool { return call < 5 || call == 150 || call == 250 }, 0},
		"once in 100":      {func(call int) bool { return call%100 == 0 }, 1},
		"in some counts":   {func(call int) bool { return call%150 == 1 }, 1},
		"always":           {func(int) bool { return true }, 100},
	} {
		call := 0
		got := Allocations(100, func() {
			if c.allocates(call) {
				sink = make([]byte, 64)
			}
			call++
		})
		if got != c.want {
			t.Errorf("%s: %d allocations, want %d", name, got, c.want)
		}
	}
}
