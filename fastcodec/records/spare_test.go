package records_test

import (
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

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
