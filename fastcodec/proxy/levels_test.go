package proxy

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestEditedBatchesAreCompressedAtTheChosenLevels(t *testing.T) {
	batch := func(level int, key string) []byte {
		b, h := records.Builder{Level: level}, records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(records.Zstd)
		b.Begin(h)
		for i := range 200 {
			b.Append(0, []byte(key), fmt.Append(nil, "order ", i*i, " of customer ", i%17))
		}
		if _, err := b.Finish(); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	choose := func(rewrite.Topic) func(records.Record, *records.Edit) {
		return func(_ records.Record, e *records.Edit) { e.ReplaceKey([]byte("new")) }
	}
	h := handle(AnyAPI, func(r *Request) { r.EditRecords(choose) })
	h.HandleResponse(AnyAPI, func(r *Response) { r.EditRecords(choose) })
	for _, c := range []struct{ request, response, produced, fetched int }{{0, 0, 3, 1}, {1, 7, 1, 7}} {
		levels := rewrite.Edits{Records: rewrite.Records{RequestLevel: c.request, ResponseLevel: c.response}}
		edits := levels
		edits.Records.Request, edits.Records.Response = choose, choose
		for name, o := range map[string]Options{
			"Edits":                {Edits: edits},
			"Handler":              {Edits: levels, Handler: h},
			"Handler and EditsFor": {EditsFor: func(*Session) (rewrite.Edits, error) { return levels, nil }, Handler: h},
		} {
			conn := newTrial(t, newProxy(t, o))
			req := produce.RequestData{Acks: 1}
			req.AddPartition(nil, ownID, 0).Records = batch(0, "old")
			conn.ask(fastcodec.Produce, 13, &req)
			produced := conn.seen[0].body
			conn.broker = func(q parcel) []byte {
				var resp fetch.ResponseData
				resp.AddPartition(nil, ownID, 0).Records = batch(0, "old")
				return encoded(t, &resp, q.version)
			}
			fetched := conn.ask(fastcodec.Fetch, 15, fetchIn(0, -1, ownID)).body
			for _, level := range []int{1, 3, 7} {
				b := batch(level, "new")
				if p, f := bytes.Contains(produced, b), bytes.Contains(fetched, b); p != (level == c.produced) || f != (level == c.fetched) {
					t.Errorf("%s, %+v: level %d is produced: %v, fetched: %v", name, c, level, p, f)
				}
			}
		}
	}
}
