package records

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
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

func TestBuilderGrowsBeyondTheLargestPooledBuffer(t *testing.T) {
	testenv.NeedMemory(t)
	if testenv.Race {
		t.Skip("the race detector multiplies the memory")
	}
	full, want := make([]byte, 128<<20), batchOf(t, RecordData{}).data
	for _, room := range []int{BatchHeaderSize, BatchHeaderSize - 1} { // the record or the header doesn't fit
		var b Builder
		b.out.Block = &pool.Block{B: full[:len(full)-room]}
		b.BeginExact(NewBatchHeader())
		b.AppendRecord(&RecordData{})
		if got, err := b.Finish(); err != nil || !bytes.Equal(got, want) {
			t.Errorf("room for %d bytes: %x, %v, want %x", room, got, err, want)
		}
	}
}
