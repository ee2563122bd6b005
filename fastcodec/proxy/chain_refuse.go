// Refusals of a request or of its parts. Package partial splits the request and merges the responses.
//
// The acknowledgements of a refused partition of ShareFetch fail with the same code. A refused topic of
// DescribeLogDirs is left out, as if it didn't exist.

package proxy

import (
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/parse"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Refuse answers the request with an error code, and with the message where the response has a
// place for one. If no field can carry the code, the connection ends: see [layout.AppendRefusal].
// Code 0 is logged as a mistake, and sent as UNKNOWN_SERVER_ERROR.
//
// A refusal that is much larger than its request loses its messages, or ends the connection.
//
// Clients ignore a Metadata response without brokers. So a request for some topics is forwarded
// without them, and the client gets the code for each. A Server without brokers passes it to a later
// Handler that has a function for Metadata, not AnyAPI. In the last such function, don't refuse: answer with
// the brokers, and with the code in each topic. A Fetch in a session first makes the client begin a new one.
//
// Clients bootstrap again only for REBOOTSTRAP_REQUIRED in the outer ErrorCode of a Metadata
// response, not in that of a topic. Send that code with [Request.Answer].
func (r *Request) Refuse(code fastcodec.ErrorCode, message string) {
	r.check()
	if r.final {
		return
	}
	r.restore()
	r.refused.ClearNames()
	r.acted, r.final, r.refusal = true, true, 0
	code = r.failure(code)
	if _, epoch, _ := parse.FetchSession(r.body(), r.Version()); r.Key() == fastcodec.Fetch && epoch > 0 {
		r.withoutSession() // the next request names all partitions, which can then carry the code
		return
	}
	p := r.session.proxy
	later := p.handler[min(r.link+1, len(p.handler)):]
	listsBrokers := func(l link) bool { return l.requests[fastcodec.Metadata] != nil && !l.builtIn }
	if r.Key() == fastcodec.Metadata && (!p.alone || r.emptied || slices.ContainsFunc(later, listsBrokers)) {
		r.parts = nil // the request is whole again
		r.rewind()
		if p.alone {
			r.refusal = code
		}
		r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { return code })
		if r.refused.HasNames() || r.emptied {
			return
		}
	}
	r.refuseAll(code, message)
}

func (r *Request) refuseAll(code fastcodec.ErrorCode, message string) {
	body, err := r.message().Refusal(r.body(), code, message, r.reduced)
	if err == partial.ErrTooLarge && message != "" {
		body, err = r.message().Refusal(r.body(), code, "", r.reduced)
		r.warnOfLostMessages(err)
	}
	if err != nil {
		r.Close(fmt.Errorf("%w with %v %q: %w", ErrRefused, code, message, err))
		return
	}
	r.answerWith((*fastcodec.Raw)(&body))
}

// RefuseNames calls f with each name of the request, and answers those for which it returns an
// error code with that code. The rest is forwarded, and the client gets one response for all. Where
// the response has no result for a refused name, the whole request is refused. But a topic that a
// consumer's heartbeat only reports as assigned is left out, so that the member keeps its other topics.
//
// A topic has its name in Text, also if the request has only its id. f isn't called for an id
// without a known name, which reaches no topic. The Name is valid until f returns.
//
// Names stay refused after Answer or Replace. To hide the names from lists as well, use [Authorize].
// As with Authorize, clients can't change the cluster if a function for [AnyAPI] calls RefuseNames.
func (r *Request) RefuseNames(f func(layout.Name) fastcodec.ErrorCode) {
	r.check()
	r.sawNames = true
	if links := r.session.proxy.handler; r.link < len(links) && links[r.link].requests[r.Key()] == nil {
		r.checksNames = true // by a function for AnyAPI, which is a policy on names; see refuseIndirect
	}
	m, _ := layout.For(r.Key(), false, r.Version()) // only known versions are served
	for n, err := range m.Names(r.body()) {
		if err != nil {
			r.Close(err)
			return
		}
		if r.emptied && n.Match == layout.MatchAll {
			continue // no topics, in Metadata v0: the client gets none of the list
		}
		r.refuseName(n, f)
	}
}

func (r *Request) refuseName(n layout.Name, f func(layout.Name) fastcodec.ErrorCode) {
	named := n
	if onlyID(n) {
		text := r.session.reachableTopic(n.ID)
		if text == nil {
			r.refuseUnnamed(n)
			return
		}
		named.Text = r.session.ids.pushName(text)
		defer r.session.ids.popName(named.Text)
	}
	if code := f(named); code != 0 {
		r.acted = true
		r.refused.AddName(n, partial.Cause{Code: code, Message: r.reason})
	}
}

func onlyID(n layout.Name) bool { return n.Text == nil && !n.ID.IsZero() }

// RefusePartition answers a partition of a Produce or Fetch request with an error code.
// The others are forwarded, and the client gets one response for all of them. If a
// Produce request has acks 0, which has no response, the connection ends after the others
// were forwarded, as with Kafka. A single bad record refuses all of its partition. topic is the
// name that the client knows, as Parse or TopicName gives it; any other empty name for a topic id ends the connection.
// Code 0 is treated as by Refuse.
//
// To make a producer wait, use Hold, since retries can reorder its batches.
func (r *Request) RefusePartition(topic string, partition int32, code fastcodec.ErrorCode) {
	r.check()
	if r.Key() != fastcodec.Produce && r.Key() != fastcodec.Fetch {
		panic(fmt.Sprintf("proxy: RefusePartition of a %v request", r.Key()))
	}
	if topic == "" && !r.unnamed {
		r.parsed.Missed(r.noteUnnamed)
	}
	if topic == "" && !r.unnamed && has(r.Key(), false, r.Version(), layout.EntityTopicID) {
		r.Close(errNoTopic) // the function has parsed the message by itself, and would refuse nothing
		return
	}
	r.acted = true
	r.refused.AcksZero = r.acksZero
	r.refused.AddPartition(topic, partition, partial.Cause{Code: r.failure(code), Message: r.reason})
}

// Reason sets the message for the names and partitions that this call of the Handler's function
// refuses from now on. The function that RefuseNames calls may set one per name. The client gets it
// where the response has a place for one. For a refused record, see records.Edit.Fail.
func (r *Request) Reason(message string) {
	r.check()
	r.reason = message
}

// failure returns the code of a refusal, which is never 0.
func (r *Request) failure(code fastcodec.ErrorCode) fastcodec.ErrorCode {
	if code != 0 {
		return code
	}
	r.session.warnOfNoCode(r.Key())
	return fastcodec.CodeUnknownServerError
}

func (s *Session) warnOfNoCode(key fastcodec.APIKey) {
	s.warn("refusal without an error code", fmt.Errorf("%v: the client gets UNKNOWN_SERVER_ERROR, which stands in for code 0", key))
}

func (r *Request) message() *partial.Message {
	m, _ := partial.For(r.Key(), false, r.Version()) // only known versions are served
	return m
}

// settle carries out the refusals of a link whose function has returned.
func (r *Request) settle() {
	r.refusal = 0 // it is final now
	names, partitions := r.refused.HasNames(), r.refused.HasPartitions()
	if r.Key() == fastcodec.Fetch && r.forwards() && (names || partitions || len(r.parts) > 0 || r.session.proxy.policy.requests.has(fastcodec.Fetch)) {
		r.withoutSession()
		if !r.forwards() {
			return
		}
	}
	r.dropOwned()
	if names && r.hasResponse() {
		r.without(r.refused.Names(r.message(), r.body()))
	}
	late := len(r.parts)
	if partitions && r.hasResponse() {
		r.without(r.refused.Partitions(r.message(), r.body(), r.session.topicName))
	}
	if len(r.parts) > 0 || r.last != nil {
		r.placeParts(late)
	}
}

// hasResponse reports whether the request is forwarded or answered.
func (r *Request) hasResponse() bool { return r.forwards() || r.verdict == answered }

// placeParts merges the responses to refused parts into an answer, or keeps them for the broker's response.
// The first late ones are those to names.
func (r *Request) placeParts(late int) {
	if r.forwards() {
		r.answerIfEmpty()
	}
	if r.forwards() && len(r.parts) > 0 {
		r.note().late, r.note().early = r.parts[:late], r.parts[late:]
	}
	for i := len(r.parts) - 1; i >= 0 && r.verdict == answered; i-- {
		room := blockFor(len(r.frame.B) + len(r.parts[i].Body))
		merged, err := r.parts[i].Merge(room.B, r.frame.B)
		r.decide(answered, replacePooled(r.frame, merged), err)
		pool.Put(room)
	}
}

// without refuses some fields of r.body(), and replaces the request by the rest. err is that of
// finding them.
func (r *Request) without(fields []partial.Refused, err error) {
	if err != nil {
		r.Close(err)
	}
	if len(fields) == 0 {
		return
	}
	if split := r.split(fields); r.forwards() {
		f, frame := &r.session.requests, r.latest
		frame, err := split.Rest(f.Room(len(frame)), frame)
		r.replace(f.Keep(frame), err)
	}
}

// withoutRefusedNames carries out the refusals of names at once, for a step of the edits that others follow.
func (r *Request) withoutRefusedNames() {
	if r.refused.HasNames() && r.forwards() {
		r.without(r.refused.Names(r.message(), r.body()))
		r.refused.ClearNames()
	}
}

// split notes the response to some fields of r.body(), or refuses the whole request.
func (r *Request) split(fields []partial.Refused) partial.Split {
	split, err := r.message().Refuse(r.body(), fields)
	if err == partial.ErrTooLarge && dropMessages(fields) {
		split, err = r.message().Refuse(r.body(), fields)
		r.warnOfLostMessages(err)
	}
	switch {
	case err != nil:
		r.Close(err)
	case split.Whole.Code != 0:
		r.refuseAll(split.Whole.Code, split.Whole.Message)
	case r.acksZero:
		r.last = fmt.Errorf("%w with %v %q", ErrRefused, fields[0].Code, fields[0].Message)
	case split.Part.Body != nil:
		r.parts, r.reduced = append(r.parts, split.Part), true
		r.expectRetries(split.Part.Body)
	}
	return split
}

// dropMessages clears the messages of refused fields, and reports whether there was one.
func dropMessages(fields []partial.Refused) (found bool) {
	for i := range fields {
		found = found || fields[i].Message != ""
		fields[i].Message = ""
	}
	return found
}

// warnOfLostMessages follows the second try at a refusal. If that has failed too, its error ends the
// connection, and is logged then.
func (r *Request) warnOfLostMessages(second error) {
	if second == nil {
		r.session.warn("refusal loses its messages", fmt.Errorf("%v: %w", r.Key(), partial.ErrTooLarge))
	}
}

// answerIfEmpty keeps a request from the broker and from later links if all its parts are refused.
func (r *Request) answerIfEmpty() {
	last := len(r.parts) - 1
	switch {
	case !r.message().IsEmpty(r.body()):
	case r.acksZero:
		r.Close(r.last)
	case r.Key() == fastcodec.Metadata: // the client needs the brokers
		r.parts[last].Alone, r.emptied = true, true // in version 0, no topics means all
	default:
		r.Answer((*fastcodec.Raw)(&r.parts[last].Body))
		r.parts = r.parts[:last]
	}
}

// merge returns a response with the results of refused parts, or nil if there are none.
func (f *flow) merge(frame []byte, parts []partial.Part) (out []byte, err error) {
	for _, part := range slices.Backward(parts) {
		out, err = part.Merge(f.Room(len(frame)), frame)
		frame = f.Keep(out)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
