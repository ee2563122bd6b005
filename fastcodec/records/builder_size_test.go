package records_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// The tests in this file hold the bounds in the comment of RecordsSize.

func TestRecordAddsNoMoreThanItsBound(t *testing.T) {
	// A varint of 5 bytes needs a length or count of 1<<27, which is too much for a test.
	large := make([]byte, 1<<20)
	for _, c := range []struct {
		name       string
		key, value []byte
		headers    []records.Header
		added      int // length, 16 for attributes and deltas, key length, value length, count, headers
	}{
		{"null", nil, nil, nil, 1 + 16 + 1 + 1 + 1},
		{"large", large, large, nil, 4 + 16 + 4 + 4 + 1},
		{"large headers", large, large, slices.Repeat([]records.Header{{Key: large, Value: large}}, 3), 4 + 16 + 4 + 4 + 1 + 3*8},
		{"many headers", large, large, make([]records.Header, 100_000), 4 + 16 + 4 + 4 + 3 + 100_000*2},
	} {
		content := len(c.key) + len(c.value)
		for _, h := range c.headers {
			content += len(h.Key) + len(h.Value)
		}
		for _, timestamp := range []int64{math.MinInt64, math.MaxInt64} {
			var b records.Builder
			b.Begin(records.NewBatchHeader())
			b.Append(0, nil, nil)
			before := b.RecordsSize()
			b.AppendAt(math.MaxInt32, timestamp, c.key, c.value, c.headers...)
			size := b.RecordsSize()
			if added, bound := size-before-content, 36+10*len(c.headers); added != c.added || added > bound {
				t.Errorf("%s: added %d bytes, want %d, and at most %d", c.name, added, c.added, bound)
			}
			if batch, err := b.Finish(); err != nil || len(batch) != size+records.BatchHeaderSize {
				t.Errorf("%s: %d bytes for records of %d: %v", c.name, len(batch), size, err)
			}
			b.Release()
		}
	}
}

func TestCompressionAddsNoMoreThanItsBound(t *testing.T) {
	noise := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for _, codec := range codecsOf(records.Magic2) {
		for _, level := range []int{0, 1, 9} {
			for _, n := range []int{0, 100, 5000, 1 << 16, len(noise)} {
				h := records.NewBatchHeader()
				h.Attributes = h.Attributes.WithCodec(codec)
				b := records.Builder{Level: level}
				b.Begin(h)
				b.Append(0, nil, noise[:n])
				size := b.RecordsSize()
				if batch, err := b.Finish(); err != nil || len(batch) > records.BatchHeaderSize+size+size/100+100 {
					t.Errorf("%v, level %d: %d bytes for records of %d: %v", codec, level, len(batch), size, err)
				}
				b.Release()
			}
		}
	}
}
