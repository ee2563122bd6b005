package records_test

import (
	"reflect"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func recordOf(t *testing.T, d records.RecordData) records.Record {
	var b records.Builder
	t.Cleanup(b.Release)
	b.Begin(records.NewBatchHeader())
	b.AppendRecord(&d)
	batch, err := b.Finish()
	var r records.Reader
	if r.Open(batch); err != nil || !r.Next() {
		t.Fatal(err, r.Err())
	}
	return r.Record()
}

func TestFilledRecordEqualsItsLiteral(t *testing.T) {
	header := records.Header{Key: []byte("h"), Value: []byte("1")}
	var reused records.RecordData
	for _, want := range []records.RecordData{
		{},
		{Key: []byte("k"), Value: []byte("v")},
		{Value: []byte("v"), Headers: []records.Header{header}},
		{Headers: []records.Header{header, header, header}},
		{Headers: []records.Header{header}},
	} {
		for _, d := range []*records.RecordData{{}, &reused} {
			if recordOf(t, want).Fill(d); !reflect.DeepEqual(*d, want) {
				t.Errorf("%v differs from its literal", *d)
			}
		}
	}
	for field := range reflect.TypeFor[records.RecordData]().Fields() {
		if !field.IsExported() {
			t.Errorf("go-cmp panics at the unexported field %s", field.Name)
		}
	}
}

func TestFillReusesOnlyTheStructsOwnHeaders(t *testing.T) {
	with := func(key string) records.Record {
		return recordOf(t, records.RecordData{Value: []byte("v"), Headers: []records.Header{{Key: []byte(key)}, {Key: []byte(key)}}})
	}
	d := new(records.RecordData)
	all := []*records.RecordData{d, nil, nil}
	with("old").Fill(d)
	first := d.Headers
	if with("one").Fill(d); &d.Headers[0] != &first[0] {
		t.Error("the headers are in a new array")
	}
	all[1], all[2] = new(*d), &records.RecordData{Headers: d.Headers}
	d.Headers = d.Headers[1:]
	for i, d := range all {
		if with("two").Fill(d); string(first[0].Key) != "one" || string(first[1].Key) != "one" || string(d.Headers[1].Key) != "two" {
			t.Errorf("struct %d has the headers %s, and the first are %s", i, d.Headers, first)
		}
	}
}

// The race detector reports a Fill that depends on what the other goroutine writes.
func TestAnotherGoroutineWritesTheSpareCapacityOfAssignedHeaders(t *testing.T) {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(1, nil, []byte("v"), records.Header{Key: []byte("k")})
	batch, err := b.Finish()
	var r records.Reader
	r.Open(batch)
	if err != nil || !r.Next() {
		t.Fatal(err, r.Err())
	}
	for capacity := 3; capacity <= 200; capacity++ {
		headers := make([]records.Header, capacity)
		var wg sync.WaitGroup
		wg.Go(func() {
			for i := 2; i < capacity; i++ {
				headers[i] = records.Header{Key: make([]byte, 8), Value: make([]byte, 1)}
			}
		})
		r.Record().Fill(&records.RecordData{Headers: headers[:2]})
		wg.Wait()
		if headers[0].Key != nil {
			t.Errorf("capacity %d: Fill wrote to the assigned headers", capacity)
		}
	}
}
