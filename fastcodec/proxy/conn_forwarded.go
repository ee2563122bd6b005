// Requests with acks 0 have no response, so the observer learns of them once they are written to the broker.

package proxy

import (
	"cmp"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
)

// unobservedMost is how many such requests share a write if there is an observer. It bounds clientAcks.unobserved.
const unobservedMost = longQueue

// observeLater keeps a request with acks 0 for observeForwarded. If the connection ends first,
// noteUnanswered reports it with the error.
func (s *Session) observeLater(e *entry) {
	if s.proxy.observe != nil {
		kept := s.acks.unobserved.push(e.head, e.rule)
		*kept = *e
		kept.notes = nil // the queue would keep them alive
	}
}

// observesFirst reports whether the kept requests must be written and observed before the next one in the input is taken.
// Otherwise the response to that one could be observed before them.
func (s *Session) observesFirst(in []byte) bool {
	if s.acks.unobserved.len() == 0 || len(in) <= fastcodec.SizePrefix {
		return false
	}
	acks, ok := fastcodec.PeekProduceAcks(in[fastcodec.SizePrefix:])
	return !ok || acks != 0 || s.acks.unobserved.len() == unobservedMost
}

// hasForwarded reports whether observeForwarded is to be called after a write of requests.
// The newest request doesn't count while a frame is incomplete. Only the goroutine of requests may call it.
func (s *Session) hasForwarded() bool {
	n := s.acks.unobserved.len()
	return n > 1 || n == 1 && s.requests.between()
}

// observeForwarded tells the observer of requests with acks 0 that have been written. It may leave some for the next call.
func (s *Session) observeForwarded([]byte) (result step) {
	defer new(batch).contain(&result)
	for {
		s.noteResponse(s.acks.unobserved.pop(), 0)
		if !s.hasForwarded() || s.overdue.Load() {
			return step{}
		}
	}
}

// reportForwarded follows a write of requests. It returns the error of an observer that has panicked.
func (c *conn) reportForwarded() (err error) {
	for c.session.hasForwarded() {
		st, waiting, _ := c.call(c.session.observeForwarded, nil)
		c.watchdog.moved.Store(true)
		if waiting {
			budget.Signal(c.woken)
		}
		err = cmp.Or(err, st.err)
	}
	return err
}
