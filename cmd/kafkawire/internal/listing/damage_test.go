package listing

import (
	"encoding/binary"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Every other batch has a length that claims the rest of the segment.
func TestWrongLengthsCostLinearWork(t *testing.T) {
	const batches = 400
	var data []byte
	for offset := range int64(batches) {
		h := records.NewBatchHeader()
		h.BaseOffset = offset
		var b records.Builder
		b.Begin(h)
		b.Append(1, nil, []byte("value"))
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		data = append(data, batch...)
	}
	size := len(data) / batches
	for pos := 0; pos < len(data); pos += 2 * size {
		binary.BigEndian.PutUint32(data[pos+atLength:], uint32(len(data)-pos-overhead))
	}

	d := damage{data: data, ordered: true}
	for i := range batches {
		b, err := records.ParseBatch(data[i*size:])
		if err != nil {
			t.Fatal(err)
		}
		if err = d.checkCRC(b, i*size); (err == nil) != (i%2 == 1) {
			t.Fatalf("batch %d: error %v", i, err)
		}
		if err == nil {
			d.checkOffset(b, i*size)
		} else if n := d.extent(i*size, b.Size()); n != size {
			t.Fatalf("batch %d has %d bytes, want %d", i, n, size)
		}
	}
	if work := d.failed + d.checked; work > 10*int64(len(data)) {
		t.Errorf("checksums of %d bytes for a segment of %d", work, len(data))
	}
}
