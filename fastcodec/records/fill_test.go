package records

import "testing"

func TestFillLeavesTheCallersHeadersAlone(t *testing.T) {
	var b Builder
	defer b.Release()
	b.Begin(NewBatchHeader())
	b.AppendRecord(&RecordData{Headers: []Header{{Key: []byte("theirs")}}})
	batch, err := b.Finish()
	var r Reader
	if r.Open(batch); err != nil || !r.Next() {
		t.Fatal(err, r.Err())
	}
	mine := []Header{{Key: []byte("mine")}}
	d := RecordData{Headers: mine}
	if r.Record().Fill(&d); string(mine[0].Key) != "mine" || string(d.Headers[0].Key) != "theirs" {
		t.Errorf("the caller's headers are %s, the record's %s", mine, d.Headers)
	}
}
