package records

import (
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

func TestSmallBatchesBeginWithRoomForTheVectorWriter(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	value := make([]byte, 8000)
	for _, codec := range []Codec{None, LZ4} {
		h := NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(codec)
		for range 200 {
			var b Builder
			size, count := r.IntN(len(value)), 1+r.IntN(3)
			for batch := range 2 {
				b.Begin(h)
				room := len(b.data) - b.n
				for range count {
					b.Append(0, nil, value[:size])
				}
				if need := b.RecordsSize() + vector.RecordExcess; batch > 0 && room < need {
					t.Fatalf("%v: the second batch began with room for %d bytes, want %d", codec, room, need)
				}
				if _, err := b.Finish(); err != nil {
					t.Fatal(err)
				}
				b.Release()
			}
		}
	}
}
