package schema

// The types and defaults of fields in generated Go code.

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
)

// GoType returns the Go type of a field, or of its elements.
func (f *Field) GoType() string {
	switch f.Type {
	case Bool:
		return "bool"
	case Int8:
		return "int8"
	case Int16:
		switch {
		case f.Array:
		case f.Role == RoleErrorCode:
			return "fastcodec.ErrorCode"
		case f.Role == RoleAPIKey:
			return "fastcodec.APIKey"
		}
		return "int16"
	case Uint16:
		return "uint16"
	case Int32:
		return "int32"
	case Uint32:
		return "uint32"
	case Int64:
		return "int64"
	case Float64:
		return "float64"
	case UUID:
		return "fastcodec.UUID"
	case StructType:
		return f.Struct.GoName
	}
	return "[]byte"
}

// GoDefault returns a Go expression for the default of a field of fixed size.
func (f *Field) GoDefault() string {
	switch {
	case f.Type == UUID && f.Default == "":
		return "fastcodec.UUID{}"
	case f.Type == UUID:
		u, err := uuidWords(f.Default)
		if err != nil {
			panic(err)
		}
		return fmt.Sprintf("fastcodec.UUID{Hi: %#x, Lo: %#x}", u[0], u[1])
	case f.Default != "":
		return f.Default
	case f.Type == Bool:
		return "false"
	}
	return "0"
}

// uuidWords parses a default as Kafka's schemas write it, in base64.
func uuidWords(s string) ([2]uint64, error) {
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) != 16 {
		return [2]uint64{}, fmt.Errorf("uuid default %q: want 16 bytes in base64", s)
	}
	return [2]uint64{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

// HasZeroDefault reports whether the default of a field of fixed size is Go's zero value.
func (f *Field) HasZeroDefault() bool {
	v := f.GoDefault()
	return v == "0" || v == "false" || v == "fastcodec.UUID{}"
}

// HasNullDefault reports whether Kafka's default of the field is null.
func (f *Field) HasNullDefault() bool {
	return !f.Nullable.Empty() && (f.Default == "null" || f.Type == Records)
}
