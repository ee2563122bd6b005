// The Handlers and edits that carry out the decisions.

package modeltest

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func (w *world) options() proxy.Options {
	var login proxy.Handler
	if w.ownLogin {
		login.HandleRequest(fastcodec.SaslHandshake, func(r *proxy.Request) { r.Answer(&saslhandshake.ResponseData{}) })
		login.HandleRequest(fastcodec.SaslAuthenticate, func(r *proxy.Request) { r.Answer(&saslauthenticate.ResponseData{}) })
	}
	chain := []*proxy.Handler{&login}
	for i, l := range w.links {
		chain = append(chain, handler{l, w, i}.build())
	}
	o := proxy.Options{Handler: proxy.Chain(chain...), SASL: true, Limits: w.limits}
	if w.observes {
		o.Observe = w.audit.observe
	}
	var own rewrite.Records
	if w.editsRecords {
		o.Edits.Records = rewrite.Records{Request: w.recordsFunc(atEdits, false), Response: w.recordsFunc(atEdits, true)}
	}
	o.Edits.Records.AllowDrop = w.allowsDrop
	if w.recordsPerClient {
		own.Request, o.Edits.Records.Request = o.Edits.Records.Request, nil
	}
	if !w.tenants {
		o.Edits.Topics = w.topicEdits("")
	}
	if w.tenants || w.recordsPerClient {
		o.EditsFor = func(s *proxy.Session) (rewrite.Edits, error) {
			edits := rewrite.Edits{Records: own}
			if w.tenants {
				edits.Topics = w.topicEdits(s.Principal().Name + ".")
			}
			return edits, nil
		}
	}
	return o
}

func (w *world) topicEdits(prefix string) (names rewrite.Names) {
	if prefix != "" {
		names = rewrite.Prefix(prefix)
	}
	if w.secret != rewrite.Keep && !w.onlyInResponses {
		names.Request = except(names.Request, secretTopic, w.secret)
	}
	if w.secretInResponses {
		names.Response = except(names.Response, prefix+secretTopic, rewrite.Hide)
	}
	return names
}

// except returns a function like edit, which may be nil, with another action for one name.
func except(edit rewrite.NameFunc, name string, action rewrite.Action) rewrite.NameFunc {
	return func(old, scratch []byte) ([]byte, rewrite.Action) {
		switch {
		case string(old) == name:
			return nil, action
		case edit == nil:
			return nil, rewrite.Keep
		}
		return edit(old, scratch)
	}
}

// given returns what a function refuses with for the client to get a code.
func given(code fastcodec.ErrorCode) fastcodec.ErrorCode {
	if code == noCode {
		return 0
	}
	return code
}

func (w *world) recordsFunc(link int, fetched bool) rewrite.RecordsFunc {
	return func(t rewrite.Topic) func(records.Record, *records.Edit) {
		return func(r records.Record, e *records.Edit) {
			if r.Key() != nil && !bytes.HasPrefix(r.Key(), []byte(t.Name+"/")) {
				w.t.Errorf("record %q came as one of topic %q", r.Key(), t.Name)
			}
			switch c := w.change(link, string(r.Key()), fetched); {
			case c.code != 0:
				e.Refuse(given(c.code))
			case c.drop:
				e.Drop()
			case c.clear:
				e.Clear()
			case c.suffix != "":
				e.ReplaceValue(append(bytes.Clone(r.Value()), c.suffix...))
			}
		}
	}
}

type handler struct {
	link
	w     *world
	index int
}

// A visit is a Handler's Value for a request and its response.
type visit struct {
	*request
	link, calls int
	held        atomic.Bool
}

func (h handler) build() *proxy.Handler {
	if h.authorize {
		return proxy.Authorize(h.checkName)
	}
	if h.permit {
		return proxy.Permit(func(s *proxy.Session, a layout.Action) bool {
			return a.Resource != fastcodec.ACLResourceTopic || h.w.topicCode(h.index, s.Principal().Name, string(a.Name)) == 0
		})
	}
	var built proxy.Handler
	for key := range versions {
		if key == h.skips {
			continue
		}
		built.HandleRequest(key, h.request)
		if h.replaces || h.editsRecords || h.holds {
			built.HandleResponse(key, h.response)
		}
	}
	return &built
}

func (h handler) checkName(s *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
	if n.Entity != layout.EntityTopic {
		return 0
	}
	return h.w.topicCode(h.index, s.Principal().Name, string(n.Text))
}

func (h handler) request(r *proxy.Request) {
	w := h.w
	m, err := decodeRequest(r.Key(), r.Version(), r.Body())
	if err != nil {
		w.t.Errorf("link %d: %v", h.index, err)
		return
	}
	q := w.requests[m.serial]
	q.seen.Store(true)
	if r.Value == nil {
		r.Value = &visit{request: q, link: h.index}
	}
	if v := r.Value.(*visit); h.holds && v.calls == 0 && w.roll("look", h.index, q.serial).oneIn(4) {
		h.lookAndHold(r, v)
		return
	}
	defer h.maybeHold(r.Value.(*visit), r.Session(), r.Hold)
	for _, e := range m.elements {
		if p := w.partitionOf(q, e); w.expectRequest(q, p).reaches < h.index {
			w.t.Errorf("%v: link %d sees %v, which an earlier link has settled", q, h.index, p)
		}
	}

	if code := w.requestCode(h.index, q); h.refusesAll && code != 0 {
		r.Refuse(given(code), "no")
		if h.triesToUndo {
			r.Replace(new(fastcodec.Raw(r.Body())))
			r.Answer(encodeResponse(q.key, w.answer(h.index, q, m.elements)))
		}
		return
	}
	if h.answers && w.answers(h.index, q) {
		r.Answer(encodeResponse(q.key, w.answer(h.index, q, m.elements)))
		if h.triesToUndo {
			r.Replace(new(fastcodec.Raw(r.Body())))
		}
	} else {
		h.edit(r)
	}
	if h.refusesNames {
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode { return h.checkName(r.Session(), r.Key(), n) })
	}
	for _, p := range q.partitions {
		byName := h.refusesNames && w.topicCode(h.index, q.user, p.topic) != 0
		if code := w.partitionCode(h.index, q, p); h.refusesPartitions && code != 0 && !byName {
			r.RefusePartition(p.topic, p.index, given(code))
		}
	}
}

// lookAndHold reads a request's names and records, and then holds it. The next call needn't repeat that.
func (h handler) lookAndHold(r *proxy.Request, v *visit) {
	v.calls++
	r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { return 0 })
	r.EditRecords(func(rewrite.Topic) func(records.Record, *records.Edit) {
		return func(records.Record, *records.Edit) {}
	})
	go r.Hold()()
}

func (h handler) edit(r *proxy.Request) {
	if h.replaces {
		r.Replace(new(fastcodec.Raw(r.Body())))
	}
	if h.editsRecords {
		r.EditRecords(h.w.recordsFunc(h.index, false))
	}
}

func (h handler) response(r *proxy.Response) {
	v := r.Value.(*visit)
	if v.link != h.index || v.key != r.Key() || v.user != r.Session().Principal().Name {
		h.w.t.Errorf("%v: at link %d, the response has another Value or principal", v, h.index)
	}
	if h.replaces {
		r.Replace(new(fastcodec.Raw(r.Body())))
		r.Throttle(time.Millisecond)
	}
	if h.editsRecords {
		r.EditRecords(h.w.recordsFunc(h.index, true))
	}
	h.maybeHold(v, r.Session(), r.Hold)
}

// An earlierHold is the last Hold of a connection, by any link.
type earlierHold struct {
	visit  *visit
	call   int
	resume func()
}

// maybeHold ends some calls with a Hold, which takes back all that they have done.
func (h handler) maybeHold(v *visit, s *proxy.Session, hold func() (resume func())) {
	if v.held.Load() {
		h.w.t.Errorf("%v: the Hold of link %d ended before its resume", v, h.index)
	}
	v.calls++
	d := h.w.roll("hold", h.index, v.serial, v.calls)
	if !h.holds || !d.oneIn(3) {
		return
	}
	v.held.Store(true)
	resume := hold()
	if earlier, ok := s.Value.(*earlierHold); ok && earlier.visit.calls > earlier.call {
		earlier.resume() // too late to have an effect
	}
	s.Value = &earlierHold{v, v.calls, resume}
	time.AfterFunc(time.Duration(d.IntN(500))*time.Microsecond, func() {
		v.held.Store(false)
		resume()
	})
}
