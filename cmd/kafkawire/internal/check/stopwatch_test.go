package check

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
)

// fakeClock advances only when it is told to or read, and shows whole steps.
type fakeClock struct{ time, step time.Duration }

func (c *fakeClock) now() time.Duration {
	c.time += 20 * time.Nanosecond
	return c.time.Truncate(c.step)
}

func TestTimesAreTrueOrMissing(t *testing.T) {
	for _, test := range []struct {
		step, call time.Duration
		repeat     int
		measurable bool
	}{
		{1, 7, 1, true},
		{42, 7, 30, true}, // Apple silicon
		{100, 7, 1, true}, // the performance counter of Windows
		{100, 330, 30, true},
		{maxStep, 7, 30, true},
		{500 * time.Microsecond, 330, 30, false}, // time.Now on Windows
		{15625 * time.Microsecond, 330, 30, false},
		{15625 * time.Microsecond, time.Millisecond, 30, false},
		{500 * time.Microsecond, 330, 40000, true},
		{15625 * time.Microsecond, time.Millisecond, 400, true},
	} {
		c := &fakeClock{step: test.step}
		s := newStopwatch(c.now)
		start := c.time
		got := s.fastest(test.repeat, func() { c.time += test.call })
		want := float64(test.call)
		if math.IsNaN(got) == test.measurable || math.Abs(got-want) > want/10 {
			t.Errorf("%+v: got %v ns", test, got)
		}
		// The embedded captures need 7,212 times, and may take 3 s longer for the clock's sake.
		extra := c.time - start - rounds*time.Duration(test.repeat)*test.call
		if 7212*extra > 3*time.Second {
			t.Errorf("%+v: took %v more than the rounds that were asked for", test, extra)
		}
	}
}

func TestCoarseClockShowsDashesAndSaysWhy(t *testing.T) {
	c := &fakeClock{step: 500 * time.Microsecond}
	r := Replayer{Repeat: 30, rows: map[rowKey]*row{}, stopwatch: newStopwatch(c.now)}
	request := []byte("\x00\x00\x00\x0a\x00\x12\x00\x02\x00\x00\x00\x07\xff\xff")
	if err := r.frame(&capture.Frame{Frame: layout.Frame{Key: fastcodec.APIVersions, Version: 2, Data: request}}); err != nil {
		t.Fatal(err)
	}
	rows, total := r.Table()
	for _, cells := range append(rows, total) {
		if times := cells[4:7]; !slices.Equal(times, []string{"-", "-", "-"}) {
			t.Errorf("%s: times %q", cells[0], times)
		}
	}
	if got := r.Summary()[1]; !strings.HasSuffix(got, "steps of 500µs.") || strings.Contains(got, " ns") {
		t.Errorf("summary %q", got)
	}
}
