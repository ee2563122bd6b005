package encode

import "testing"

func TestLookingForWasteTakesLinearTime(t *testing.T) {
	const topics = 100_000
	var w Waste
	visits := 0
	for n := 1; n <= topics; n++ {
		if w.Due(50, n) {
			visits += n
		}
	}
	if visits == 0 || visits > 2*topics {
		t.Errorf("%d visits for %d topics", visits, topics)
	}
}

func TestNothingIsWasteBelowTheLimits(t *testing.T) {
	for _, c := range []struct{ room, first, least int }{{1, 256, 8}, {63, 256, 8}, {128, 128, 1024}, {16_383, 2, 2047}, {16_384, 1, 1024}} {
		var w Waste
		calls := 1
		for !w.Due(c.room, 1) {
			calls++
		}
		if calls != c.first {
			t.Errorf("room for %d at a time: due at call %d, want %d", c.room, calls, c.first)
		}
		if w.Wasted(c.least) || !w.Wasted(c.least-1) {
			t.Errorf("room for %d at a time: the waste doesn't begin below %d partitions", c.room, c.least)
		}
	}
}

// The estimate for an array that grows from one partition to two rounds down to 0.
func TestEachGrowthCountsAsRoom(t *testing.T) {
	var w Waste
	for range freeTakes {
		if w.Due(0, 1) && w.Wasted(2) {
			return
		}
	}
	t.Error("a topic that keeps only its last partition is never found wasteful")
}
