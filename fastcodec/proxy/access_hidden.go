// Hidden names. A client that may not see a topic by name must neither see nor reach it by
// its id.

package proxy

import (
	"cmp"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describetopicpartitions"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/topicid"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// filtersTopics reports whether the response to e may have hidden topics by id only, which the
// Rewriter can't tell.
func (s *Session) filtersTopics(e *entry) bool {
	return s.edits().topics.Response != nil && !repeatsNames(e.key()) && !s.assignments.keeps(e.key()) &&
		has(e.key(), true, e.version(), layout.EntityTopicID) && !has(e.key(), true, e.version(), layout.EntityTopic)
}

// filterTopics returns a response without the ids of hidden topics, or nil if it has none.
func (s *Session) filterTopics(e *entry, frame []byte) ([]byte, error) {
	if !s.filtersTopics(e) {
		return nil, nil
	}
	return s.withoutNames(&s.responses, frame, e.key(), e.version(), func(n layout.Name) fastcodec.ErrorCode {
		if !onlyID(n) {
			return 0
		}
		name, known := s.topicText(n.ID)
		if name != nil || !known && !s.hidesUnknown(e.key(), n.ID, n.ID) {
			return 0
		}
		return fastcodec.CodeUnknownTopicID
	})
}

// A hideFunc returns 0 for a name that the client may see, and otherwise the code to refuse it with.
type hideFunc func(layout.Name) fastcodec.ErrorCode

// withoutNames returns a response without its hidden names, or nil if it has none.
func (s *Session) withoutNames(f *flow, frame []byte, key fastcodec.APIKey, version int16, hides hideFunc) ([]byte, error) {
	if key == fastcodec.ShareFetch {
		return s.shares.withoutRecords(f, frame, version, hides)
	}
	out, err := partial.Hide(f.Room, frame, key, version, func(n layout.Name) bool { return hides(n) != 0 })
	if out != nil {
		f.Keep(out)
		err = cmp.Or(err, s.assignments.noteCut(key))
	}
	return out, err
}

// hide leaves out of the response the names for which hides returns a code. hides gets topics by name,
// and no patterns.
func (r *Response) hide(hides func(*Response, layout.Name) fastcodec.ErrorCode) {
	if r.err != nil || r.session.assignments.keeps(r.key) {
		return
	}
	s, paged := r.session, r.key == fastcodec.DescribeTopicPartitions
	out, err := s.withoutNames(r.flow, r.current(), r.key, r.version, func(n layout.Name) (code fastcodec.ErrorCode) {
		if onlyID(n) {
			var known bool
			n.Text, known = s.topicText(n.ID)
			if !known && s.hidesUnknown(r.key, n.ID, topicid.Substitute(s.proxy.secret, n.ID)) {
				return fastcodec.CodeUnknownTopicID
			}
			if n.Text == nil {
				return 0
			}
		}
		if n.Match != layout.MatchPattern {
			code = hides(r, n)
		}
		if paged && partial.IsSealed(n.Text) {
			return fastcodec.CodeTopicAuthorizationFailed
		}
		return code
	})
	r.err = err
	if out != nil {
		r.frame = out
	}
	if err == nil && (paged && out != nil || r.key == fastcodec.DescribeGroups) {
		r.filter(hides)
	}
	if err == nil && r.err != nil && r.key == fastcodec.DescribeGroups {
		if out, r.err = s.withoutUnreadableMembers(r.version, r.current(), r.err); r.err == nil {
			r.frame = out
			r.filter(hides)
		}
	}
}

// filter is the part of hide that needs a Rewriter: for cursors, and for the bytes of group members.
func (r *Response) filter(hides func(*Response, layout.Name) fastcodec.ErrorCode) {
	s, frame := r.session, r.current()
	s.topicFilter.response, s.topicFilter.hides = r, hides
	out, changed, err := s.filterRewriter().Response(r.flow.Room(len(frame)), frame, &rewrite.Context{Key: r.key, Version: r.version})
	s.topicFilter.response, s.topicFilter.hides = nil, nil
	out, r.err = r.flow.Keep(out), err
	if changed {
		r.frame = out
	}
}

// topicFilter hides topics where it takes a Rewriter: in cursors, and in the bytes that members of a
// classic group exchange.
type topicFilter struct {
	rewriter *rewrite.Rewriter
	response *Response // of the current call, like hides
	hides    func(*Response, layout.Name) fastcodec.ErrorCode
}

func (s *Session) filterRewriter() *rewrite.Rewriter {
	f := &s.topicFilter
	if f.rewriter == nil {
		f.rewriter = s.proxy.onlyRecords.With(rewrite.Edits{Topics: rewrite.Names{Response: func(name, _ []byte) ([]byte, rewrite.Action) {
			// A sealed cursor is sealed again, since openCursor opens each once. That call sets no function.
			if partial.IsSealed(name) || f.hides != nil && f.hides(f.response, layout.Name{Entity: layout.EntityTopic, Text: name}) != 0 {
				return nil, rewrite.Hide
			}
			return nil, rewrite.Keep
		}}})
	}
	return f.rewriter
}

// openCursor restores a cursor that hide has sealed, and removes one that names a refused topic.
func (r *Request) openCursor() {
	if r.Key() == fastcodec.DescribeTopicPartitions && r.forwards() {
		r.rewrite(r.session.filterRewriter(), new(rewrite.Context))
		r.dropCursor()
	}
}

// dropCursor removes a cursor that names a refused topic, so that the list begins again.
func (r *Request) dropCursor() {
	if r.Key() != fastcodec.DescribeTopicPartitions || !r.forwards() || !r.refused.HasNames() {
		return
	}
	var view describetopicpartitions.Request
	if r.Parse(&view) == nil {
		data := describetopicpartitions.NewRequestData()
		view.CopyTo(&data)
		if data.Cursor != nil && r.refused.Has(layout.Name{Entity: layout.EntityTopic, Text: data.Cursor.Topic}) {
			data.Cursor = nil
			r.Replace(&data)
		}
	}
}
