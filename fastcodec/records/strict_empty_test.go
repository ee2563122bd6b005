package records_test

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Java's consumer opens the decompressor before it looks at the record count. Only that of zstd
// accepts no data, and all accept an empty stream.
func TestStrictRefusesTheEmptyBatchesThatStopJava(t *testing.T) {
	for _, c := range []struct {
		codec   records.Codec
		data    string
		refused bool
	}{
		{records.None, "", false},
		{records.Gzip, "", true},
		{records.Snappy, "", true},
		{records.LZ4, "", true},
		{records.Zstd, "", false},
		{records.Gzip, "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00", false},
		{records.Snappy, "\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01", false},
		{records.LZ4, "\x04\x22\x4d\x18\x60\x40\x82\x00\x00\x00\x00", false},
		{records.Zstd, "\x28\xb5\x2f\xfd\x20\x00\x01\x00\x00", false},
	} {
		field := rawBatch(records.Attributes(c.codec), 0, []byte(c.data))
		for _, strict := range []bool{false, true} {
			var want error
			if strict && c.refused {
				want = records.ErrCompressed
			}
			r := records.Reader{Strict: strict}
			r.Open(field)
			if r.Next() || !errors.Is(r.Err(), want) {
				t.Errorf("%v %x, Strict %v: Open: %v, want %v", c.codec, c.data, strict, r.Err(), want)
			}
			if err := r.OpenChecked(must(t, field)); !errors.Is(err, want) {
				t.Errorf("%v %x, Strict %v: OpenChecked: %v, want %v", c.codec, c.data, strict, err, want)
			}
			m := records.Mapper{Strict: strict}
			if _, _, err := m.Map(nil, field, func(records.Record, *records.Edit) bool { return true }); !errors.Is(err, want) {
				t.Errorf("%v %x, Strict %v: Map: %v, want %v", c.codec, c.data, strict, err, want)
			}
		}
	}
}
