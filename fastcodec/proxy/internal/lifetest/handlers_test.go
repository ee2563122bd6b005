// Correct programs with the proxy. They pass with and without the tag.

package lifetest

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestThrottleShowsInAParsedView(t *testing.T) {
	h := new(proxy.Handler)
	h.HandleResponse(fastcodec.Metadata, func(r *proxy.Response) {
		var v metadata.Response
		r.Parse(&v)
		r.Throttle(time.Second) // "in place"
		same(t, v.ThrottleTimeMs(), 1000)
	})
	through(must(proxy.New(proxy.Options{Handler: h})), "c", func(do do) {
		var v metadata.Response
		do(metadataOf("a"), &v)
		same(t, v.ThrottleTimeMs(), 1000)
	})
}

func TestHandlers(t *testing.T) {
	first, second := new(proxy.Handler), new(proxy.Handler)
	var pooled produce.Request
	var data produce.RequestData
	first.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
		r.Parse(&pooled)
		if r.Value == nil {
			r.Value = string(pooled.Topics().At(0).Topic())
			time.AfterFunc(time.Millisecond, r.Hold())
			same(t, pooled.Topics().At(0).Topic(), r.Value)
			return
		}
		name := pooled.Topics().At(0).Topic()
		pooled.BorrowTo(&data)
		data.TimeoutMs = 7
		r.Replace(&data)
		buffers := sync.Pool{New: func() any { return new([]byte) }}
		for range 2 {
			r.EditRecords(func(topic rewrite.Topic) func(records.Record, *records.Edit) {
				return func(x records.Record, e *records.Edit) {
					b := buffers.Get().(*[]byte)
					*b = append(append((*b)[:0], x.Value()...), name...)
					e.ReplaceValue(*b)
					buffers.Put(b)
					same(t, topic.Name, string(name))
				}
			})
		}
		var all sync.WaitGroup
		for range 3 {
			all.Go(func() { check(new(produce.Request).Parse(r.Body(), r.Version())) })
		}
		all.Wait()
		same(t, pooled.Topics().At(0).Topic(), r.Value)
		same(t, fmt.Sprint(r.ClientID(), r.Session().Principal().Name, r.Session().RemoteAddr(), r.Session().Context().Err()), "cpipe <nil>")
	})
	first.HandleResponse(fastcodec.Produce, func(r *proxy.Response) {
		if r.Value != nil {
			r.Value = nil
			r.Throttle(time.Hour)
			time.AfterFunc(time.Millisecond, r.Hold())
			return
		}
		var v produce.Response
		var d produce.ResponseData
		r.Parse(&v)
		v.BorrowTo(&d)
		d.Topics[0].Partitions[0].BaseOffset = 5
		r.Replace(&d)
	})
	first.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) {
		var before, after fetch.Response
		r.Parse(&before)
		r.EditRecords(func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(x records.Record, e *records.Edit) { e.ReplaceValue(x.Value()[1:]) }
		})
		r.Throttle(time.Second)
		r.Parse(&after)
		same(t, after.ThrottleTimeMs(), 1000)
		same(t, before.Topics().At(0).Topic(), string(after.Topics().At(0).Topic()))
	})
	second.HandleRequest(fastcodec.Metadata, func(r *proxy.Request) {
		var v metadata.Request
		r.Parse(&v)
		if name := v.Topics().At(0).Topic(); string(name) == "own" {
			r.Answer(&metadata.ResponseData{Topics: []metadata.ResponseTopicData{{Topic: name}}})
			return
		}
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
			if same(t, bytes.Contains(r.Body()[n.Offset:], n.Text), true); string(n.Text) == "no" {
				return fastcodec.CodeTopicAuthorizationFailed
			}
			return 0
		})
	})
	var observed sync.Map
	o := proxy.Options{Observe: func(x proxy.Exchange) { observed.Store(x.Key, x) }}
	o.Handler = proxy.Chain(first, proxy.Permit(func(_ *proxy.Session, a layout.Action) bool { return string(a.Name) != "denied" }),
		proxy.Authorize(func(_ *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode { return 0 }), second)
	o.Edits.Topics.Request = func(old, scratch []byte) ([]byte, rewrite.Action) {
		if string(old) == "yes" {
			return append(scratch, "yes!"...), rewrite.Replace
		}
		return old, rewrite.Replace
	}
	o.Edits.Topics.Response = func(old, _ []byte) ([]byte, rewrite.Action) {
		return bytes.TrimSuffix(old, []byte("!")), rewrite.Replace
	}
	o.Edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) { return e.Host[1:], 2 }
	through(must(proxy.New(o)), "c", func(do do) {
		for codec := range records.Codec(5) {
			var produced produce.Response
			do(produceOf("t", batch(codec, "xa", "xb")), &produced)
			same(t, produced.Topics().At(0).Partitions().At(0).BaseOffset(), 5)
			req, fetched := fetch.NewRequestData(), new(fetch.Response)
			req.AddPartition([]byte("t"), fastcodec.UUID{}, 0)
			do(&req, fetched)
			got := ""
			var r records.Reader
			for r.Open(fetched.Topics().At(0).Partitions().At(0).Records()); r.Next(); {
				got += string(r.Record().Value())
			}
			same(t, got, "attbtt")
		}
		var v metadata.Response
		do(metadataOf("yes", "no", "denied"), &v)
		var got []string
		for x := range v.Topics().All() {
			got = append(got, fmt.Sprint(string(x.Topic()), int(x.ErrorCode())))
		}
		same(t, slices.Sorted(slices.Values(got)), "[denied29 no29 yes0]")
		same(t, v.Brokers().At(0).Host(), "es!")
		do(metadataOf("own"), &v)
		same(t, v.Topics().At(0).Topic(), "own")
	})
	x, _ := observed.Load(fastcodec.Fetch)
	same(t, x.(proxy.Exchange).ClientID, "c")
}

func TestFunctionForManyNamesGetsOneCopy(t *testing.T) {
	names := make([]string, 5000)
	for i := range names {
		names[i] = fmt.Sprint("topic-", i)
	}
	h := new(proxy.Handler)
	h.HandleRequest(fastcodec.Metadata, func(r *proxy.Request) {
		r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { // such as a quota
			if len(r.Body()) > 1<<20 {
				return fastcodec.CodeThrottlingQuotaExceeded
			}
			return 0
		})
	})
	through(must(proxy.New(proxy.Options{Handler: h})), "c", func(do do) {
		if n := allocatedMiB(func() { do(metadataOf(names...), nil) }); n > 50 {
			t.Errorf("%d MiB allocated: each name costs a copy of the request", n)
		}
	})
}
