package lifetest

import (
	"bytes"
	"context"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A keep takes a function that reads a kept value later. Only the first call counts.
type keep func(read func() any)

func (k keep) bytes(b []byte) {
	if b != nil {
		k(func() any { return b })
	}
}

func (k keep) name(old, _ []byte) ([]byte, rewrite.Action) {
	k.bytes(old)
	return nil, rewrite.Keep
}

func (k keep) values(rewrite.Topic) func(records.Record, *records.Edit) {
	return func(r records.Record, _ *records.Edit) { k.bytes(r.Value()) }
}

func (k keep) permit(key fastcodec.APIKey) *proxy.Handler {
	return proxy.Permit(func(_ *proxy.Session, a layout.Action) bool {
		if a.Key == key {
			k.bytes(a.Name)
		}
		return true
	})
}

func addHeader(rewrite.Topic) func(records.Record, *records.Edit) {
	return func(_ records.Record, e *records.Edit) { e.AddHeader([]byte("k"), nil) }
}

var proxyMistakes = []struct {
	name, want string
	set        func(o *proxy.Options, keep keep)
}{
	{"name after a request function", poison, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			var v produce.Request
			check(r.Parse(&v))
			keep.bytes(v.Topics().At(0).Topic())
		})
	}},
	{"view after a request function", returned, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			v := new(produce.Request)
			check(r.Parse(v))
			keep(func() any { return v.Acks() })
		})
	}},
	{"BorrowTo struct, written later as by a mirror", returned, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			var v produce.Request
			var d produce.RequestData
			check(r.Parse(&v))
			v.BorrowTo(&d)
			keep(func() any { return must(d.AppendTo(nil, 9)) })
		})
	}},
	{"Body after a response function", poison, func(o *proxy.Options, keep keep) {
		o.Handler.HandleResponse(fastcodec.Produce, func(r *proxy.Response) { keep.bytes(r.Body()) })
	}},
	{"Body of a request that EditRecords has changed", poison, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			r.EditRecords(addHeader)
			keep.bytes(r.Body())
		})
	}},
	{"Body of a response that EditRecords has changed", poison, func(o *proxy.Options, keep keep) {
		o.Handler.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) {
			r.EditRecords(addHeader)
			keep.bytes(r.Body())
		})
	}},
	{"value of a response that was replaced", poison, func(o *proxy.Options, keep keep) {
		o.Handler.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) {
			r.Replace(new(fastcodec.Raw(bytes.Clone(r.Body()))))
			r.EditRecords(keep.values)
		})
	}},
	{"Request after its function", staleRequest, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { keep(func() any { return r.Body() }) })
	}},
	{"Response after its function", staleResponse, func(o *proxy.Options, keep keep) {
		o.Handler.HandleResponse(fastcodec.Produce, func(r *proxy.Response) { keep(func() any { return r.Body() }) })
	}},
	{"Name after RefuseNames' function", poison, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
				keep.bytes(n.Text)
				return 0
			})
		})
	}},
	{"Name after Authorize's function", poison, func(o *proxy.Options, keep keep) {
		o.Handler = proxy.Authorize(func(_ *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
			keep.bytes(n.Text)
			return 0
		})
	}},
	{"name after Permit's function", poison, func(o *proxy.Options, keep keep) { o.Handler = keep.permit(fastcodec.Produce) }},
	{"name of a topic id after Permit's function", poison, func(o *proxy.Options, keep keep) { o.Handler = keep.permit(fastcodec.Fetch) }},
	{"name after a name function for requests", poison, func(o *proxy.Options, keep keep) { o.Edits.Topics.Request = keep.name }},
	{"name after a name function for responses", poison, func(o *proxy.Options, keep keep) { o.Edits.Topics.Response = keep.name }},
	{"value after a record function for requests", poison, func(o *proxy.Options, keep keep) { o.Edits.Records.Request = keep.values }},
	{"value after a record function for responses", poison, func(o *proxy.Options, keep keep) { o.Edits.Records.Response = keep.values }},
	{"Key of a Request after its function", staleRequest, func(o *proxy.Options, keep keep) {
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { keep(func() any { return r.Key() }) })
	}},
	{"scratch after a name function", poison, func(o *proxy.Options, keep keep) {
		o.Edits.Topics.Request = func(old, scratch []byte) ([]byte, rewrite.Action) {
			name := append(scratch, old...)
			keep.bytes(name)
			return name, rewrite.Replace
		}
	}},
	{"Edit after a record function", staleRecord, func(o *proxy.Options, keep keep) {
		o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(_ records.Record, e *records.Edit) {
				keep(func() any {
					e.ReplaceValue([]byte("late"))
					return nil
				})
			}
		}
	}},
	{"Record after a record function", staleRecord, func(o *proxy.Options, keep keep) {
		o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(r records.Record, _ *records.Edit) { keep(func() any { return r.Value() }) }
		}
	}},
}

// The kept value is read in the function of a later request and of its response, on the same connection.
func TestMistakesInTheProxyAreLoud(t *testing.T) {
	needDebug(t)
	for _, m := range proxyMistakes {
		var kept func() any
		o := proxy.Options{Handler: new(proxy.Handler)}
		m.set(&o, func(read func() any) {
			if kept == nil {
				kept = read
			}
		})
		var got []string
		var later proxy.Handler
		later.HandleRequest(fastcodec.Metadata, func(*proxy.Request) { got = append(got, outcome(kept)) })
		later.HandleResponse(fastcodec.Metadata, func(*proxy.Response) { got = append(got, outcome(kept)) })
		o.Handler = proxy.Chain(o.Handler, &later)
		converse(must(proxy.New(o)), "c", func(c *client.Conn) {
			ctx := context.Background()
			check(c.DoVersion(ctx, 9, produceOf("alice", batch(records.None, "alice")), nil))
			req := fetch.NewRequestData()
			req.AddPartition(nil, aliceID, 0)
			check(c.DoVersion(ctx, 13, &req, nil))
			check(c.DoVersion(ctx, 9, metadataOf("bobby"), nil))
		})
		if len(got) != 2 || got[0] != m.want || got[1] != m.want {
			t.Errorf("%s: got %q, want %s twice", m.name, got, m.want)
		}
	}
}
