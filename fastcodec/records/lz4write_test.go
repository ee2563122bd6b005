package records_test

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

// The kernel and its twin both give the bytes that Kafka's classes wrote for the reference data.
func TestLZ4BatchesHaveKafkasBytes(t *testing.T) {
	var rebuilder verify.Rebuilder
	compared := 0
	compare := func() {
		for i, reference := range references(t) {
			for batches := records.Batches(reference.Bytes); batches.Next(); {
				batch := batches.Batch()
				if batch.Codec() != records.LZ4 || batch.Magic() != records.Magic2 || batch.CheckCRC() != nil {
					continue
				}
				got, err := rebuilder.Rebuild(batch)
				if err != nil || !bytes.Equal(got, batch.Bytes()) {
					t.Errorf("line %d, using %v: got %d bytes and error %v, want Kafka's %d", i+1, vector.InUse(), len(got), err, batch.Size())
				}
				compared++
			}
		}
	}
	compare()
	vector.Without(compare)
	if compared == 0 {
		t.Error("the reference data has no lz4 batch")
	}
}
