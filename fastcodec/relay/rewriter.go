package relay

import "github.com/kafkawire/kafkawire/fastcodec/internal/rewriting"

// A Rewriter edits whole frames for [Link.Rewriter]. Usually it is a *rewrite.Rewriter. Write your own to change
// a header, such as the client id, or to learn why a *rewrite.Rewriter that you wrap has failed.
//
// Each method appends the edited frame to dst, or reports that nothing changes. It must neither change nor keep frame.
// Both frames have their size prefix. Only a Produce request with acks 0 may become several, with the same correlation id.
// After an error, nothing is forwarded. A Link can call one method while the other runs.
//
// The type of ctx is *rewrite.Context. The Link keeps it from a request to its response, and has set its Key and Version.
// It serves only one *rewrite.Rewriter, so don't call two from one wrapper: put their edits into one rewrite.Edits.
type Rewriter interface {
	Request(dst, frame []byte, ctx *rewriting.Context) (out []byte, changed bool, err error)
	Response(dst, frame []byte, ctx *rewriting.Context) (out []byte, changed bool, err error)
}

// A rewriteFunc is like a method of a Rewriter.
type rewriteFunc func(dst, frame []byte, ctx *rewriting.Context) (out []byte, changed bool, err error)

// rewrite returns the frame as f has edited it, or else unchanged.
func (m *message) rewrite(f rewriteFunc) (frame []byte, changed bool, err error) {
	start := len(m.out.Bytes())
	err = m.out.Append(func(dst []byte) (out []byte, err error) {
		out, changed, err = f(dst, m.frame, &m.context)
		if !changed {
			return nil, err
		}
		return out, err
	})
	if err != nil || !changed {
		return m.frame, false, err
	}
	return m.written(start), true, nil
}
