package wire

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// plainVarint reads a uvarint of at most the given number of bits.
func plainVarint(b []byte, bits int) (v uint64, n int, err error) {
	for i, c := range b {
		if left := bits - 7*i; left < 7 && c >= 1<<left {
			return 0, 0, fastcodec.ErrVarint
		}
		if c < 0x80 {
			v, n = binary.Uvarint(b)
			return v, n, nil
		}
	}
	return 0, 0, fastcodec.ErrShort
}

// agree fails unless a reader has refused b with err, or has read the wanted value and size if err is nil.
func agree(t *testing.T, name string, b []byte, got int64, n int, want int64, size int, err error) {
	if fastcodec.ConsumeError(n) != err || err == nil && (n != size || got != want) {
		t.Fatalf("%s(%.40x) = %d, %d (%v); want %d, %d (%v)", name, b, got, n, fastcodec.ConsumeError(n), want, size, err)
	}
}

// sameBytes is like bytes.Equal, but nil differs from empty.
func sameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

func sameTags(a, b []fastcodec.Tag) bool {
	return slices.EqualFunc(a, b, func(a, b fastcodec.Tag) bool { return a.Number == b.Number && bytes.Equal(a.Data, b.Data) })
}

// FuzzCompactLength compares the readers of compact lengths, strings and bytes with plain ones. It
// also writes each length that it has read.
func FuzzCompactLength(f *testing.F) { fuzzPrefixes(f, checkCompact) }

// FuzzConsume compares the readers of varints, and of lengths, strings and bytes that aren't
// compact, with plain ones.
func FuzzConsume(f *testing.F) { fuzzPrefixes(f, checkConsume) }

// fuzzPrefixes checks each input and its short prefixes, since fast paths depend on how many bytes follow.
func fuzzPrefixes(f *testing.F, check func(*testing.T, []byte)) {
	for _, seed := range []string{"00", "0261", "8001", "808001", "ffffffff07", "8080808008", "8080808010", "ffffffffffffffffff01"} {
		f.Add(unhex(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for end := range min(len(b), 12) {
			check(t, b[:end:end])
		}
		check(t, b)
	})
}

func checkCompact(t *testing.T, b []byte) {
	want, size, err := plainLength(b, 0)
	if want > math.MaxInt32 {
		err = fastcodec.ErrCount
	}
	length, n := fastcodec.ConsumeCompactLength(b)
	agree(t, "ConsumeCompactLength", b, int64(length), n, want, size, err)
	if err == nil {
		shortest := binary.AppendUvarint(nil, uint64(want+1))
		got, size := fastcodec.AppendCompactLength(nil, length), fastcodec.SizeCompactLength(length)
		if !bytes.Equal(got, shortest) || size != len(shortest) {
			t.Fatalf("AppendCompactLength(%d) = %x with size %d, want %x", length, got, size, shortest)
		}
	}

	for i := range byteCodecs {
		if c := &byteCodecs[i]; c.prefix == 0 {
			c.checkConsume(t, b)
		}
	}
}

func checkConsume(t *testing.T, b []byte) {
	signed, _ := binary.Varint(b)
	_, size, err := plainVarint(b, 64)
	long, n := fastcodec.ConsumeVarlong(b)
	agree(t, "ConsumeVarlong", b, long, n, signed, size, err)

	want, size, err := plainVarint(b, 32)
	u, n := fastcodec.ConsumeUvarint(b)
	agree(t, "ConsumeUvarint", b, int64(u), n, int64(want), size, err)
	v, n := fastcodec.ConsumeVarint(b)
	agree(t, "ConsumeVarint", b, int64(v), n, signed, size, err)

	wantLength, size, err := plainLength(b, 2)
	length, n := fastcodec.ConsumeInt16Length(b)
	agree(t, "ConsumeInt16Length", b, int64(length), n, wantLength, size, err)
	wantLength, size, err = plainLength(b, 4)
	length, n = fastcodec.ConsumeInt32Length(b)
	agree(t, "ConsumeInt32Length", b, int64(length), n, wantLength, size, err)

	for i := range byteCodecs {
		if c := &byteCodecs[i]; c.prefix > 0 {
			c.checkConsume(t, b)
		}
	}
}

// checkAppend compares the writers of varints and compact lengths with encoding/binary. room is
// the spare capacity of dst.
func checkAppend(t *testing.T, v int64, room int) {
	dst := func() []byte { return make([]byte, 1, 1+room) }
	check := func(name string, got []byte, size int, want []byte) {
		if !bytes.Equal(got, want) || size != len(want)-1 {
			t.Fatalf("%s of %#x: %x with size %d, want %x", name, v, got, size, want)
		}
	}
	u, i, length := uint32(v), int32(v), int(min(int64(uint32(v))-1, math.MaxInt32))
	check("uvarint", fastcodec.AppendUvarint(dst(), u), fastcodec.SizeUvarint(u), binary.AppendUvarint(dst(), uint64(u)))
	check("varint", fastcodec.AppendVarint(dst(), i), fastcodec.SizeVarint(i), binary.AppendVarint(dst(), int64(i)))
	check("varlong", fastcodec.AppendVarlong(dst(), v), fastcodec.SizeVarlong(v), binary.AppendVarint(dst(), v))
	check("compact length", fastcodec.AppendCompactLength(dst(), length), fastcodec.SizeCompactLength(length),
		binary.AppendUvarint(dst(), uint64(int64(length)+1)))
}

// FuzzTagsAgainstModel compares ConsumeTags and AppendTags with a plain reader.
func FuzzTagsAgainstModel(f *testing.F) {
	for _, seed := range []string{"00", "010000", "0205016103026263ff", "ffffffff0f", "01ffffffff0f0161"} {
		f.Add(unhex(seed))
	}
	f.Fuzz(checkTags)
}

func checkTags(t *testing.T, b []byte) {
	want, size := tagSection(b)
	tags, n := fastcodec.ConsumeTags(b)
	if max(n, 0) != size || n == 0 || tags.Len() != len(want) {
		t.Fatalf("ConsumeTags(%x) = %d tags, %d; want %d, %d", b, tags.Len(), n, len(want), size)
	}
	got := tags.CopyTo(nil)
	if !sameTags(got, want) || !sameTags(tags.AppendTo(nil), want) {
		t.Fatalf("%x: read %v, want %v", b, got, want)
	}
	section := appendSection(nil, sorted(want))
	if written := fastcodec.AppendTags(nil, got); !bytes.Equal(written, section) || fastcodec.SizeTags(got) != len(section) || !sameTags(got, want) {
		t.Fatalf("%x: wrote %x with size %d, want %x", b, written, fastcodec.SizeTags(got), section)
	}
}

// tagSection reads a tagged field section. end is 0 if it is malformed.
func tagSection(b []byte) (tags []fastcodec.Tag, end int) {
	count, end, _ := plainVarint(b, 32)
	for range count {
		number, n, _ := plainVarint(b[end:], 32)
		size, m, err := plainVarint(b[end+n:], 32)
		if end += n + m; err != nil || size > uint64(len(b)-end) {
			return nil, 0
		}
		tags = append(tags, fastcodec.Tag{Number: uint32(number), Data: b[end:][:size]})
		end += int(size)
	}
	return tags, end
}
