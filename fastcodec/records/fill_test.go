package records

import (
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// recordWith returns a record with a header per key.
func recordWith(t *testing.T, keys ...string) Record {
	d := RecordData{Value: []byte("value")}
	for _, key := range keys {
		d.Headers = append(d.Headers, Header{Key: []byte(key)})
	}
	var b Builder
	t.Cleanup(b.Release)
	b.Begin(NewBatchHeader())
	b.AppendRecord(&d)
	batch, err := b.Finish()
	var r Reader
	if r.Open(batch); err != nil || !r.Next() {
		t.Fatal(err, r.Err())
	}
	return r.Record()
}

func TestFillLeavesTheCallersHeadersAlone(t *testing.T) {
	mine := []Header{{Key: []byte("mine")}}
	var filtered RecordData
	recordWith(t).Fill(&filtered)
	filtered.Headers = mine[:0]
	for _, d := range []RecordData{{Headers: mine}, filtered} {
		if recordWith(t, "theirs").Fill(&d); string(mine[0].Key) != "mine" || string(d.Headers[0].Key) != "theirs" {
			t.Errorf("the caller's headers are %s, the record's %s", mine, d.Headers)
		}
	}
}

func TestReplacedHeadersSurviveTheNextFill(t *testing.T) {
	one, two := recordWith(t, "one"), recordWith(t, "two")
	for _, other := range [][]Header{nil, {}, make([]Header, 0, 4), make([]Header, 1)} {
		var d RecordData
		one.Fill(&d)
		kept := d.Headers
		d.Headers = other
		if two.Fill(&d); string(kept[0].Key) != "one" {
			t.Errorf("replaced by %#v: kept %s", other, kept)
		}
	}
}

func TestFillingAndEditingHeadersAllocatesNothing(t *testing.T) {
	all, mine := []Record{recordWith(t, "a", "b"), recordWith(t), recordWith(t, "c")}, make([]Header, 2)
	var d RecordData
	for name, f := range map[string]func(Record){
		"new struct with scratch": func(r Record) { r.Fill(&RecordData{Headers: mine[:0]}) },
		"append":                  func(r Record) { r.Fill(&d); d.Headers = append(d.Headers, mine...) },
		"plain":                   func(r Record) { r.Fill(&d) },
	} {
		d = RecordData{}
		if n := testenv.Allocations(1000, func() { f(all[0]); f(all[1]); f(all[2]) }); n > 0 && !testenv.Race {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

func TestFillLeavesAKeptArrayThatIsAssignedAgain(t *testing.T) {
	var d RecordData
	recordWith(t, "one").Fill(&d)
	kept := d.Headers
	d.Headers = nil
	recordWith(t).Fill(&d)
	d.Headers = kept
	if recordWith(t, "two").Fill(&d); string(kept[0].Key) != "one" {
		t.Errorf("kept %s", kept)
	}
}
