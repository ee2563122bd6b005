package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// uvarint reads a uvarint of 32 bits with encoding/binary. n is 0 if b begins with none.
func uvarint(b []byte) (v uint64, n int) {
	v, n = binary.Uvarint(b)
	if n <= 0 || n > binary.MaxVarintLen32 || v > math.MaxUint32 {
		return 0, 0
	}
	return v, n
}

// agree fails unless both readers refuse b, or both read the same value from the same bytes.
func agree(t *testing.T, name string, b []byte, got int64, n int, want int64, size int) {
	t.Helper()
	if size <= 0 && n >= 0 || size > 0 && (n != size || got != want) {
		t.Fatalf("%s(%x) = %d, %d; want %d, %d", name, b, got, n, want, size)
	}
}

// FuzzConsume compares the readers of varints and compact lengths with encoding/binary.
func FuzzConsume(f *testing.F) {
	for _, seed := range []string{"00", "0261", "8001", "808001", "ffffffff07", "8080808008", "8080808010", "ffffffffffffffffff01"} {
		f.Add(unhex(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		// Fast paths depend on how many bytes follow.
		for end := range min(len(b), 12) {
			checkConsume(t, b[:end:end])
		}
		checkConsume(t, b)
	})
}

func checkConsume(t *testing.T, b []byte) {
	signed, size := binary.Varint(b)
	long, n := fastcodec.ConsumeVarlong(b)
	agree(t, "ConsumeVarlong", b, long, n, signed, size)

	want, size := uvarint(b)
	u, n := fastcodec.ConsumeUvarint(b)
	agree(t, "ConsumeUvarint", b, int64(u), n, int64(want), size)
	v, n := fastcodec.ConsumeVarint(b)
	agree(t, "ConsumeVarint", b, int64(v), n, signed, size)

	wantLength := int64(want) - 1
	if wantLength > math.MaxInt32 {
		size = 0
	}
	length, n := fastcodec.ConsumeCompactLength(b)
	agree(t, "ConsumeCompactLength", b, int64(length), n, wantLength, size)

	end := 0
	if size > 0 && wantLength <= int64(len(b)-size) {
		end = size + int(max(wantLength, 0))
	}
	content, n := fastcodec.ConsumeNullableCompactBytes(b)
	if length = len(content); content == nil {
		length = -1
	}
	agree(t, "ConsumeNullableCompactBytes", b, int64(length), n, wantLength, end)
}

// FuzzAppend compares the writers of varints and compact lengths with encoding/binary, for
// values around a power of two, which is where their sizes change.
func FuzzAppend(f *testing.F) {
	for power := range uint8(10) {
		f.Add(7*power, int64(0), power)
	}
	f.Fuzz(func(t *testing.T, power uint8, offset int64, room uint8) {
		for step := range int64(5) {
			v := 1<<(power%64) + offset + step - 2
			dst := func() []byte { return make([]byte, 1, 1+room%12) }
			check := func(name string, got []byte, size int, want []byte) {
				if !bytes.Equal(got, want) || size != len(want)-1 {
					t.Fatalf("%s of %#x: %x with size %d, want %x", name, v, got, size, want)
				}
			}
			u, i, length := uint32(v), int32(v), int(v&math.MaxInt32)-1
			check("uvarint", fastcodec.AppendUvarint(dst(), u), fastcodec.SizeUvarint(u), binary.AppendUvarint(dst(), uint64(u)))
			check("varint", fastcodec.AppendVarint(dst(), i), fastcodec.SizeVarint(i), binary.AppendVarint(dst(), int64(i)))
			check("varlong", fastcodec.AppendVarlong(dst(), v), fastcodec.SizeVarlong(v), binary.AppendVarint(dst(), v))
			check("compact length", fastcodec.AppendCompactLength(dst(), length), fastcodec.SizeCompactLength(length),
				binary.AppendUvarint(dst(), uint64(length+1)))
		}
	})
}

// FuzzTagsAgainstModel compares ConsumeTags and AppendTags with a plain reader.
func FuzzTagsAgainstModel(f *testing.F) {
	for _, seed := range []string{"00", "010000", "0205016103026263ff", "ffffffff0f", "01ffffffff0f0161"} {
		f.Add(unhex(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		equal := func(a, b fastcodec.Tag) bool { return a.Number == b.Number && bytes.Equal(a.Data, b.Data) }
		want, size := tagSection(b)
		tags, n := fastcodec.ConsumeTags(b)
		agree(t, "ConsumeTags", b, int64(tags.Len()), n, int64(len(want)), size)
		got := tags.CopyTo(nil)
		if !slices.EqualFunc(got, want, equal) || !slices.EqualFunc(tags.AppendTo(nil), want, equal) {
			t.Fatalf("%x: read %v, want %v", b, got, want)
		}
		slices.SortStableFunc(want, func(a, b fastcodec.Tag) int { return cmp.Compare(a.Number, b.Number) })
		if written, _ := tagSection(fastcodec.AppendTags(nil, got)); !slices.EqualFunc(written, want, equal) {
			t.Fatalf("%x: wrote %v, want %v", b, written, want)
		}
	})
}

// tagSection reads a tagged field section. end is 0 if it is malformed.
func tagSection(b []byte) (tags []fastcodec.Tag, end int) {
	count, end := uvarint(b)
	for range count {
		number, n := uvarint(b[end:])
		size, m := uvarint(b[end+n:])
		if end += n + m; m == 0 || size > uint64(len(b)-end) {
			return nil, 0
		}
		tags = append(tags, fastcodec.Tag{Number: uint32(number), Data: b[end:][:size]})
		end += int(size)
	}
	return tags, end
}
