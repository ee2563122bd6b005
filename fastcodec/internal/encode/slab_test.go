package encode

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestArraysOfASlabGrowApart(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var slab Slab[int]
	var got, want [][]int
	for value := range 1000 {
		if len(got) == 0 || r.IntN(8) == 0 {
			got, want = append(got, Take(&slab, r.IntN(4))[:0]), append(want, nil)
		}
		i := max(len(got)-1-r.IntN(2), 0)
		if len(got[i]) == cap(got[i]) {
			got[i] = Grow(&slab, got[i])
		}
		got[i], want[i] = append(got[i], value), append(want[i], value)
	}
	if !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReserveTakesWhatIsLeftOfASlab(t *testing.T) {
	slab := Slab[int]{Used: make([]int, 0, 7)}
	for _, want := range []int{5, 2, 0} {
		if got := Reserve(&slab, 5); len(got) != 0 || cap(got) != want {
			t.Errorf("length %d and capacity %d, want 0 and %d", len(got), cap(got), want)
		}
	}
}

func TestLastArrayOfASlabGrowsInPlace(t *testing.T) {
	slab := Slab[int]{Used: make([]int, 0, 9)}
	Take(&slab, 1)
	s := Take(&slab, 1)
	for _, want := range []int{4, 8} {
		s = Grow(&slab, s[:cap(s)])
		if cap(s) != want || &s[0] != &slab.Used[1] || len(slab.Used) != 1+want {
			t.Fatalf("capacity %d, and %d elements used; want %d in place", cap(s), len(slab.Used), want)
		}
	}
}

func TestCopiedNumbersHaveNoSpareCapacity(t *testing.T) {
	for _, room := range []int{0, 64} {
		slab := Slab[int32]{Used: make([]int32, 0, room)}
		for n := range 6 {
			if got := Int32s(&slab, fastcodec.Int32s{Wire: make([]byte, 4*n)}); len(got) != n || cap(got) != n {
				t.Errorf("%d numbers in a slab of %d: length %d, capacity %d", n, room, len(got), cap(got))
			}
		}
	}
}
