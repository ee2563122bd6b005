package records_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestMapperCopiesAnEmptyBatchWithACodec(t *testing.T) {
	stored := rawBatch(records.Attributes(records.Gzip), 0, nil)
	var m records.Mapper
	got, changed, err := m.Map(nil, stored, func(records.Record, *records.Edit) bool { return false })
	if err != nil || changed || !bytes.Equal(got, stored) {
		t.Errorf("%x, changed %v, %v", got, changed, err)
	}
}

// The proxy sizes dst by earlier results, and would allocate for each frame otherwise.
func TestMappedBatchThatFitsStaysInDst(t *testing.T) {
	for codec := records.Gzip; codec <= records.Zstd; codec++ {
		var b records.Builder
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(codec)
		for b.Begin(h); b.RecordsSize() < 180_000; {
			b.Append(0, fmt.Append(nil, b.RecordsSize()), sampleValue)
		}
		wire, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		batch, err := records.ParseBatch(wire)
		if err != nil {
			t.Fatal(err)
		}
		mapTo := func(dst []byte) []byte {
			var m records.Mapper
			defer m.Release()
			out, changed, err := m.AppendChanged(dst, batch, func(_ records.Record, e *records.Edit) bool {
				e.AddHeader([]byte("via"), nil)
				return true
			})
			if !changed {
				t.Fatal(codec, err)
			}
			return out
		}
		want := mapTo(make([]byte, 0, 1<<20))
		dst := make([]byte, len(want), len(want)+1024)
		if got := mapTo(dst[:0]); &got[0] != &dst[0] || !bytes.Equal(got, want) {
			t.Errorf("%v: the result has moved or differs", codec)
		}
	}
}
