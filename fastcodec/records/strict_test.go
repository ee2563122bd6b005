package records

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
)

type strictCase struct {
	name  string
	codec Codec
	data  []byte
	cause error // nil if Kafka 4.4 reads it
}

// strictCases returns many compressed forms of one record, whose value is 30 zeros.
func strictCases() []strictCase {
	plain := append([]byte{72, 0, 0, 0, 1, 60}, make([]byte, 31)...)
	front := plain[:7:7] // up to the first zero of the value
	snappy := s2.EncodeSnappy(nil, plain)
	repeat := slices.Concat([]byte{37, 6 << 2}, front, []byte{25<<2 | 2, 1, 0}, []byte{1, 0})
	xerial := func(versions string, blocks ...[]byte) []byte {
		b := []byte(xerialMagic + versions)
		for _, block := range blocks {
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(block))), block...)
		}
		return b
	}
	lz4 := func(flags byte, kind uint32, blocks ...[]byte) []byte {
		b := append(binary.LittleEndian.AppendUint32(nil, lz4Magic), lz4Version|flags, lz4BlockSizeID)
		b = append(b, lz4HeaderChecksum(b[4:]))
		for _, block := range blocks {
			b = append(binary.LittleEndian.AppendUint32(b, kind|uint32(len(block))), block...)
		}
		return append(b, 0, 0, 0, 0)
	}
	stored := func(blocks ...[]byte) []byte { return lz4(lz4Independent, lz4Uncompressed, blocks...) }
	ending := func(literals byte) []byte {
		return lz4(lz4Independent, 0, slices.Concat([]byte{0x7f}, front, []byte{1, 0, 11 - literals, literals << 4}, make([]byte, literals)))
	}
	zstd := func(window byte, content []byte) []byte {
		block := len(content)<<3 | 1
		return append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, window, byte(block), byte(block >> 8), 0}, content...)
	}
	skippable := []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 'x'}
	return []strictCase{
		{"snappy block", Snappy, snappy, nil},
		{"xerial", Snappy, xerial(xerialVersions, snappy), nil},
		{"xerial with little-endian versions", Snappy, xerial("\x01\x00\x00\x00\x01\x00\x00\x00", snappy), nil},
		{"xerial version 0", Snappy, xerial("\x00\x00\x00\x00\x00\x00\x00\x00", snappy), nil},
		{"S2 block", Snappy, repeat, errS2},
		{"S2 in the second xerial block", Snappy, xerial(xerialVersions, []byte{0}, repeat), errS2},
		{"lz4 in two blocks", LZ4, stored(front, plain[7:]), nil},
		{"lz4 before frames without data", LZ4, slices.Concat(stored(plain), skippable, stored()), nil},
		{"lz4 in two frames", LZ4, slices.Concat(stored(front), stored(plain[7:])), errLZ4Frames},
		{"lz4 after a skippable frame", LZ4, slices.Concat(skippable, stored(plain)), errLZ4Frames},
		{"lz4 with linked blocks", LZ4, lz4(0, lz4Uncompressed, plain), errLZ4Linked},
		{"lz4 with an empty block", LZ4, stored(front, nil, plain[7:]), errLZ4Empty},
		{"lz4 that ends in 5 literals", LZ4, ending(5), nil},
		{"lz4 that ends in 1 literal", LZ4, ending(1), errLZ4End},
		{"zstd window of 128 MiB", Zstd, slices.Concat(skippable, zstd(17<<3, plain)), nil},
		{"zstd window of 144 MiB", Zstd, zstd(17<<3|1, plain), errZstdWindow},
		{"zstd window of 256 MiB in the second frame", Zstd, slices.Concat(zstd(0, front), zstd(18<<3, plain[7:])), errZstdWindow},
	}
}

func compressedBatch(codec Codec, count int, data []byte) Batch {
	h, b := NewBatchHeader(), append(make([]byte, BatchHeaderSize), data...)
	h.Attributes = h.Attributes.WithCodec(codec)
	h.write(b, count)
	return Batch{data: b}
}

func TestCompressionThatKafkaRefusesIsReadUnlessStrict(t *testing.T) {
	for _, c := range strictCases() {
		t.Run(c.name, func(t *testing.T) {
			batch := compressedBatch(c.codec, 1, c.data)
			var r Reader
			if err := r.OpenChecked(batch); err != nil || !r.Next() || !bytes.Equal(r.Record().Value(), make([]byte, 30)) {
				t.Fatalf("got %x, %v", r.Record().Value(), err)
			}
			r.Strict = true
			m := Mapper{Strict: true}
			_, _, mapErr := m.MapBatch(nil, batch, func(Record, *Edit) bool { return true })
			for _, err := range []error{r.OpenChecked(batch), mapErr} {
				if !errors.Is(err, c.cause) || errors.Is(err, ErrCompressed) != (c.cause != nil) {
					t.Errorf("with Strict: %v, want %v", err, c.cause)
				}
			}
		})
	}
}

func TestStrictAcceptsWhatABuilderCompresses(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	r := Reader{Strict: true}
	for i := range 200 {
		plain := batchOf(t, edgeRecord(random), edgeRecord(random)).data[BatchHeaderSize:]
		for codec := Snappy; codec <= Zstd; codec++ {
			data, err := appendCompressed(nil, plain, codec, Magic2, i%3)
			if err == nil {
				err = r.OpenChecked(compressedBatch(codec, 2, data))
			}
			if err != nil {
				t.Fatalf("%v, level %d: %v", codec, i%3, err)
			}
		}
	}
}
