package layout

import (
	"encoding/binary"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// atDefault reports whether the payload of a tagged field, in its canonical form, is
// the field's default, so that a writer leaves the field out.
func atDefault(f *message.Field, payload []byte) bool {
	var buf [64]byte
	initial := message.AppendDefault(buf[:0], f)
	if f.Schema.Type == schema.Float64 && !f.Schema.Array {
		return float(payload) == float(initial) // Kafka compares numbers: -0 equals 0
	}
	return string(payload) == string(initial)
}

func float(b []byte) float64 { return math.Float64frombits(binary.BigEndian.Uint64(b)) }

// AppendSmallest appends the smallest body in which no field is missing: numbers are
// 0, strings and bytes are empty, each array has one element, records are one empty
// batch. Nothing is null, and there are no tagged fields.
func (m *Message) AppendSmallest(dst []byte) []byte { return appendSmallest(dst, m.root) }

func appendSmallest(dst []byte, s *message.Struct) []byte {
	for i := range s.Fields {
		f := &s.Fields[i]
		length := f.Kind
		switch {
		case f.Schema.Array:
			dst = message.AppendLength(dst, f.Kind, 1)
			length = f.Element
		case f.Struct != nil && f.Nullable:
			dst = message.AppendMarker(dst, f, false)
		}
		switch {
		case f.Struct != nil:
			dst = appendSmallest(dst, f.Struct)
		case f.Size > 0:
			dst = append(dst, make([]byte, f.Size)...)
		case f.Schema.Type == schema.Records:
			dst = append(message.AppendLength(dst, length, len(emptyBatch)), emptyBatch...)
		default:
			dst = message.AppendLength(dst, length, 0)
		}
	}
	if s.Flexible {
		dst = append(dst, 0)
	}
	return dst
}

// emptyBatch is a record batch without records. All of its fields are 0 but the length
// of 49 bytes, the magic byte and the checksum.
const emptyBatch = "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x31" + "\x00\x00\x00\x00" + "\x02" + "\x59\x5f\xb7\xdd" +
	"\x00\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"
