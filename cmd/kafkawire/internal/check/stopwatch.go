package check

import (
	"math"
	"time"
)

const (
	rounds = 3

	// minSteps is the shortest round, in steps of the clock. Rounding and reading the clock
	// add at most a step each, so the error is at most a tenth.
	minSteps = 20

	// maxStep is the step of the coarsest clock for which rounds are made longer. With it, the
	// embedded captures take up to 3 s.
	maxStep = 2500 * time.Nanosecond
)

// stopwatch times calls that may be shorter than a step of its clock.
type stopwatch struct {
	now  func() time.Duration
	step time.Duration // the smallest difference between two readings
}

func newStopwatch(now func() time.Duration) *stopwatch {
	const wantedSteps, maxReadings = 5, 1 << 24
	s := &stopwatch{now: now, step: time.Hour} // for a clock that stands still
	last := now()
	for steps, i := 0, 0; steps < wantedSteps && i < maxReadings; i++ {
		if next := now(); next != last {
			s.step = min(s.step, next-last)
			last = next
			steps++
		}
	}
	return s
}

// fastest returns the time of one call of do in ns, in the fastest of some rounds of at least
// repeat calls. It returns NaN if the clock is too coarse.
func (s *stopwatch) fastest(repeat int, do func()) float64 {
	for ; ; repeat *= 2 {
		if least, ok := s.shortestRound(repeat, do); ok {
			return float64(least) / float64(repeat)
		}
		if s.step > maxStep {
			return math.NaN()
		}
	}
}

// shortestRound returns the time of repeat calls. ok is false if it is too short for the clock.
func (s *stopwatch) shortestRound(repeat int, do func()) (least time.Duration, ok bool) {
	least = math.MaxInt64
	for range rounds {
		start := s.now()
		for range repeat {
			do()
		}
		least = min(least, s.now()-start)
		if least < minSteps*s.step {
			return 0, false
		}
	}
	return least, true
}
