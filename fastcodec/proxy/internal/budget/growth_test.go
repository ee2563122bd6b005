package budget

import (
	"testing"
	"testing/synctest"
	"time"
)

var filler [1 << 20]byte

// editSmallFrame makes copies of the given sizes, and returns what was reserved before the first.
func editSmallFrame(c *Claim, sizes ...int) (reserved int) {
	c.Output()
	c.Begin(1, 2000)
	for i, size := range sizes {
		room := c.Room(2000)
		if i == 0 {
			reserved = c.size
		}
		c.Keep(append(room, filler[:size]...))
	}
	c.Settle(nil, nil)
	return reserved
}

func TestBusyProxyForgetsTheLargeEditOfAnotherConnection(t *testing.T) {
	var m Memory
	m.Init(64<<20, time.Minute)
	slow, _ := joined(t, &m)
	gone, _ := joined(t, &m)
	steady, _ := joined(t, &m)
	slow.grow(20<<20, false)
	editSmallFrame(gone, len(filler))
	for i := range 110 {
		if got := editSmallFrame(steady, 2000); (got > 0) != (i < 100) {
			t.Fatalf("frame %d reserves %d bytes", i, got)
		}
	}
}

func TestSeveralCopiesPerFrameKeepTheirRoomForAsManyFrames(t *testing.T) {
	var m Memory
	m.Init(64<<20, time.Minute)
	c, _ := joined(t, &m)
	editSmallFrame(c, len(filler))
	for i := range 110 {
		if got := editSmallFrame(c, 0, 2000, 2000); (got > 0) != (i < 100) {
			t.Fatalf("frame %d reserves %d bytes", i, got)
		}
	}
}

// Empty fetches must count as waste, or a consumer without records never stops reserving room for its one large edit.
func TestQuietConsumerDoesNotWaitBecauseOfAnOldEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		m.Init(8<<20, time.Minute)
		_, quiet := joined(t, &m)
		_, busy := joined(t, &m)
		editSmallFrame(quiet, len(filler))
		for range 300 {
			editSmallFrame(quiet, 0) // a response without records needs no copy
		}
		busy.grow(7<<20, false)
		time.AfterFunc(time.Second, func() { busy.keepOnly(nil, nil) })
		began := time.Now()
		editSmallFrame(quiet, 2028)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("a small frame waited %v", waited)
		}
	})
}
