// What consumers and brokers get of edited batches, and the memory for responses that are cut.

package proxy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/golang/snappy"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// batchPerValue returns a log that begins at offset 0.
func batchPerValue(t *testing.T, values ...[]byte) []byte {
	t.Helper()
	var b records.Builder
	for offset, value := range values {
		h := records.NewBatchHeader()
		h.BaseOffset = int64(offset)
		b.Begin(h)
		b.Append(1, nil, value)
		if _, err := b.Finish(); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}

// fetchedLogs returns a Fetch response with a log for each partition.
func fetchedLogs(logs ...[]byte) *fetch.ResponseData {
	resp := fetch.NewResponseData()
	for p, log := range logs {
		resp.AddPartition([]byte(ownTopic), ownID, int32(p)).Records = log
	}
	return &resp
}

func TestMarkerPassesAChainOfEdits(t *testing.T) {
	drops := func(value string) rewrite.RecordsFunc {
		return inAllTopics(func(r records.Record, e *records.Edit) {
			if r.Batch().Control() {
				t.Error("a record function has seen a marker")
			}
			if string(r.Value()) == value {
				e.Drop()
			}
		})
	}
	a, b, kept := []byte("a"), []byte("b"), []byte("kept")
	resp := fetchedLogs(batchPerValue(t, a, b), batchPerValue(t, b, a), batchPerValue(t, a, kept, b, a), batchPerValue(t, b, a, kept))
	for way, options := range map[string]Options{
		"twice": {Handler: editsFetched(drops("a"), drops("b"))},
		"Chain": {Handler: Chain(editsFetched(drops("a")), editsFetched(drops("b")))},
		"both":  {Edits: rewrite.Edits{Records: rewrite.Records{Response: drops("a")}}, Handler: editsFetched(drops("b"))},
	} {
		options.Edits.Records.AllowDrop = true
		got := ""
		for p := range fetchVia(t, newWire(newProxy(t, options), nil), 12, 1<<20, func() *fetch.ResponseData { return resp }).Partitions() {
			for it := records.Batches(p.Records()); it.Next(); {
				batch := it.Batch()
				got += fmt.Sprintf("%d %v %d, ", batch.BaseOffset(), batch.Control(), batch.Count())
			}
			got += "; "
		}
		if want := "1 true 1, ; 1 true 1, ; 1 false 1, 3 true 1, ; 2 false 1, ; "; got != want {
			t.Errorf("%s: got %s, want %s", way, got, want)
		}
	}
}

func TestRawSnappyStaysRawInBothDirections(t *testing.T) {
	plain, want := batchPerValue(t, []byte("ab")), batchPerValue(t, []byte("abab"))[records.BatchHeaderSize:]
	batch := slices.Concat(plain[:records.BatchHeaderSize], snappy.Encode(nil, plain[records.BatchHeaderSize:]))
	batch[22] = byte(records.Snappy)
	batch = sealed(batch)
	check := func(key fastcodec.APIKey, field []byte) {
		if got, err := snappy.Decode(nil, field[records.BatchHeaderSize:]); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%v: got %x, want %x: %v", key, got, want, err)
		}
	}
	p := newProxy(t, Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: repeatValues(2), Response: repeatValues(2)}}})
	w := newWire(p, nil)
	check(fastcodec.Fetch, fetchVia(t, w, 12, 1<<20, func() *fetch.ResponseData { return fetchedLogs(batch) }).Topics().At(0).Partitions().At(0).Records())

	data := produce.RequestData{Acks: 1, Topics: []produce.RequestTopicData{{Topic: []byte(ownTopic), Partitions: []produce.RequestPartitionData{{Records: batch}}}}}
	request, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 9}, &data)
	if err != nil {
		t.Fatal(err)
	}
	w = newWire(p, nil)
	w.fromClient(request)
	var sent produce.Request
	_, body, err := fastcodec.ParseRequest(w.toBroker[fastcodec.SizePrefix:])
	if err == nil {
		err = sent.Parse(body, 9)
	}
	if err != nil {
		t.Fatal(err)
	}
	check(fastcodec.Produce, sent.Topics().At(0).Partitions().At(0).Records())
}

func TestLaterResponsesThatAreCutAllocateNothing(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("the race detector drops from pools at random")
	}
	grown := make([]byte, 1<<20)
	for _, c := range []struct {
		partitions, batches, size int
		growth, limit             []float64 // of a value and for MaxBytes, relative to the broker's sizes; the responses take turns
	}{
		{8, 30, 4000, []float64{1.6}, []float64{1}},
		{8, 1, 100_000, []float64{3}, []float64{1}},
		{8, 1, 100_000, []float64{3}, []float64{2.5}},
		{8, 1, 100_000, []float64{1.2}, []float64{1.1}},
		{8, 2, 50_000, []float64{1.1, 4, 2}, []float64{1, 1.5}},
		{1, 2, 300_000, []float64{1.5}, []float64{1}},
		{8, 1, 25_000, []float64{4}, []float64{1}},   // a frame in a read buffer
		{8, 1, 5000, []float64{20}, []float64{1, 9}}, // and one that needs no reservation
	} {
		response, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: 12},
			fetchedLogs(slices.Repeat([][]byte{batchPerValue(t, slices.Repeat([][]byte{make([]byte, c.size)}, c.batches)...)}, c.partitions)...))
		if err != nil {
			t.Fatal(err)
		}
		var requests [][]byte
		for _, limit := range c.limit {
			req := fetch.NewRequestData()
			req.MaxBytes = int32(limit * float64(len(response)))
			request, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Fetch, Version: 12}, &req)
			if err != nil {
				t.Fatal(err)
			}
			requests = append(requests, request)
		}
		turn, calls := 0, 0
		edit := func(_ records.Record, e *records.Edit) { e.ReplaceValue(grown[:int(c.growth[turn]*float64(c.size))]) }
		choose := func(rewrite.Topic) func(records.Record, *records.Edit) {
			turn = calls % len(c.growth)
			calls++
			return edit
		}
		for way, options := range map[string]Options{
			"Edits":       {Edits: rewrite.Edits{Records: rewrite.Records{Response: choose}}},
			"EditRecords": {Handler: editsFetched(choose)},
			"then a copy": {Handler: editsFetched(choose, inAllTopics(func(r records.Record, e *records.Edit) { e.ReplaceValue(r.Value()) }))},
		} {
			e, got := openEnds(t, newProxy(t, asSidecar(options)), overTCP), make([]byte, 10*len(response))
			go func() {
				for in := make([]byte, len(requests[0])); ; e.broker.Write(response) {
					if _, err := io.ReadFull(e.broker, in); err != nil {
						return
					}
				}
			}()
			rounds := func() {
				for i := range 6 {
					e.client.Write(requests[i%len(requests)])
					_, err := io.ReadFull(e.client, got[:4])
					if err == nil {
						_, err = io.ReadFull(e.client, got[:binary.BigEndian.Uint32(got)])
					}
					if err != nil {
						t.Fatal(err)
					}
				}
			}
			rounds()
			if n := testenv.Allocations(2, rounds); n > 0 {
				t.Errorf("%+v, %s: %v allocations in 12 responses", c, way, n)
			}
			e.client.Close()
		}
	}
}

func TestDropWithoutAllowDropRefusesTheBatchAndIsLogged(t *testing.T) {
	drops := inAllTopics(func(r records.Record, e *records.Edit) {
		if string(r.Value()) == "secret" {
			e.Drop()
		}
	})
	for way, o := range map[string]Options{"Edits": {Edits: rewrite.Edits{Records: rewrite.Records{Response: drops}}}, "Handler": {Handler: editsFetched(drops)}} {
		c, log := loggedTrial(t, o)
		got := ""
		for p := range fetchVia(t, c.wire, 12, 1<<20, func() *fetch.ResponseData { return fetchedLogs(batchOf(t, "secret"), batchOf(t, "open")) }).Partitions() {
			got += fmt.Sprintf("%v %v; ", p.ErrorCode(), len(p.Records()) > 0)
		}
		if want := "INVALID_RECORD false; NONE true; "; got != want || log.count("call Edit.Clear") != 1 {
			t.Errorf("%s: got %s, want %s; log %q", way, got, want, log.b.String())
		}
	}
}

// A broker often cuts the last batch, and EditRecords leaves that out. That is no edit of the function.
func TestResponseCanBeHeldAfterCountingItsRecords(t *testing.T) {
	count := 0
	c := newTrial(t, newProxy(t, Options{Handler: onResponses(func(r *Response) {
		if r.Value == nil {
			r.Value = true
			r.EditRecords(inAllTopics(func(records.Record, *records.Edit) { count++ }))
			r.Hold()
		}
	}, bothFetches...)}))
	log := batchPerValue(t, []byte("whole"), []byte("cut"))
	c.broker = func(parcel) []byte { return encoded(t, fetchedLogs(log[:len(log)-1]), 12) }
	c.try(fastcodec.Fetch, 12, new(fetch.NewRequestData()))
	c.resumeAndAnswer()
	if count != 1 || c.err != nil || !bytes.Contains(c.toClient, []byte("whole")) {
		t.Errorf("%d records were counted, and the client got %q: %v", count, c.toClient, c.err)
	}
}
