// Shutdown in the Link's simulation.

package modeltest

import (
	"context"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// stopSoon calls Shutdown after the planned delay, once, if that is the ending.
func (r *linkRun) stopSoon() {
	if !r.ending.isStop() || r.stopping.Swap(true) {
		return
	}
	r.start(func() {
		time.Sleep(r.stopDelay)
		r.note(func() {})
		ctx, cancel := context.WithTimeout(context.Background(), r.stopLimit)
		defer cancel()
		r.stopErr = r.link.Shutdown(ctx)
		r.stopped, r.stopExpired = true, ctx.Err() != nil
	})
}

// checkStop judges a run that Shutdown has ended. The direct run has had no stop, so it has all frames.
func (r *linkRun) checkStop(direct *linkRun) {
	if !isPartOf(r.handled, direct.handled) || !isPartOf(r.responses, direct.responses) {
		r.fault("the handled requests or the responses differ:\n%v\n%v\ndirectly:\n%v\n%v", r.handled, r.responses, direct.handled, direct.responses)
	}
	// A client that stays may have more records with acks 0, which no Link can rule out.
	mayFail := r.stopExpired || r.ending == stopsWhileClientStays && slices.Contains(r.acks, 0)
	switch {
	case !r.stopped:
		r.fault("Shutdown hasn't returned")
	case r.stopErr == nil:
		r.checkNoLossOrRepeat()
	case !mayFail:
		r.fault("Shutdown fails: %v", r.stopErr)
	}
	if (r.stopErr == nil) != (r.err == nil) {
		r.fault("Shutdown returns %v, but Serve doesn't", r.stopErr)
	}
}

// checkNoLossOrRepeat checks each Produce request. A client repeats those that get no response, unless they have acks 0.
func (r *linkRun) checkNoLossOrRepeat() {
	for id, s := range r.steps {
		stored, answered := countOf(r.handled, id) > s.copies, countOf(r.responses, id) > 0
		switch {
		case s.key != fastcodec.Produce:
		case s.acks == 0 && id < r.sent && !stored:
			r.fault("Produce %d with acks 0 is lost", id)
		case s.acks != 0 && stored && !answered:
			r.fault("Produce %d with acks %d is stored, but not answered", id, s.acks)
		}
	}
}

// countOf returns the number of frames with a correlation id.
func countOf(frames []frameSum, id int) (n int) {
	for _, f := range frames {
		if int(f.id) == id {
			n++
		}
	}
	return n
}

// isPartOf reports whether all has the elements of some, in their order.
func isPartOf(some, all []frameSum) bool {
	for _, f := range all {
		if len(some) > 0 && some[0] == f {
			some = some[1:]
		}
	}
	return len(some) == 0
}
