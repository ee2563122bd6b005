package records_test

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Consumers try to decompress an empty batch that names a codec, and never get past it.
func TestEmptyBatchNamesNoCodec(t *testing.T) {
	const others = records.TransactionalBit | records.LogAppendTimeBit
	want := rawBatch(others, 0, nil)
	for _, codec := range codecsOf(records.Magic2) {
		h := must(t, want).Header()
		h.Attributes = others | records.Attributes(codec)
		var b records.Builder
		for name, begin := range map[string]func(records.BatchHeader){"Begin": b.Begin, "BeginExact": b.BeginExact} {
			begin(h)
			b.Append(0, nil, []byte("dropped by the next begin"))
			begin(h)
			if got, err := b.Finish(); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s, %v: %x, %v, want %x", name, codec, got, err, want)
			}

			begin(h)
			b.Append(0, nil, []byte("v"))
			full, err := b.Finish()
			if err != nil || must(t, full).Codec() != codec {
				t.Fatalf("%s, %v: the next batch is %x, %v", name, codec, full, err)
			}
			var m records.Mapper
			got, _, err := m.Map(nil, full, func(records.Record, *records.Edit) bool { return false })
			if err != nil || len(got) != records.BatchHeaderSize || must(t, got).Attributes() != others {
				t.Errorf("%s, %v: mapped to %x, %v", name, codec, got, err)
			}
		}
	}
}
