// Link.Rewriter in the Link's simulation.

package modeltest

import (
	"bytes"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const tenantPrefix = "shop."

var tenantRewriter = must(rewrite.Compile(rewrite.Edits{Topics: rewrite.Prefix(tenantPrefix), Versions: rewrite.Versions{NamesOnly: true}}))

// renames reports whether the Link's Rewriter wraps tenantRewriter. That would refuse requests with topic ids.
func (p *linkPlan) renames() bool { return p.rewrites && !p.names }

// A simRewriter is the Link's Rewriter.
type simRewriter struct {
	run   *linkRun
	calls int // of Request
}

func (w *simRewriter) Request(dst, frame []byte, ctx *rewrite.Context) (out []byte, changed bool, err error) {
	r := w.run
	_, _, id, _, _ := fastcodec.PeekRequest(frame[fastcodec.SizePrefix:])
	v := linkValue{id, w.calls}
	w.calls++
	w.checkContext(id, ctx)
	if r.inRewriter {
		err = r.workOnRequest(v)
	}
	if err != nil || !r.renames() {
		return dst, false, err
	}
	out, changed, err = tenantRewriter.Request(dst, frame, ctx)
	if err != nil {
		return dst, false, err
	}
	return append(out, bytes.Repeat(out[len(dst):], r.steps[id].copies)...), changed, nil
}

func (w *simRewriter) Response(dst, frame []byte, ctx *rewrite.Context) (out []byte, changed bool, err error) {
	r := w.run
	id, _ := fastcodec.PeekCorrelationID(frame[fastcodec.SizePrefix:])
	w.checkContext(id, ctx)
	if r.inRewriter {
		err = r.workOnResponse(id)
	}
	if err != nil || !r.renames() {
		return dst, false, err
	}
	return tenantRewriter.Response(dst, frame, ctx)
}

// checkContext checks that the Rewriter gets a step's frame, and not that of a lookup, which has the same correlation id.
func (w *simRewriter) checkContext(id int32, ctx *rewrite.Context) {
	if r := w.run; ctx.Key != r.steps[id].key || ctx.Version != r.version() {
		r.fault("the Rewriter gets %v v%d for request %d", ctx.Key, ctx.Version, id)
	}
}
