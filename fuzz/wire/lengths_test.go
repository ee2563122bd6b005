package wire

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// FuzzRandomLengths reads and writes varints, strings, bytes and tagged fields at the limits of their encodings.
func FuzzRandomLengths(f *testing.F) {
	testenv.FuzzRandom(f, func(t *testing.T, r *rand.Rand) {
		for range 16 {
			b := make([]byte, r.IntN(testenv.Pick(r, 5, 11)))
			for i := range b {
				b[i] = testenv.Pick(r, 0x80, 0x80, 0x81, 0xff, 0xff, byte(r.Uint32())|0x80)
			}
			b = append(b, testenv.Pick(r, 0, 1, 2, 7, 8, 0x0f, 0x10, 0x7f, byte(r.Uint32())))
			whole := slices.Clip(append(b, text(r, testenv.Pick(r, 0, 1, 12))...))
			for _, input := range [][]byte{whole, slices.Clip(b[:len(b)-1])} {
				checkConsume(t, input)
				checkCompact(t, input)
			}

			v := testenv.Pick(r, 1<<r.IntN(64)+r.Int64N(5)-2, r.Int64()>>r.IntN(64))
			checkAppend(t, testenv.Pick(r, v, -v), r.IntN(12))
		}
		for _, c := range byteCodecs {
			n := testenv.Pick(r, r.IntN(4), r.IntN(300), 125+r.IntN(5), 1<<r.IntN(10)-r.IntN(2))
			if r.IntN(10) == 0 {
				n = 1<<testenv.Pick(r, 14, 15, 15, 16) - 2 + r.IntN(4)
			}
			c.check(t, r, testenv.Pick(r, nil, text(r, n), text(r, n), text(r, n)))
		}
		section := appendSection(nil, randomTags(r, testenv.Pick(r, 0, 1, 2, 3, 4, r.IntN(20), r.IntN(1+r.IntN(140)))))
		checkTags(t, section)
		checkTags(t, damage(r, section))
		checkFixed(t, text(r, r.IntN(18)))
	})
}

// byteCodec has the functions for one encoding of strings or bytes.
type byteCodec struct {
	name     string
	prefix   int // the size of the length, or 0 if it is compact
	isString bool
	nullable bool
	append   func(dst, b []byte) []byte
	consume  func([]byte) ([]byte, int)
	size     func(int) int
}

var byteCodecs = []byteCodec{
	{"String", 2, true, false, fastcodec.AppendString, fastcodec.ConsumeString, fastcodec.SizeString},
	{"NullableString", 2, true, true, fastcodec.AppendNullableString, fastcodec.ConsumeNullableString, fastcodec.SizeString},
	{"CompactString", 0, true, false, fastcodec.AppendCompactString, fastcodec.ConsumeCompactString, fastcodec.SizeCompactString},
	{"NullableCompactString", 0, true, true, fastcodec.AppendNullableCompactString, fastcodec.ConsumeNullableCompactString, fastcodec.SizeCompactString},
	{"Bytes", 4, false, false, fastcodec.AppendBytes, fastcodec.ConsumeBytes, fastcodec.SizeBytes},
	{"NullableBytes", 4, false, true, fastcodec.AppendNullableBytes, fastcodec.ConsumeNullableBytes, fastcodec.SizeBytes},
	{"CompactBytes", 0, false, false, fastcodec.AppendCompactBytes, fastcodec.ConsumeCompactBytes, fastcodec.SizeCompactBytes},
	{"NullableCompactBytes", 0, false, true, fastcodec.AppendNullableCompactBytes, fastcodec.ConsumeNullableCompactBytes, fastcodec.SizeCompactBytes},
}

// check writes content, and reads it back whole and damaged.
func (c *byteCodec) check(t *testing.T, r *rand.Rand, content []byte) {
	n := len(content)
	if c.nullable {
		n = lengthOf(content)
	}
	want := binary.BigEndian.AppendUint32(nil, uint32(n))[4-c.prefix:]
	if c.prefix == 0 {
		want = binary.AppendUvarint(nil, uint64(n+1))
	}
	want = slices.Clip(append(want, content...))
	c.checkConsume(t, want)
	c.checkConsume(t, damage(r, want))

	tooLong := c.isString && n > 32767
	defer func() {
		if p := recover(); tooLong != (p != nil) {
			t.Fatalf("Append%s of %d bytes: panic %v", c.name, n, p)
		}
	}()
	if got := c.append([]byte{7}, content); got[0] != 7 || !bytes.Equal(got[1:], want) || c.size(len(content)) != len(want) {
		t.Errorf("Append%s of %d bytes: %.20x with size %d, want 07%.19x", c.name, n, got, c.size(len(content)), want)
	}
}

// checkConsume compares the reader with a plain one.
func (c *byteCodec) checkConsume(t *testing.T, b []byte) {
	length, at, err := plainLength(b, c.prefix)
	var want []byte
	switch {
	case err != nil:
	case length < 0 && !c.nullable:
		err = fastcodec.ErrNull
	case length > 32767 && c.isString:
		err = fastcodec.ErrTooLong
	case length > int64(len(b)-at):
		err = fastcodec.ErrShort
	case length >= 0:
		want = b[at:][:length]
	}
	got, n := c.consume(b)
	agree(t, "Consume"+c.name, b, int64(lengthOf(got)), n, int64(lengthOf(want)), at+len(want), err)
	if !sameBytes(got, want) || cap(got) > len(got) {
		t.Fatalf("Consume%s(%.20x) = %.20x with a capacity of %d", c.name, b, got, cap(got))
	}
}

// plainLength reads a length of the given size, or a compact one if that is 0. Null is -1.
func plainLength(b []byte, size int) (length int64, n int, err error) {
	switch {
	case size == 0:
		v, n, err := plainVarint(b, 32)
		return int64(v) - 1, n, err
	case len(b) < size:
		return 0, 0, fastcodec.ErrShort
	case b[0] >= 0x80:
		return -1, size, nil
	}
	for _, c := range b[:size] {
		length = length<<8 | int64(c)
	}
	return length, size, nil
}

// checkFixed reads a UUID and a float64, and writes them again.
func checkFixed(t *testing.T, b []byte) {
	id, n := fastcodec.ConsumeUUID(b)
	if (n == 16) != (len(b) >= 16) || n >= 0 && (id.Hi != binary.BigEndian.Uint64(b) || !bytes.Equal(fastcodec.AppendUUID(nil, id), b[:16])) {
		t.Fatalf("ConsumeUUID(%x) = %v, %d", b, id, n)
	}
	v, n := fastcodec.ConsumeFloat64(b)
	if (n == 8) != (len(b) >= 8) || n >= 0 && !bytes.Equal(fastcodec.AppendFloat64(nil, v), b[:8]) {
		t.Fatalf("ConsumeFloat64(%x) = %v, %d", b, v, n)
	}
}
