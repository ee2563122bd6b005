package records

import (
	"bytes"
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

// need returns those of the kernels that are enabled. Without any, a target would compare a
// function with itself, so it is skipped.
func need(f *testing.F, kernels ...vector.Kernels) (enabled []vector.Kernels) {
	for _, kernel := range kernels {
		if kernel.Enabled() {
			f.Log("running", kernel)
			enabled = append(enabled, kernel)
		}
	}
	if enabled == nil {
		f.Skipf("this processor or build doesn't use %v", kernels[len(kernels)-1])
	}
	return enabled
}

// FuzzVectorCRC compares each checksum in assembly with that of hash/crc32. The input is repeated,
// so that it also gets long.
func FuzzVectorCRC(f *testing.F) {
	kernels := need(f, vector.ChecksumAVX512, vector.ChecksumAVX2)
	f.Add(uint32(0), []byte("123456789"), uint8(0), uint8(0))
	f.Add(uint32(0xdeadbeef), []byte("0123456789abcdefghijklmnopqrstuvwxyz"), uint8(20), uint8(3))
	table := crc32.MakeTable(crc32.Castagnoli)
	f.Fuzz(func(t *testing.T, crc uint32, piece []byte, repeats, skip uint8) {
		p := bytes.Repeat(piece, 1+int(repeats))
		p = p[min(int(skip), len(p)):]
		want := crc32.Update(crc, table, p)
		for _, kernel := range kernels {
			var got uint32
			vector.Only(kernel, func() { got = vector.UpdateCRC(crc, p) })
			if got != want {
				t.Fatalf("%v, %d bytes after %#x: got %#x, want %#x", kernel, len(p), crc, got, want)
			}
		}
	})
}

// FuzzVectorRecords compares the records that a Builder writes in assembly with those that it
// writes in Go. Each byte of sizes stands for a key or value: the record's, then its headers'.
func FuzzVectorRecords(f *testing.F) {
	need(f, vector.RecordsAVX2)
	f.Add(int8(0), int32(0), int64(0), []byte{0, 100}, uint16(0))
	f.Add(int8(-1), int32(-70), int64(1<<40), []byte{15, 230, 8, 0, 1, 40}, uint16(4000))
	noise := make([]byte, 1<<17)
	rand.NewChaCha8([32]byte{}).Read(noise)
	f.Fuzz(func(t *testing.T, attributes int8, offsetDelta int32, timestampDelta int64, sizes []byte, at uint16) {
		fields := make([][]byte, max(2, (len(sizes)+1)&^1))
		for i, size := range sizes {
			n := int(size) - 1
			if n > 200 {
				n = (n-200)*152 + int(at%152) // to beyond 8 KiB
			}
			if n >= 0 {
				fields[i] = noise[int(at)+i%1000:][:n]
			}
		}
		d := records.RecordData{Attributes: attributes, OffsetDelta: offsetDelta, TimestampDelta: timestampDelta, Key: fields[0], Value: fields[1]}
		for i := 2; i < min(len(fields), 200); i += 2 {
			d.Headers = append(d.Headers, records.Header{Key: fields[i], Value: fields[i+1]})
		}
		build := func(b *records.Builder) []byte {
			b.BeginExact(records.NewBatchHeader())
			for range 3 { // the first ones make the buffer grow, which is always done in Go
				b.AppendRecord(&d)
			}
			batch, err := b.Finish()
			if err != nil {
				t.Fatal(err)
			}
			return batch
		}
		var fast, twin records.Builder
		defer fast.Release()
		defer twin.Release()
		var want []byte
		vector.Only(0, func() { want = build(&twin) })
		if got := build(&fast); !bytes.Equal(got, want) {
			t.Fatalf("got  %x\nwant %x", got, want)
		}
	})
}
