package records_test

import (
	"bytes"
	"encoding/json"
	"math"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// reference is a records field with what Kafka reads in it.
type reference struct {
	Bytes   verify.Hex
	Batches []json.RawMessage
	Tail    int // size of the incomplete batch at the end
}

// references returns the reference data.
func references(t testing.TB) (all []reference) {
	t.Helper()
	err := conform.EachLine("vectors/records.jsonl.gz", func(line []byte) error {
		all = append(all, reference{})
		return json.Unmarshal(line, &all[len(all)-1])
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestReferenceData: everything that Kafka reads in the reference data is read here, and
// each batch can be written again from it.
func TestReferenceData(t *testing.T) {
	var r records.Reader
	var rebuilder verify.Rebuilder
	all := references(t)
	total := 0
	for i, want := range all {
		batches := records.Batches(want.Bytes)
		n := 0
		for ; batches.Next() && n < len(want.Batches); n++ {
			b := batches.Batch()
			got, err := verify.ReadBatch(&r, b, batches.Position())
			if err != nil {
				t.Fatalf("line %d, batch %d: %v", i+1, n, err)
			}
			if d := verify.CompareJSON(parsed(t, got), parsed(t, want.Batches[n])); d != nil {
				t.Errorf("line %d, batch %d: %v", i+1, n, d)
			}
			if next := b.NextOffset(); next != got.LastOffset+1 {
				t.Errorf("line %d, batch %d: next offset %d, want %d", i+1, n, next, got.LastOffset+1)
			}
			if err := rebuilder.Check(b); err != nil {
				t.Errorf("line %d, batch %d: %v", i+1, n, err)
			}
			total++
		}
		if batches.Err() != nil || n != len(want.Batches) || batches.Remaining() != want.Tail {
			t.Errorf("line %d: %d batches and %d bytes, want %d and %d; %v", i+1, n, batches.Remaining(), len(want.Batches), want.Tail, batches.Err())
		}
	}
	if total == 0 {
		t.Errorf("%d fields, %d batches", len(all), total)
	}
}

// parsed returns v as JSON represents it.
func parsed(t testing.TB, v any) any {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	out, err := verify.ParseJSON(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// TestCaptures: the batches of real clients and brokers are valid, and can be written again.
func TestCaptures(t *testing.T) {
	frames, err := conform.Captures()
	if err != nil {
		t.Fatal(err)
	}
	var r records.Reader
	var rebuilder verify.Rebuilder
	counts := map[string]int{}
	for i := range frames {
		name := &frames[i]
		eachRecordsField(t, name, func(field []byte) {
			batches := records.Batches(field)
			for batches.Next() {
				batch := batches.Batch()
				if err := r.OpenChecked(batch); err != nil {
					t.Errorf("%v: %v", name, err)
					return
				}
				n := r.Skip(math.MaxInt)
				counts["records"] += n
				counts[batch.Codec().String()]++
				if batch.Magic() == records.Magic2 && n != int(batch.Count()) {
					t.Errorf("%v: %d records, want %d", name, n, batch.Count())
				}
				if err := rebuilder.Check(batch); err != nil {
					t.Errorf("%v: %v", name, err)
				}
			}
			if batches.Err() != nil || batches.Remaining() != 0 {
				t.Errorf("%v: %v, %d bytes remain", name, batches.Err(), batches.Remaining())
			}
		})
	}
	for _, codec := range codecsOf(records.Magic2) {
		if counts[codec.String()] == 0 {
			t.Errorf("no batches with codec %s", codec)
		}
	}
	t.Log(counts)
}

// eachRecordsField calls do for the records fields of a frame, if it is a Produce request or a
// Fetch response.
func eachRecordsField(t *testing.T, c *conform.Capture, do func(field []byte)) {
	payload := c.Frame[fastcodec.SizePrefix:]
	switch {
	case c.Key == fastcodec.Produce && !c.Response():
		var req produce.Request
		_, body, err := fastcodec.ParseRequest(payload)
		if err == nil {
			err = req.Parse(body, c.Version)
		}
		if err != nil {
			t.Fatal(err)
		}
		for p := range req.Partitions() {
			do(p.Records())
		}
	case c.Key == fastcodec.Fetch && c.Response():
		var resp fetch.Response
		_, body, err := fastcodec.ParseResponse(payload, c.Key, c.Version)
		if err == nil {
			err = resp.Parse(body, c.Version)
		}
		if err != nil {
			t.Fatal(err)
		}
		for p := range resp.Partitions() {
			do(p.Records())
		}
	}
}

// TestStaysInside: no function reads past the end of its input, complete or cut. The page
// after it is protected.
func TestStaysInside(t *testing.T) {
	if !pages.Guards {
		t.Skip("this system has no guard pages")
	}
	var r records.Reader
	var d records.RecordData
	var m records.Mapper
	var dst []byte
	use := func(b []byte) {
		g, free := pages.Guarded(b)
		defer free()
		for r.Open(g); r.Next(); {
			r.Record().Fill(&d)
			sink += len(r.Record().Bytes())
		}
		r.Open(g)
		sink += r.Skip(math.MaxInt)
		for batches := records.Batches(g); batches.Next(); {
			r.OpenChecked(batches.Batch())
		}
		dst, _, _ = m.Map(dst[:0], g, keep)
	}
	step := testenv.Scale(101, 37)
	for i, x := range references(t) {
		field := []byte(x.Bytes)
		for batches := records.Batches(field); batches.Next(); {
			use(batches.Batch().Bytes())
		}
		for cut := i % step; cut < len(field); cut += step {
			use(field[:cut])
		}
		// If the size field says that the batch is shorter, its records end too early.
		if batches := records.Batches(field); batches.Next() {
			batch := batches.Batch()
			least := records.BatchHeaderSize
			if batch.Magic() < records.Magic2 {
				least = 34
			}
			for cut := least + i%step; cut < batch.Size(); cut += step {
				use(seal(bytes.Clone(batch.Bytes()[:cut])))
			}
		}
	}
}
