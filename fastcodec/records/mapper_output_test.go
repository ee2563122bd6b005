package records_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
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

func TestMapperChangesNoByteAfterItsResult(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	noise := make([]byte, 6000)
	for i := range noise {
		noise[i] = byte(r.Uint32())
	}
	values := [][]byte{sampleValue, noise, []byte(base64.StdEncoding.EncodeToString(noise))} // gzip compresses the last twice
	edits := map[string]func(records.Record, *records.Edit) bool{
		"keep":      func(records.Record, *records.Edit) bool { return true },
		"drop all":  func(records.Record, *records.Edit) bool { return false },
		"drop last": func(r records.Record, _ *records.Edit) bool { return r.Offset() == 0 },
		"set key": func(_ records.Record, e *records.Edit) bool {
			e.ReplaceKey([]byte("key"))
			return true
		},
		"add header": func(_ records.Record, e *records.Edit) bool {
			e.AddHeader([]byte("a"), noise[:9])
			return true
		},
	}
	var b records.Builder
	defer b.Release()
	m := records.Mapper{Level: 1}
	defer m.Release()
	for _, codec := range codecsOf(records.Magic2) {
		for i, value := range values {
			h := records.NewBatchHeader()
			h.Attributes = h.Attributes.WithCodec(codec)
			b.Begin(h)
			b.Append(0, nil, value)
			b.Append(0, nil, sampleValue)
			field, err := b.Finish()
			if err != nil {
				t.Fatal(err)
			}
			for name, edit := range edits {
				buf := bytes.Repeat([]byte{0xee}, 20_000)
				out, _, err := m.Map(buf[:0], field, edit)
				if n := len(buf) - len(out) - bytes.Count(buf[len(out):], []byte{0xee}); err != nil || n > 0 {
					t.Errorf("%v, value %d, %s: error %v, and %d bytes after the result", codec, i, name, err, n)
				}
			}
		}
	}
}
