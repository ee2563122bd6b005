package message

import (
	"encoding/binary"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/fault"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// AppendLength appends the length or count of a field of kind k, where -1 is null.
func AppendLength(dst []byte, k fault.Kind, n int) []byte {
	switch {
	case k.Compact():
		return fastcodec.AppendCompactLength(dst, n)
	case k.Short():
		return fastcodec.AppendInt16Length(dst, n)
	}
	return fastcodec.AppendInt32Length(dst, n)
}

// AppendMarker appends the null marker of a nullable struct.
func AppendMarker(dst []byte, f *Field, null bool) []byte {
	switch {
	case f.Tagged && null:
		return append(dst, 0)
	case null:
		return append(dst, 0xff)
	}
	return append(dst, 1)
}

// AppendInteger appends an integer or bool of size bytes.
func AppendInteger(dst []byte, v int64, size int) []byte {
	switch size {
	case 1:
		return append(dst, byte(v))
	case 2:
		return binary.BigEndian.AppendUint16(dst, uint16(v))
	case 4:
		return binary.BigEndian.AppendUint32(dst, uint32(v))
	}
	return binary.BigEndian.AppendUint64(dst, uint64(v))
}

// AppendDefault appends the default value of a field, or of a tagged field's payload.
func AppendDefault(dst []byte, f *Field) []byte {
	s := f.Schema
	// Records without a default are null if they can be, as in Kafka's generator.
	null := f.Nullable && (s.Default == "null" || s.Default == "" && s.Type == schema.Records)
	switch {
	case s.Array && !null:
		return AppendLength(dst, f.Kind, 0)
	case f.Struct != nil && !s.Array:
		if f.Nullable {
			dst = AppendMarker(dst, f, null)
		}
		if null {
			return dst
		}
		for i := range f.Struct.Fields {
			dst = AppendDefault(dst, &f.Struct.Fields[i])
		}
		if f.Struct.Flexible {
			dst = append(dst, 0)
		}
		return dst
	case null:
		return AppendLength(dst, f.Kind, -1)
	case s.Type == schema.UUID:
		u, _ := fastcodec.ParseUUID(s.Default)
		return fastcodec.AppendUUID(dst, u)
	case s.Type == schema.Float64:
		v, _ := strconv.ParseFloat(s.Default, 64)
		return fastcodec.AppendFloat64(dst, v)
	case s.Default == "true":
		return append(dst, 1)
	case f.Size > 0:
		v, _ := strconv.ParseInt(s.Default, 0, 64)
		return AppendInteger(dst, v, f.Size)
	}
	return append(AppendLength(dst, f.Kind, len(s.Default)), s.Default...)
}
