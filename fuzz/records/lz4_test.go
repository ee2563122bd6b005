package records

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/pierrec/lz4/v4"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// FuzzLZ4Batches builds an lz4 batch, and reads it with a Strict Reader and with the library's reader
// of frames. The fuzzer can't see the branches of the library's assembly, so the input is a recipe for
// long and far matches: after the text, each four bytes of steps add some noise, and then a repeat of
// earlier bytes.
func FuzzLZ4Batches(f *testing.F) {
	f.Add([]byte(`{"id":1,"state":"new"},{"id":2,"state":"new"}`), []byte{}, uint8(0))
	f.Add([]byte("x"), []byte{14, 9, 0, 18, 200, 77, 1, 255, 0, 1, 0, 40, 255, 0, 200, 4, 12, 0, 0, 0}, uint8(2))
	f.Add([]byte{}, bytes.Repeat([]byte{230, 7, 9, 255}, 10), uint8(1)) // two blocks
	const maxValue = 140 << 10
	noise := make([]byte, 2*maxValue)
	rand.NewChaCha8([32]byte{}).Read(noise)
	length := func(b byte) int { return int(b) + max(int(b)-200, 0)*97 }
	frames := lz4.NewReader(nil)
	f.Fuzz(func(t *testing.T, text, steps []byte, level uint8) {
		value := bytes.Clone(text)
		for ; len(steps) >= 4 && len(value) < maxValue; steps = steps[4:] {
			value = append(value, noise[len(value):][:length(steps[0])]...)
			offset := min(1+int(binary.LittleEndian.Uint16(steps[1:])), len(value))
			for i := 0; offset > 0 && i < length(steps[3]); i++ {
				value = append(value, value[len(value)-offset])
			}
		}
		b := records.Builder{Level: int(level % 4)}
		defer b.Release()
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(records.LZ4)
		b.Begin(h)
		b.Append(0, nil, value)
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}

		r := records.Reader{Strict: true}
		defer r.Release()
		r.Open(batch)
		if !r.Next() || !bytes.Equal(r.Record().Value(), value) {
			t.Fatalf("a value of %d bytes isn't read back: %v", len(value), r.Err())
		}
		frames.Reset(bytes.NewReader(batch[records.BatchHeaderSize:]))
		plain, err := io.ReadAll(frames)
		if err != nil || !bytes.Equal(plain, r.Decompressed()) {
			t.Fatalf("the library reads %d bytes and error %v, want the Reader's %d", len(plain), err, len(r.Decompressed()))
		}
	})
}
