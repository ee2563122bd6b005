// In debug builds, a user's function gets a copy of each frame, which ends when the function returns.
// The proxy reuses its own memory, so whatever a function kept of that would show a later frame.

package proxy

import "github.com/kafkawire/kafkawire/fastcodec/internal/life"

// lendingRequest returns a function that calls f with a loan open.
func lendingRequest(f func(*Request)) func(*Request) {
	return func(r *Request) {
		r.loan.Open(&r.received, &r.forwarded, &r.frame, &r.body)
		defer r.loan.Close()
		r.current() // lends it
		f(r)
	}
}

// lendingResponse is like lendingRequest.
func lendingResponse(f func(*Response)) func(*Response) {
	return func(r *Response) {
		r.loan.Open(&r.received, &r.forwarded, &r.frame, &r.body)
		defer r.loan.Close()
		r.loan.Lend(r.received)
		f(r)
	}
}

// discardReused ends what users' functions have got beside the frame, and what s would reuse for the
// next one: the names of topic ids, and a Request or Response that isn't held.
func (s *Session) discardReused() {
	life.Discard(&s.ids.buffer)
	life.Discard(&s.ids.stack)
	life.Discard(&s.ids.scratch)
	if !s.requests.resumes() {
		s.handled.request, s.handled.answer = nil, nil
	}
	if !s.responses.resumes() {
		s.handled.response = nil
	}
}
