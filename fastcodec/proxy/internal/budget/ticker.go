package budget

import "time"

var programBegan = time.Now()

// Now returns the time since the program began.
func Now() time.Duration { return time.Since(programBegan) }

// A ticker is the timer of a queue or pool, whose mutex guards it.
type ticker struct {
	timer   *time.Timer
	running bool // the owner's tick clears it
}

// start calls the owner's tick after d, unless a call is due.
func (t *ticker) start(d time.Duration, owner interface{ tick() }) {
	if t.timer == nil {
		t.timer = time.AfterFunc(d, owner.tick)
	} else if !t.running {
		t.timer.Reset(d)
	}
	t.running = true
}

// Signal wakes the goroutine that sleeps on a channel, now or next.
func Signal(woken chan<- struct{}) {
	select {
	case woken <- struct{}{}:
	default:
	}
}
