package check

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/jsonline"
)

// batchVerifier has the part of a Verifier that is about batches.
type batchVerifier struct {
	reader                    records.Reader
	rebuilder                 verify.Rebuilder
	batches, records, rebuilt int
}

// records checks a buffer of batches.
func (v *Verifier) records(l *capture.Line) error {
	magic, codec, field, tail := l.Int("magic"), l.Text("codec"), l.Hex("bytes"), l.Int("tail")
	l.Text("flavor")
	want := jsonline.Get[[]json.RawMessage](l.Object, "batches")
	if l.Err != nil {
		return l.Err
	}
	v.title = fmt.Sprintf("magic %d, %s", magic, codec)
	if _, ok := records.ParseCodec(codec); !ok {
		return fmt.Errorf("member %q: there is no codec %q", "codec", codec)
	}
	it := records.Batches(field)
	n := 0
	for it.Next() {
		b := it.Batch()
		place := fmt.Sprintf("batch %d at byte %d, base offset %d", n, it.Position(), b.BaseOffset())
		if n == len(want) {
			v.problem(place, fmt.Errorf("the reference has only %d", n))
			return nil
		}
		if int(b.Magic()) != magic {
			v.problem(place, fmt.Errorf("magic: %d, not %d as in the buffer", b.Magic(), magic))
		}
		// Control batches and those that log cleaning has emptied aren't compressed.
		if b.Codec().String() != codec && (b.Codec() != records.None || !b.Control() && b.Count() != 0) {
			v.problem(place, fmt.Errorf("codec: %s, not %s as in the buffer", b.Codec(), codec))
		}
		if err := v.batch(place, b, it.Position(), want[n]); err != nil {
			return fmt.Errorf("member %q: batch %d: %w", "batches", n, err)
		}
		n++
	}
	place := fmt.Sprintf("batch %d at byte %d", n, it.Position())
	switch {
	case it.Err() != nil:
		v.problem(place, it.Err())
	case n < len(want):
		v.problem(place, fmt.Errorf("missing or incomplete; the reference has %d", len(want)))
	case it.Remaining() != tail:
		v.problem("tail", fmt.Errorf("%s left over, not %d as in the reference", show.Count(it.Remaining(), "byte"), tail))
	}
	return nil
}

// batch checks a batch and its records. place describes the batch in failures, at is its offset.
// An error means that the reference is malformed.
func (v *Verifier) batch(place string, b records.Batch, at int, text json.RawMessage) error {
	problems := v.problems
	defer v.batches.reader.Release()
	// The records of a batch are smaller than their JSON, so no batch that matches exceeds this.
	v.batches.reader.Budget = max(records.DefaultBudget, len(text))
	read, readErr := verify.ReadBatch(&v.batches.reader, b, at)
	ours, err := asValues(&read)
	if err != nil {
		return err
	}
	want, err := verify.ParseJSON(text)
	if err != nil {
		return err
	}
	wanted, ok := want.(map[string]any)
	if !ok {
		return errors.New("want an object")
	}
	wantedRecords, ok := wanted["records"].([]any)
	if !ok {
		return errors.New(`no member "records"`)
	}
	ourRecords := ours["records"].([]any)
	delete(ours, "records")
	delete(wanted, "records")
	v.sameAs(place, ours, wanted)
	for i := range min(len(ourRecords), len(wantedRecords)) {
		if v.sameAs(fmt.Sprintf("%s, record %d", place, i), ourRecords[i], wantedRecords[i]) {
			v.batches.records++
		}
	}
	switch {
	case readErr != nil:
		v.problem(place, readErr)
	case len(ourRecords) != len(wantedRecords):
		v.problem(place, fmt.Errorf("%s, not %d as in the reference", show.Count(len(ourRecords), "record"), len(wantedRecords)))
	}
	if v.problems == problems {
		v.batches.batches++
	}
	if readErr != nil {
		return nil
	}
	if err := v.batches.rebuilder.Check(b); err != nil {
		v.problem(place+", rebuilt", err)
	} else {
		v.batches.rebuilt++
	}
	return nil
}

// asValues converts a batch to parsed JSON.
func asValues(b *verify.Batch) (map[string]any, error) {
	text, err := json.Marshal(b)
	if err != nil {
		return nil, err
	}
	v, err := verify.ParseJSON(text)
	if err != nil {
		return nil, err
	}
	return v.(map[string]any), nil
}

// sameAs reports whether values are those of the reference, and records a failure if not.
func (v *Verifier) sameAs(place string, ours, want any) bool {
	d := verify.CompareJSON(ours, want)
	if d != nil {
		v.problem(place, fmt.Errorf("%s: %s", pathText(d.Path), d.Text))
	}
	return d == nil
}
