package records

import (
	"bytes"
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/working"
)

func TestMapperWaitsOnlyBeforeALargeBatch(t *testing.T) {
	value := make([]byte, 1<<20)
	for codec := Gzip; codec <= Zstd; codec++ {
		for _, test := range []struct {
			mebibytes, waits int
			allowed          bool
			want             error
		}{{15, 0, false, nil}, {17, 1, true, nil}, {17, 1, false, ErrLimit}} {
			var b Builder
			h := NewBatchHeader()
			h.Attributes = h.Attributes.WithCodec(codec)
			b.Begin(h)
			for range test.mebibytes {
				b.Append(0, nil, value)
			}
			batch, err := b.Finish()
			if err != nil {
				t.Fatal(err)
			}
			var m Mapper
			waits, seen := 0, 0
			working.MappingOf(&m).Large = func() bool {
				waits++
				if m.reader.buffer.p != nil {
					t.Errorf("%v: it waits with a buffer", codec)
				}
				return test.allowed
			}
			_, _, err = m.Map(nil, batch, func(r Record, _ *Edit) bool {
				if bytes.Equal(r.Value(), value) {
					seen++
				}
				return true
			})
			if !errors.Is(err, test.want) || waits != test.waits || err == nil && seen != test.mebibytes {
				t.Errorf("%v, %+v: %d waits, %d records, %v", codec, test, waits, seen, err)
			}
			m.Release()
			b.Release()
		}
	}
}
