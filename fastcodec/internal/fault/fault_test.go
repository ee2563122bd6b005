package fault

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

func TestDiagnose(t *testing.T) {
	for _, c := range []struct {
		in                 string
		kind               Kind
		size               int
		err                error
		refused, remaining int64
	}{
		{"\x00", Fixed, 2, Short, 2, 1},
		{"", Fixed, 16, Short, 16, 0},
		{"\x80", Uvarint, 0, Short, 2, 1},
		{"\xff\xff\xff\xff\x1f", Uvarint, 0, Varint, 0, 5},
		{"\x00", String16, 0, Short, 2, 1},
		{"\x00\x03ab", String16, 0, Short, 3, 2},
		{"\xff\xff", String16, 0, Null, 0, 0},
		{"\x00\x03ab", String16Nullable, 0, Short, 3, 2},
		{"\x00\x00\x00", Bytes32, 0, Short, 4, 3},
		{"\xff\xff\xff\xfe", Bytes32, 0, Null, 0, 0},
		{"\x00\x00\x00\x01", Bytes32Nullable, 0, Short, 1, 0},
		{"\x00\x00\x00", Count32, 4, Short, 4, 3},
		{"\xff\xff\xff\xff", Count32, 4, Null, 0, 0},
		{"\x08\x00\x00\x00", Count32, 4, Count, 1 << 27, 0},
		{"\x00\x00\x00\x02abcd", Count32Nullable, 0, Count, 2, 4},
		{"", CompactString, 0, Short, 1, 0},
		{"\x00", CompactString, 0, Null, 0, 0},
		{"\x80\x00", CompactString, 0, Null, 0, 0},
		{"\x04ab", CompactString, 0, Short, 3, 2},
		{"\x81\x80\x02ab", CompactString, 0, TooLong, 32768, 2},
		{"\xff\xff\xff\xff\x0f", CompactStringNullable, 0, TooLong, 1<<32 - 2, 0},
		{"\x80\x80\x02ab", CompactStringNullable, 0, Short, 32767, 2},
		{"\x00", CompactBytes, 0, Null, 0, 0},
		{"\xff\xff\xff\xff\x0f", CompactBytesNullable, 0, Short, 1<<32 - 2, 0},
		{"\x80\x80\x80\x80\x80\x00", CompactBytes, 0, Varint, 0, 6},
		{"\x00", CompactCount, 1, Null, 0, 0},
		{"\xff\xff\xff\xff\x0f", CompactCount, 1, Count, 1<<32 - 2, 0},
		{"\x03\x00", CompactCountNullable, 0, Count, 2, 1},
		{"\x80", CompactCount, 0, Short, 2, 1},
		{"\x02\x00\x00", TagCount, 0, Count, 2, 2},
		{"", TagCount, 0, Short, 1, 0},
		{"\x80", TagNumber, 0, Short, 2, 1},
		{"\x80", TagPayloadSize, 0, Short, 2, 1},
		{"\x05abcd", TagPayloadSize, 0, TagSize, 5, 4},
		{"abcde", TagMismatch, 0, TagSize, 0, 5},
		{"", TagTwice, 0, TagRepeated, 0, 0},
		{"", Index, 0, IndexLimit, 0, 0},
		{"xyz", Left, 0, Trailing, 3, 3},
	} {
		in := append([]byte("before"), c.in...)
		b, free := pages.Guarded(in)
		err, refused, remaining := Diagnose(b, len("before"), c.kind, c.size)
		if err != c.err || refused != c.refused || remaining != c.remaining {
			t.Errorf("kind %d of %x: %v, %d, %d; want %v, %d, %d", c.kind, c.in, err, refused, remaining, c.err, c.refused, c.remaining)
		}
		if n := testenv.Allocations(10, func() { Diagnose(b, len("before"), c.kind, c.size) }); n != 0 {
			t.Errorf("kind %d: %v allocations", c.kind, n)
		}
		free()
	}
}

func TestDiagnoseIsTotal(t *testing.T) {
	for k := range Kind(255) {
		for _, in := range []string{"", "\x00", "\x01", "\x7f\xff\xff\xff\xff", "\xff\xff\xff\xff\x0f"} {
			for off := -1; off <= len(in)+1; off++ {
				b, free := pages.Guarded([]byte(in))
				if err, _, remaining := Diagnose(b, off, k, -1); err == nil || remaining < 0 || remaining > int64(len(in)) {
					t.Errorf("kind %d of %x at %d: %v, %d remaining", k, in, off, err, remaining)
				}
				free()
			}
		}
	}
}

func TestFixedField(t *testing.T) {
	const fields = "PartitionIndex:4 ErrorCode:2 LeaderEpoch:4@5+ Old:4@0-2 One:1@3 Id:16"
	for _, c := range []struct {
		version   int16
		have      int
		field     string
		at, sizes int
	}{
		{0, 0, "PartitionIndex", 100, 4}, {0, 3, "PartitionIndex", 100, 4}, {0, 4, "ErrorCode", 104, 2}, {0, 6, "Old", 106, 4},
		{2, 10, "Id", 110, 16}, {3, 6, "One", 106, 1}, {3, 7, "Id", 107, 16}, {4, 6, "Id", 106, 16}, {5, 9, "LeaderEpoch", 106, 4},
		{5, 25, "Id", 110, 16}, {5, 26, "", 126, 0}, {0, 26, "", 126, 0}, {32767, 6, "LeaderEpoch", 106, 4},
	} {
		field, at, size := FixedField(fields, c.version, 100, c.have)
		if field != c.field || at != c.at || size != c.sizes {
			t.Errorf("v%d, %d bytes: %s at %d, %d bytes; want %s at %d, %d", c.version, c.have, field, at, size, c.field, c.at, c.sizes)
		}
	}
}

func TestReason(t *testing.T) {
	for code, want := range map[int]error{
		0: nil, 5: nil, CodeShort: Short, CodeVarint: Varint, CodeNull: Null, CodeTooLong: TooLong, CodeCount: Count, CodeTagSize: TagSize,
		-100: Varint,
	} {
		if got := Reason(code); !errors.Is(got, want) {
			t.Errorf("%d: %v, want %v", code, got, want)
		}
	}
}
