// Fields that can stand for other names than those that a client gives.

package rewrite

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// errWide is the error of a request that would reach names that no edit function has seen.
const errWide = refusal(fastcodec.CodeClusterAuthorizationFailed)

// all says when an array stands for all names.
type all struct{ null, empty bool }

// markWide adds to the edit of the name in field f, if that can stand for other names.
func (c *compiler) markWide(n *node, f *field, r *rule) {
	switch {
	case c.m.Kind != schema.Request || partial.OnlyLists(c.plan.key):
	case r.form == schema.ACLName:
		f.code = editChangedACL
	default:
		if !f.Schema.Array && n.array && n.at < len(n.parent.fields) {
			f = &n.parent.fields[n.at]
		}
		f.edit.all = all{f.Schema.NullMeansAll(c.version), f.Schema.EmptyMeansAll(c.version)}
	}
}

// noElements checks the array b[off:end], which has no elements.
func (e *editor) noElements(b []byte, o *message.Op, off, end int) int {
	means := o.Edit.(*edit).all
	if means == (all{}) {
		return end
	}
	notNull := *o
	notNull.Nullable = false
	if next, _ := message.Count(b, off, &notNull); next < 0 && means.null || next >= 0 && means.empty {
		return e.fail(off, errWide, "a list of names")
	}
	return end
}

// changedACL edits the resource name of ACLs that a request creates or deletes. Null stands for
// any name and "*" for all. A filter of the type MATCH also finds "*" and shorter prefixes.
func (e *editor) changedACL(b []byte, o *message.Op, off int) int {
	start, end := message.Span(b, off, o)
	if start < 0 {
		return message.Malformed
	}
	r, ok := e.match(b, o.Edit.(*edit), off)
	switch {
	case !ok:
		return message.Malformed
	case r == nil:
		return end
	case start == 0 || string(b[start:end]) == "*" || r.pattern != nil && e.number(b, r.pattern) == fastcodec.PatternMatch:
		return e.fail(off, errWide, "one literal or prefixed resource name")
	}
	return e.apply(b, o, r, off, start, end)
}

// cursor edits the name at which a page of a list begins. The client gets one sealed that it may
// not see, or not send.
func (e *editor) cursor(b []byte, o *message.Op, off int) int {
	start, end := message.Span(b, off, o)
	if start <= 0 {
		return end
	}
	r, name := o.Edit.(*edit).rules[0], b[start:end]
	if !r.response && partial.IsSealed(name) {
		e.splice(o, off, start, end, e.rewriter.cursors.Open(e.scratch(off, 3*len(name)), name))
		return end
	}
	r.element = r.response
	if next := e.replace(o, &r, off, start, end); next != hidden {
		return next
	}
	sealed := e.rewriter.cursors.Seal(e.scratch(off, 3*len(name)), name)
	if len(sealed) > fastcodec.MaxString {
		return e.fail(off, fastcodec.ErrTooLong, "at most 32767 bytes after encryption")
	}
	e.splice(o, off, start, end, sealed)
	return end
}
