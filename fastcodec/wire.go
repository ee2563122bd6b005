package fastcodec

import (
	"encoding/binary"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/internal/fault"
)

// Consume functions read a value from the front of b and return it with the number of
// bytes read, or a negative number for ConsumeError. Strings and bytes alias b, with their
// capacity clipped; nil is null, an empty slice isn't.
//
// Numbers of fixed size have no functions here: use binary.BigEndian.

// AppendCompactLength appends a compact length or count: n+1 as a uvarint. n is -1 for
// null, and at most 2^31-1.
func AppendCompactLength(dst []byte, n int) []byte { return AppendUvarint(dst, uint32(n)+1) }

// ConsumeCompactLength reads a compact length or count; -1 is null. 2^31 or more is
// ErrCount: Kafka would read a negative number. The length isn't compared with the
// remaining bytes.
func ConsumeCompactLength(b []byte) (length, n int) {
	// As in ConsumeUvarint, with 1 subtracted.
	length, n = lengthOr(b, func(b []byte) (int, int) {
		if len(b) > 1 {
			v := int(b[0]) + int(b[1])<<7
			if b[1] < 0x80 {
				return v - 0x81, 2
			}
			if len(b) > 2 {
				if v += int(b[2]) << 14; b[2] < 0x80 {
					return v - 0x4081, 3
				}
				if len(b) > 3 {
					if v += int(b[3]) << 21; b[3] < 0x80 {
						return v - 0x204081, 4
					}
					if len(b) > 4 {
						if v := int64(v) + int64(b[4])<<28 - 0x10204081; v <= math.MaxInt32 {
							return int(v), 5
						}
						if b[4] < 0x10 {
							return 0, fault.CodeCount
						}
						return 0, fault.CodeVarint
					}
				}
			}
		}
		return 0, fault.CodeShort
	})
	return
}

// lengthOr reads a compact length of one byte, and leaves others to long.
func lengthOr(b []byte, long func([]byte) (int, int)) (length, n int) {
	if len(b) > 0 && b[0] < 0x80 {
		return int(b[0]) - 1, 1
	}
	length, n = long(b)
	return
}

// SizeCompactLength returns the number of bytes that [AppendCompactLength] appends.
func SizeCompactLength(n int) int { return SizeUvarint(uint32(n) + 1) }

// Sizes of the lengths and counts in versions that aren't flexible.
const (
	SizeInt16Length = 2
	SizeInt32Length = 4
)

// AppendInt16Length appends the length of a string in versions that aren't flexible. n is
// -1 for null, and at most MaxString.
func AppendInt16Length(dst []byte, n int) []byte {
	return binary.BigEndian.AppendUint16(dst, uint16(n))
}

// ConsumeInt16Length reads the length of a string. It returns -1, null, for every negative
// one.
func ConsumeInt16Length(b []byte) (length, n int) {
	if len(b) < SizeInt16Length {
		return 0, fault.CodeShort
	}
	return max(int(int16(binary.BigEndian.Uint16(b))), -1), SizeInt16Length
}

// AppendInt32Length appends a length or count in versions that aren't flexible. n is -1
// for null, and at most 2^31-1.
func AppendInt32Length(dst []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(n))
}

// ConsumeInt32Length reads a length or count. It returns -1, null, for every negative one.
// The length isn't compared with the remaining bytes.
func ConsumeInt32Length(b []byte) (length, n int) {
	if len(b) < SizeInt32Length {
		return 0, fault.CodeShort
	}
	return max(int(int32(binary.BigEndian.Uint32(b))), -1), SizeInt32Length
}

// AppendString appends a string with an int16 length. It panics if s has more than
// MaxString bytes.
func AppendString(dst, s []byte) []byte {
	checkString(s)
	return append(AppendInt16Length(dst, len(s)), s...)
}

// AppendNullableString is like AppendString, but writes nil as null.
func AppendNullableString(dst, s []byte) []byte {
	if s == nil {
		return AppendInt16Length(dst, -1)
	}
	return AppendString(dst, s)
}

// ConsumeString reads a string with an int16 length; null is ErrNull.
func ConsumeString(b []byte) (s []byte, n int) { return notNull(ConsumeNullableString(b)) }

// ConsumeNullableString reads a string with an int16 length, or null.
func ConsumeNullableString(b []byte) (s []byte, n int) {
	length, n := ConsumeInt16Length(b)
	return content(b, length, n)
}

// SizeString returns the number of bytes that [AppendString] appends for
// a string of n bytes. For null, n is 0.
func SizeString(n int) int { return SizeInt16Length + n }

// AppendCompactString appends a string with a compact length. It panics if s has more than
// MaxString bytes.
func AppendCompactString(dst, s []byte) []byte {
	checkString(s)
	return append(AppendCompactLength(dst, len(s)), s...)
}

// AppendNullableCompactString is like AppendCompactString, but writes nil as null.
func AppendNullableCompactString(dst, s []byte) []byte {
	if s == nil {
		return append(dst, 0)
	}
	return AppendCompactString(dst, s)
}

// ConsumeCompactString reads a string with a compact length. Null is ErrNull, a length
// above MaxString is ErrTooLong.
func ConsumeCompactString(b []byte) (s []byte, n int) {
	return notNull(ConsumeNullableCompactString(b))
}

// ConsumeNullableCompactString is like ConsumeCompactString, but reads null as nil.
func ConsumeNullableCompactString(b []byte) (s []byte, n int) {
	v, n := ConsumeUvarint(b)
	if v > MaxString+1 {
		return nil, fault.CodeTooLong
	}
	return content(b, int(v)-1, n)
}

// SizeCompactString returns the number of bytes that [AppendCompactString] appends for
// a string of n bytes. For null, n is 0.
func SizeCompactString(n int) int { return SizeCompactLength(n) + n }

// AppendBytes appends bytes with an int32 length. It panics if p has more than 2^31-1
// bytes.
func AppendBytes(dst, p []byte) []byte {
	checkBytes(p)
	return append(AppendInt32Length(dst, len(p)), p...)
}

// AppendNullableBytes is like AppendBytes, but writes nil as null.
func AppendNullableBytes(dst, p []byte) []byte {
	if p == nil {
		return AppendInt32Length(dst, -1)
	}
	return AppendBytes(dst, p)
}

// ConsumeBytes reads bytes with an int32 length; null is ErrNull.
func ConsumeBytes(b []byte) (p []byte, n int) { return notNull(ConsumeNullableBytes(b)) }

// ConsumeNullableBytes reads bytes with an int32 length, or null.
func ConsumeNullableBytes(b []byte) (p []byte, n int) {
	length, n := ConsumeInt32Length(b)
	return content(b, length, n)
}

// SizeBytes returns the number of bytes that [AppendBytes] appends for
// n bytes. For null, n is 0.
func SizeBytes(n int) int { return SizeInt32Length + n }

// AppendCompactBytes appends bytes with a compact length. It panics if p has more than
// 2^31-1 bytes.
func AppendCompactBytes(dst, p []byte) []byte {
	checkBytes(p)
	return append(AppendCompactLength(dst, len(p)), p...)
}

// AppendNullableCompactBytes is like AppendCompactBytes, but writes nil as null.
func AppendNullableCompactBytes(dst, p []byte) []byte {
	if p == nil {
		return append(dst, 0)
	}
	return AppendCompactBytes(dst, p)
}

// ConsumeCompactBytes reads bytes with a compact length; null is ErrNull.
func ConsumeCompactBytes(b []byte) (p []byte, n int) {
	return notNull(ConsumeNullableCompactBytes(b))
}

// ConsumeNullableCompactBytes reads bytes with a compact length, or null.
func ConsumeNullableCompactBytes(b []byte) (p []byte, n int) {
	v, n := ConsumeUvarint(b)
	if v > 1<<31 {
		return nil, fault.CodeShort
	}
	return content(b, int(v)-1, n)
}

// SizeCompactBytes returns the number of bytes that [AppendCompactBytes] appends for
// n bytes. For null, n is 0.
func SizeCompactBytes(n int) int { return SizeCompactLength(n) + n }

// SizeUUID is the number of bytes that AppendUUID appends.
const SizeUUID = 16

// AppendUUID appends a UUID.
func AppendUUID(dst []byte, u UUID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, u.Hi), u.Lo)
}

// ConsumeUUID reads a UUID.
func ConsumeUUID(b []byte) (u UUID, n int) {
	if len(b) < SizeUUID {
		return UUID{}, fault.CodeShort
	}
	return UUID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, SizeUUID
}

// SizeFloat64 is the number of bytes that [AppendFloat64] appends.
const SizeFloat64 = 8

// AppendFloat64 appends a float64 (IEEE 754).
func AppendFloat64(dst []byte, v float64) []byte {
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(v))
}

// ConsumeFloat64 reads a float64.
func ConsumeFloat64(b []byte) (v float64, n int) {
	if len(b) < 8 {
		return 0, fault.CodeShort
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b)), 8
}

// content returns the length bytes of b after offset at, and the offset after them. If at
// is negative, it is an error; if length is, the content is null.
func content(b []byte, length, at int) ([]byte, int) {
	if at < 0 || length < 0 {
		return nil, at
	}
	if length > len(b)-at {
		return nil, fault.CodeShort
	}
	end := at + length
	return b[at:end:end], end
}

// notNull makes null an error.
func notNull(p []byte, n int) ([]byte, int) {
	if p == nil && n >= 0 {
		return nil, fault.CodeNull
	}
	return p, n
}

func checkString(s []byte) {
	if len(s) > MaxString {
		panic("fastcodec: string of more than 32767 bytes")
	}
}

func checkBytes(p []byte) {
	if uint64(len(p)) > math.MaxInt32 {
		panic("fastcodec: more than 2^31-1 bytes")
	}
}
