// Dead letters that would get a topic's records past its record function.

package proxy

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/deadletter"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// deadLetters adds a guard to a session's function for fetched records. A Rewriter has its own,
// but it knows no names of ids, and a Handler's Rewriter doesn't know the session's edits of names.
type deadLetters struct {
	session *Session
	choose  rewrite.RecordsFunc
	guard   *deadletter.Guard // nil until needed
	name    []byte            // a buffer
}

// guardingDeadLetters returns a function like choose, which may be nil. It guards the dead-letter topics
// for which choose has no function.
func (s *Session) guardingDeadLetters(choose rewrite.RecordsFunc) rewrite.RecordsFunc {
	if choose == nil {
		return nil
	}
	return (&deadLetters{session: s, choose: choose}).function
}

func (d *deadLetters) function(t rewrite.Topic) func(records.Record, *records.Edit) {
	if f := d.choose(t); f != nil || !d.isTopic(t.Name) {
		return f
	}
	if d.guard == nil {
		d.guard = deadletter.NewGuard(d.isEdited)
	}
	return d.guard.Begin()
}

// isTopic reports whether the client's name for a topic, or the brokers', is that of a dead-letter topic.
func (d *deadLetters) isTopic(name string) bool {
	s := d.session
	d.name = append(d.name[:0], name...)
	return deadletter.IsTopic(name) || deadletter.IsTopic(s.ids.edited(s.edits().topics.Request, d.name))
}

// isEdited is the function for [deadletter.NewGuard]. A hidden topic keeps the brokers' name.
func (d *deadLetters) isEdited(source []byte) bool {
	s := d.session
	if shown := s.ids.edited(s.edits().topics.Response, source); shown != nil {
		source = shown
	}
	return deadletter.IsTopic(source) || d.choose(rewrite.Topic{Name: s.proxy.shownNames.Name(source, fastcodec.UUID{})}) != nil
}
