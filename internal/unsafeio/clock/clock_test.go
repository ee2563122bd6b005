package clock

import (
	"testing"
	"time"
)

// The readings of one clock enclose those of the other, so a busy machine can't fail the test.
func TestNowKeepsPaceWithPackageTime(t *testing.T) {
	const pause, coarsest = 100 * time.Millisecond, 20 * time.Millisecond
	outer := time.Now()
	start := Now()
	time.Sleep(pause)
	got := Now() - start
	if most := time.Since(outer); got < pause/2 || got > 2*most+coarsest {
		t.Errorf("a pause of %v to %v lasted %v", pause, most, got)
	}
}
