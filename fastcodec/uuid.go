package fastcodec

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
)

// UUID identifies a topic, a log directory or a client. It can be compared and used as the
// key of a map. Kafka writes the zero UUID for none.
type UUID struct {
	Hi, Lo uint64 // the first and the last 8 bytes, big-endian
}

// ErrUUID is the error of ParseUUID.
var ErrUUID = errors.New("not a UUID: want 22 characters of base64 or 32 hex digits")

// UUIDFrom returns the UUID of 16 bytes in wire order.
func UUIDFrom(b [16]byte) UUID {
	return UUID{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
}

// ParseUUID returns the UUID of a text. It accepts Kafka's form, as Base64 returns it, and
// 32 hex digits with or without the dashes of String.
func ParseUUID(text string) (UUID, error) {
	var b [16]byte
	if len(text) == 22 {
		// 22 characters have 132 bits. Strict requires the last 4 to be zero.
		n, err := base64.RawURLEncoding.Strict().Decode(b[:], []byte(text))
		if err != nil || n != 16 {
			return UUID{}, ErrUUID
		}
		return UUIDFrom(b), nil
	}
	digits := make([]byte, 0, 32)
	for i := 0; i < len(text); i++ {
		if len(text) == 36 && (i == 8 || i == 13 || i == 18 || i == 23) {
			if text[i] != '-' {
				return UUID{}, ErrUUID
			}
			continue
		}
		if len(digits) == 32 {
			return UUID{}, ErrUUID
		}
		digits = append(digits, text[i])
	}
	if len(digits) != 32 {
		return UUID{}, ErrUUID
	}
	if _, err := hex.Decode(b[:], digits); err != nil {
		return UUID{}, ErrUUID
	}
	return UUIDFrom(b), nil
}

// IsZero reports whether u is the zero UUID.
func (u UUID) IsZero() bool { return u == UUID{} }

// Bytes returns the 16 bytes in wire order.
func (u UUID) Bytes() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:8], u.Hi)
	binary.BigEndian.PutUint64(b[8:], u.Lo)
	return b
}

// String returns 32 hex digits with dashes, such as
// "fb0d1de1-a3c5-4b0e-8f01-23456789abcd".
func (u UUID) String() string {
	b := u.Bytes()
	var t [36]byte
	hex.Encode(t[:8], b[:4])
	hex.Encode(t[9:13], b[4:6])
	hex.Encode(t[14:18], b[6:8])
	hex.Encode(t[19:23], b[8:10])
	hex.Encode(t[24:], b[10:])
	t[8], t[13], t[18], t[23] = '-', '-', '-', '-'
	return string(t[:])
}

// Base64 returns the form that Kafka's tools print: 22 characters of URL-safe base64, such
// as "-w0d4aPFSw6PASNFZ4mrzQ".
func (u UUID) Base64() string { return string(u.AppendBase64(nil)) }

// AppendBase64 appends the text that Base64 returns to dst.
func (u UUID) AppendBase64(dst []byte) []byte {
	b := u.Bytes()
	return base64.RawURLEncoding.AppendEncode(dst, b[:])
}
