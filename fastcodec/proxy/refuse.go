// Refusals of a request or of some of its names, in any API.

package proxy

import (
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	refusals "github.com/kafkawire/kafkawire/fastcodec/internal/refusal"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Refuse answers the request with an error code, and with the message where the response has a
// place for one. If no field can carry the code, the connection ends: see [layout.AppendRefusal].
//
// Clients ignore a Metadata response without brokers. So a request for some topics is forwarded
// without them, and the client gets the code for each. A Fetch in a session first makes the client
// begin a new one.
func (r *Request) Refuse(code fastcodec.ErrorCode, message string) {
	r.decide(passes, nil, nil)
	r.denied = nil
	if _, epoch, _ := r.fetchSession(); r.Key() == fastcodec.Fetch && epoch > 0 {
		r.withoutSession() // the next request names all partitions, which can then carry the code
		return
	}
	if r.Key() == fastcodec.Metadata && !r.session.proxy.alone {
		if r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { return code }); len(r.denied) > 0 {
			return
		}
	}
	r.refuseAll(code, message)
}

func (r *Request) refuseAll(code fastcodec.ErrorCode, message string) {
	if r.Key() == fastcodec.Fetch { // after an outer code, Java's consumer repeats the request at once
		if body, err := refusals.AppendElements(nil, r.Key(), r.Version(), r.body, code, message); err == nil {
			r.Answer((*fastcodec.Raw)(&body))
			return
		}
	}
	body, err := layout.AppendRefusal(nil, r.Key(), r.Version(), r.body, code, message)
	if err != nil {
		r.Close(fmt.Errorf("%w with %v %q: %w", ErrRefused, code, message, err))
		return
	}
	r.Answer((*fastcodec.Raw)(&body))
}

// RefuseNames calls f with each name of the request, and answers those for which it returns an
// error code with that code. The rest is forwarded, and the client gets one response for all. Where
// the response has no result for a refused name, the whole request is refused.
//
// A topic has its name in Text, also if the request has only its id. f isn't called for an id
// without a known name, which reaches no topic. The Name is valid until f returns.
//
// Names stay refused after Replace. Together with Answer, they refuse the whole request: answer
// the rest in a later Handler of a [Chain]. To hide the names from lists as well, use [Authorize].
func (r *Request) RefuseNames(f func(layout.Name) fastcodec.ErrorCode) {
	r.check()
	m, err := layout.For(r.Key(), false, r.Version())
	if err != nil {
		r.Close(err)
		return
	}
	for n, err := range m.Names(r.body) {
		if err != nil {
			r.Close(err)
			return
		}
		code, named := fastcodec.CodeUnknownTopicID, n
		if onlyID(n) {
			if r.session.ids.hide[n.ID] {
				continue // the broker answers that there is no such topic
			}
			named.Text, _ = r.session.topicText(n.ID)
		}
		if !onlyID(named) {
			code = f(named)
		}
		if code != 0 && len(r.denied) <= deniedMost {
			if r.denied == nil {
				r.denied = make(map[nameKey]fastcodec.ErrorCode)
			}
			r.denied[keyOf(n)], r.deniedCode = code, code
		}
	}
}

// deniedMost is the number of refused names above which the whole request is refused. Each takes
// many times the memory that it has in the request.
const deniedMost = 100_000

func onlyID(n layout.Name) bool { return n.Text == nil && !n.ID.IsZero() }

// nameKey is a layout.Name as the key of a map.
type nameKey struct {
	entity layout.Entity
	match  layout.Match
	typ    int8
	text   string
	id     fastcodec.UUID
}

func keyOf(n layout.Name) nameKey { return nameKey{n.Entity, n.Match, n.Type, string(n.Text), n.ID} }

// forwards reports whether the request goes on, as it is or replaced.
func (r *Request) forwards() bool { return r.verdict == passes || r.verdict == replaced }

// current returns the frame that would be forwarded, and makes r.body its body.
func (r *Request) current() []byte {
	frame := r.received
	if r.verdict == replaced {
		frame = r.frame
	} else if r.forwarded != nil {
		frame = r.forwarded
	}
	r.body = frame[fastcodec.SizePrefix+len(r.header.Bytes()):]
	return frame
}

// settle carries out the refusals of a link whose function has returned.
func (r *Request) settle() {
	if len(r.denied) > 0 {
		r.withoutDenied()
	}
	switch {
	case r.forwards():
		r.withoutRefused()
	case r.verdict == answered && len(r.refused) > 0:
		r.answerRefused()
	}
	switch {
	case len(r.parts) == 0:
	case r.forwards():
		r.note().parts = r.parts
	case r.verdict == answered:
		frame, err := withParts(nil, r.frame, &r.entry, r.parts)
		r.decide(answered, frame, err)
	}
	r.denied, r.parts = nil, nil
}

// withoutDenied replaces the request by one without the refused names, or answers it.
func (r *Request) withoutDenied() {
	if r.verdict == held || r.verdict == closes {
		return
	}
	if r.verdict == answered || len(r.denied) > deniedMost {
		r.refuseAll(r.deniedCode, "")
		return
	}
	r.current()
	var fields []partial.Refused
	m, _ := layout.For(r.Key(), false, r.Version()) // RefuseNames has found it
	for n, err := range m.Names(r.body) {
		switch code := r.denied[keyOf(n)]; {
		case err != nil:
			r.Close(err)
			return
		case code != 0 && len(fields) == deniedMost:
			r.refuseAll(code, "")
			return
		case code != 0:
			fields = append(fields, partial.Refused{Offset: n.Offset, Code: code, Outer: n.Entity != layout.EntityTopic})
		}
	}
	if len(fields) == 0 {
		return
	}
	split, ok := r.split(fields)
	if !ok {
		return
	}
	f := &r.session.requests
	frame, empty := split.AppendRest(appendHeader(f.room(len(r.current())), r.header.Bytes()))
	frame, err := sized(f.keep(frame), 0)
	r.decide(replaced, frame, err)
	switch key := r.Key(); {
	case !empty || key == fastcodec.ShareFetch || key == fastcodec.ShareAcknowledge: // their sessions count requests
	case r.silent:
		r.Close(r.last)
	case len(split.Parts) == 0:
	case key == fastcodec.Metadata: // for the brokers
		r.parts[len(r.parts)-1].Alone = true // in version 0, no topics means all
	default:
		last := len(r.parts) - 1
		r.Answer((*fastcodec.Raw)(&r.parts[last].Body))
		r.parts = r.parts[:last]
	}
}

// split notes the responses to some fields of r.body. If the rest can't be forwarded, it refuses
// the whole request and returns false.
func (r *Request) split(fields []partial.Refused) (_ partial.Split, ok bool) {
	split, err := partial.Refuse(r.Key(), r.Version(), r.body, fields)
	switch {
	case err != nil:
		r.Close(err)
		return split, false
	case split.Whole != 0:
		r.refuseAll(split.Whole, "")
		return split, false
	case r.silent:
		r.last = fmt.Errorf("%w: %v", ErrRefused, fields[0].Code)
	}
	r.parts = append(r.parts, split.Parts...)
	return split, true
}

// appendHeader begins a frame; sized completes it.
func appendHeader(dst, header []byte) []byte { return append(append(dst, 0, 0, 0, 0), header...) }

// withParts writes a response with the results for the refused parts of its request to room.
func withParts(room, frame []byte, e *entry, parts []partial.Part) ([]byte, error) {
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], e.key(), e.version())
	if err != nil {
		return nil, err
	}
	m, err := partial.For(e.key(), true, e.version())
	if err != nil {
		return nil, err
	}
	for _, part := range slices.Backward(parts[1:]) {
		if body, err = m.AppendMerged(nil, body, part); err != nil {
			return nil, err
		}
	}
	if frame, err = m.AppendMerged(appendHeader(room, header.Bytes()), body, parts[0]); err != nil {
		return nil, err
	}
	return sized(frame, 0)
}

// withParts is like the function withParts, for the parts that a link has noted. It returns nil if
// there are none.
func (f *flow) withParts(frame []byte, e *entry, link int) ([]byte, error) {
	if e.notes == nil || len((*e.notes)[link].parts) == 0 {
		return nil, nil
	}
	frame, err := withParts(f.room(len(frame)), frame, e, (*e.notes)[link].parts)
	return f.keep(frame), err
}
