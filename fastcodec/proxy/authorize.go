// Access to names: refused in requests, and hidden from responses.

package proxy

import (
	"errors"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describetopicpartitions"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// Authorize returns a Handler that decides on topics, groups, transactional ids and other resources
// in all APIs. check returns 0 to allow a name, or the code to refuse it with, as for
// [Request.RefuseNames]. It is also asked about the names in responses, and those that it refuses
// are left out. Requests without names pass.
//
// A request that only lists, such as Metadata for all topics, is forwarded without asking. Other
// Names that aren't [layout.MatchExact] come without Text, so that a pattern can't be taken for a
// name. Whoever allows one of those allows all names.
//
// All connections call check at once. Frames in which it allows all names cost no allocation.
func Authorize(check func(s *Session, key fastcodec.APIKey, name layout.Name) fastcodec.ErrorCode) *Handler {
	a := &authorizer{check: check}
	h := &Handler{link: link{hides: true}}
	for key := range fastcodec.APIKeys() {
		if hasNames(key, false) {
			h.HandleRequest(key, a.request)
		}
		if hasNames(key, true) && !repeatsNames(key) {
			h.HandleResponse(key, a.response)
		}
	}
	return Chain(h) // functions that are added to it replace none of these
}

// hasNames reports whether any version of a message has names.
func hasNames(key fastcodec.APIKey, response bool) bool {
	entities := []layout.Entity{layout.EntityTopic, layout.EntityTopicID, layout.EntityGroup, layout.EntityTransaction, layout.EntityResource}
	for version, highest, _ := key.Versions(); version <= highest; version++ {
		if m, err := layout.For(key, response, version); err != nil || slices.ContainsFunc(entities, m.Has) {
			return true
		}
	}
	return key == fastcodec.Envelope
}

// repeatsNames reports whether responses need no filter, since they have only names that were
// checked in requests. The first two are worth not holding; the third doesn't tell their kind.
func repeatsNames(key fastcodec.APIKey) bool {
	return key == fastcodec.Produce || key == fastcodec.Fetch || key == fastcodec.FindCoordinator
}

type authorizer struct {
	check   func(*Session, fastcodec.APIKey, layout.Name) fastcodec.ErrorCode
	cursors partial.Cursors
}

func (a *authorizer) code(s *Session, key fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
	if n.Match != layout.MatchExact {
		n.Text = nil
	}
	return a.check(s, key, n)
}

func (a *authorizer) request(r *Request) {
	key, sealed := r.Key(), false
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
		if n.Match != layout.MatchExact && partial.OnlyLists(key) {
			return 0
		}
		sealed = sealed || partial.IsSealed(n.Text)
		return a.code(r.session, key, n)
	})
	if key == fastcodec.DescribeTopicPartitions && (sealed || len(r.denied) > 0) {
		a.openCursor(r)
	}
}

func (a *authorizer) response(r *Response) {
	s := r.session
	hides := func(n layout.Name) bool {
		if onlyID(n) {
			var known bool
			if n.Text, known = s.topicText(n.ID); n.Text == nil {
				return !known && s.hidesUnknown(r.key, n.ID, s.proxy.substitute(n.ID))
			}
		}
		if n.Match != layout.MatchPattern && a.code(s, r.key, n) != 0 {
			s.noteHidden(r.key)
			return true
		}
		// A cursor that the edits have sealed is sealed again, so that all cursors are ours.
		return r.key == fastcodec.DescribeTopicPartitions && partial.IsSealed(n.Text)
	}
	r.frame, r.err = r.flow.withoutNames(r.received, r.key, r.version, hides)
	if r.err == errNoElement && r.key == fastcodec.DescribeTopicPartitions {
		a.sealCursor(r, hides)
	}
	if r.err == nil && r.key == fastcodec.DescribeGroups {
		a.filterMembers(r)
	}
}

// memberFilter hides topics in the subscriptions and assignments of a classic group's members.
// Those are bytes to [layout.Message.Names], but a Rewriter reads them.
type memberFilter struct {
	rewriter   *rewrite.Rewriter
	authorizer *authorizer // of the current call
}

// filterMembers removes the refused topics from the members in a DescribeGroups response.
func (a *authorizer) filterMembers(r *Response) {
	s, frame := r.session, r.current()
	f := &s.ids.members
	if f.authorizer = a; f.rewriter == nil {
		f.rewriter = s.proxy.onlyRecords.With(rewrite.Edits{Topics: rewrite.Names{Response: func(name, _ []byte) ([]byte, rewrite.Action) {
			if f.authorizer.check(s, fastcodec.DescribeGroups, layout.Name{Entity: layout.EntityTopic, Text: name}) != 0 {
				return nil, rewrite.Hide
			}
			return nil, rewrite.Keep
		}}})
	}
	out, changed, err := f.rewriter.Response(r.flow.room(len(frame)), frame, &rewrite.Context{Key: r.key, Version: r.version})
	if out, r.err = r.flow.keep(out), err; changed {
		r.frame = out
	}
}

// openCursor restores a sealed cursor, and removes one that names a refused topic.
func (a *authorizer) openCursor(r *Request) {
	var view describetopicpartitions.Request
	if r.Parse(&view) != nil {
		return
	}
	data := describetopicpartitions.NewRequestData()
	switch view.CopyTo(&data); {
	case data.Cursor == nil:
		return
	case partial.IsSealed(data.Cursor.Topic):
		data.Cursor.Topic = a.cursors.Open(nil, data.Cursor.Topic)
	case r.denied[nameKey{entity: layout.EntityTopic, text: string(data.Cursor.Topic)}] != 0:
		data.Cursor = nil
	}
	r.Replace(&data)
}

// sealCursor filters a response whose cursor has a hidden name.
func (a *authorizer) sealCursor(r *Response, hides func(layout.Name) bool) {
	var view describetopicpartitions.Response
	if r.Parse(&view) != nil {
		return
	}
	data := describetopicpartitions.NewResponseData()
	view.CopyTo(&data)
	data.Topics = slices.DeleteFunc(data.Topics, func(t describetopicpartitions.ResponseTopicData) bool {
		return hides(layout.Name{Entity: layout.EntityTopic, Text: t.Topic, ID: t.TopicID})
	})
	data.NextCursor.Topic = a.cursors.Seal(nil, data.NextCursor.Topic)
	r.Replace(&data)
}

var errNoElement = errors.New("a name to hide is outside of all arrays")

// withoutNames returns a response without the innermost array elements around hidden names, or
// nil if it has none.
func (f *flow) withoutNames(frame []byte, key fastcodec.APIKey, version int16, hides func(layout.Name) bool) ([]byte, error) {
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], key, version)
	if err != nil {
		return nil, err
	}
	m, err := partial.For(key, true, version)
	if err != nil {
		return nil, err
	}
	var offsets []int
	for n, err := range m.Names(body) {
		if err != nil {
			return nil, err
		}
		if hides(n) {
			offsets = append(offsets, n.Offset)
		}
	}
	if len(offsets) == 0 {
		return nil, nil
	}
	slices.Sort(offsets)
	elements, outside, err := m.Locate(body, offsets)
	if err != nil {
		return nil, err
	}
	if outside >= 0 {
		return nil, errNoElement
	}
	frame, _ = m.AppendWithout(appendHeader(f.room(len(frame)), header.Bytes()), body, elements)
	return sized(f.keep(frame), 0)
}
