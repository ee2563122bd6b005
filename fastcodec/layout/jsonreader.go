package layout

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/fault"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/jsonline"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/unsafeio"
)

// ErrJSON: the JSON is malformed, or isn't that of the message.
var ErrJSON = errors.New("JSON does not fit the message")

// AppendFromJSON appends the body that a JSON object in the form of AppendJSON stands
// for. Its members can have any order. Tagged fields can be missing and then have
// their default value; all other fields of the version are required.
//
// The error is a *fastcodec.Error with the field's path. It wraps ErrJSON, or for a
// value that can't be encoded fastcodec.ErrNull, ErrTooLong, ErrTagKnown or
// ErrTagsNotSupported. dst is then returned at its old length.
func (m *Message) AppendFromJSON(dst, text []byte) ([]byte, error) {
	r := jsonReader{m: m}
	if len(text) > math.MaxInt32 {
		r.fail(fastcodec.ErrTooLong, "at most 2 GiB of JSON")
		return dst, r.err
	}
	if !json.Valid(text) {
		r.fail(ErrJSON, "valid JSON")
		return dst, r.err
	}
	out := r.structure(dst, m.root, jsonline.Value(bytes.Trim(text, " \t\r\n")))
	if r.err == nil && len(out)-len(dst) > math.MaxInt32 {
		r.fail(fastcodec.ErrTooLong, "a body of at most 2 GiB")
	}
	if r.err != nil {
		return dst, r.err
	}
	return out, nil
}

// jsonReader encodes JSON values. Once err is set, its results don't matter.
type jsonReader struct {
	m    *Message
	path []fastcodec.PathStep
	err  error
}

func (r *jsonReader) push(name string) {
	r.path = append(r.path, fastcodec.PathStep{Name: name, Index: -1})
}

func (r *jsonReader) pop() { r.path = r.path[:len(r.path)-1] }

// fail sets the error, unless there is one, for the field at path.
func (r *jsonReader) fail(err error, want string) {
	if r.err == nil {
		r.err = &fastcodec.Error{Message: r.m.schema.Name, Version: r.m.version, Path: pathOf(r.path), Offset: -1, Err: err, Want: want}
	}
}

// failAt is like fail, for a member of the struct at path.
func (r *jsonReader) failAt(name string, err error, want string) {
	r.push(name)
	r.fail(err, want)
	r.pop()
}

// unknownTagsName is the member with the unknown tagged fields of a struct.
const unknownTagsName = "unknownTags"

func (r *jsonReader) structure(dst []byte, s *message.Struct, v jsonline.Value) []byte {
	if !v.IsObject() {
		r.fail(ErrJSON, "an object, not "+v.Kind())
		return dst
	}
	fields, tags := make([]jsonline.Value, len(s.Fields)), make([]jsonline.Value, len(s.Tags))
	var unknown jsonline.Value
	v.Members(func(name, value jsonline.Value) bool {
		text, err := name.Text()
		member := &unknown
		if string(text) != unknownTagsName {
			if member = find(s.Fields, fields, text); member == nil {
				member = find(s.Tags, tags, text)
			}
		}
		switch {
		case err != nil || member == nil:
			r.failAt(memberName(text), ErrJSON, "a member that version "+strconv.Itoa(int(r.m.version))+" has")
			return false
		case *member != nil:
			r.failAt(memberName(text), ErrJSON, "each member once")
			return false
		}
		*member = value
		return true
	})
	for i := range s.Fields {
		if r.err != nil {
			return dst
		}
		f := &s.Fields[i]
		r.push(f.Schema.Name)
		if fields[i] == nil {
			r.fail(ErrJSON, "a value: only tagged fields can be missing")
		} else {
			dst = r.field(dst, f, fields[i])
		}
		r.pop()
	}
	switch {
	case r.err != nil:
		return dst
	case s.Flexible:
		return r.tags(dst, s, tags, unknown)
	case unknown != nil:
		r.failAt(unknownTagsName, fastcodec.ErrTagsNotSupported, "")
	}
	return dst
}

// find returns where the value of the field with a name in JSON goes, or nil.
func find(fields []message.Field, values []jsonline.Value, name []byte) *jsonline.Value {
	for i := range fields {
		if fields[i].JSON == string(name) {
			return &values[i]
		}
	}
	return nil
}

// tags appends the tagged field section of s: known fields that don't have their
// default value, and unknown ones.
func (r *jsonReader) tags(dst []byte, s *message.Struct, known []jsonline.Value, unknown jsonline.Value) []byte {
	var all []fastcodec.Tag
	for i, v := range known {
		if v == nil {
			continue
		}
		f := &s.Tags[i]
		r.push(f.Schema.Name)
		payload := r.field(nil, f, v)
		r.pop()
		if r.err != nil {
			return dst
		}
		if !atDefault(f, payload) {
			all = append(all, fastcodec.Tag{Number: uint32(f.Schema.Tag), Data: payload})
		}
	}
	if unknown != nil {
		r.push(unknownTagsName)
		given := r.unknownTags(unknown)
		if err := fastcodec.CheckTags(given, s.KnownTags()); err != nil {
			r.fail(err, "")
		}
		r.pop()
		all = append(all, given...)
	}
	if r.err != nil {
		return dst
	}
	return fastcodec.AppendTags(dst, all)
}

func (r *jsonReader) unknownTags(v jsonline.Value) (tags []fastcodec.Tag) {
	const want = `objects {"tag": number, "data": base64}`
	if !v.IsArray() {
		r.fail(ErrJSON, "an array, not "+v.Kind())
		return nil
	}
	v.Elements(func(i int, e jsonline.Value) bool {
		r.path[len(r.path)-1].Index = int32(i)
		if !e.IsObject() {
			r.fail(ErrJSON, want)
			return false
		}
		var number, data jsonline.Value
		e.Members(func(name, value jsonline.Value) bool {
			switch text, _ := name.Text(); {
			case string(text) == "tag" && number == nil:
				number = value
			case string(text) == "data" && data == nil:
				data = value
			default:
				r.fail(ErrJSON, want)
			}
			return r.err == nil
		})
		if number == nil || data == nil {
			r.fail(ErrJSON, want)
			return false
		}
		n := r.integer(number, 0, math.MaxUint32)
		tags = append(tags, fastcodec.Tag{Number: uint32(n), Data: r.base64(data)})
		return r.err == nil
	})
	return tags
}

// field appends a field, or the payload of a tagged one.
func (r *jsonReader) field(dst []byte, f *message.Field, v jsonline.Value) []byte {
	switch {
	case f.Schema.Array:
		return r.array(dst, f, v)
	case f.Struct != nil:
		if f.Nullable {
			dst = message.AppendMarker(dst, f, v.IsNull())
			if v.IsNull() {
				return dst
			}
		}
		return r.structure(dst, f.Struct, v)
	}
	return r.value(dst, f, f.Kind, v)
}

func (r *jsonReader) array(dst []byte, f *message.Field, v jsonline.Value) []byte {
	switch {
	case v.IsNull() && f.Nullable:
		return message.AppendLength(dst, f.Kind, -1)
	case v.IsNull():
		r.fail(fastcodec.ErrNull, "")
		return dst
	case !v.IsArray():
		r.fail(ErrJSON, "an array, not "+v.Kind())
		return dst
	}
	dst = message.AppendLength(dst, f.Kind, v.Len())
	depth := len(r.path)
	v.Elements(func(i int, e jsonline.Value) bool {
		r.path[depth-1].Index = int32(i)
		if f.Struct != nil {
			dst = r.structure(dst, f.Struct, e)
		} else {
			dst = r.value(dst, f, f.Element, e)
		}
		return r.err == nil
	})
	r.path[depth-1].Index = -1
	return dst
}

// value appends a value that is neither an array nor a struct. k is the kind of its
// length.
func (r *jsonReader) value(dst []byte, f *message.Field, k fault.Kind, v jsonline.Value) []byte {
	switch f.Schema.Type {
	case schema.Bool:
		if string(v) != "true" && string(v) != "false" {
			r.fail(ErrJSON, "a bool, not "+v.Kind())
		}
		return append(dst, boolByte(v[0] == 't'))
	case schema.Float64:
		return fastcodec.AppendFloat64(dst, r.float(v))
	case schema.UUID:
		text := r.string(v)
		u, err := fastcodec.ParseUUID(string(text))
		if err != nil {
			r.fail(ErrJSON, "a UUID: 22 characters of URL-safe base64")
		}
		return fastcodec.AppendUUID(dst, u)
	case schema.Uint16, schema.Uint32:
		return message.AppendInteger(dst, r.integer(v, 0, 1<<(8*f.Size)-1), f.Size)
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		most := int64(1)<<(8*f.Size-1) - 1
		return message.AppendInteger(dst, r.integer(v, -most-1, most), f.Size)
	}
	if v.IsNull() {
		if !k.Nullable() {
			r.fail(fastcodec.ErrNull, "")
		}
		return message.AppendLength(dst, k, -1)
	}
	if f.Schema.Type != schema.String {
		b := r.base64(v)
		return append(message.AppendLength(dst, k, len(b)), b...)
	}
	text := r.string(v)
	if len(text) > fastcodec.MaxString {
		r.fail(fastcodec.ErrTooLong, "at most 32767 bytes")
		return dst
	}
	return append(message.AppendLength(dst, k, len(text)), text...)
}

func (r *jsonReader) string(v jsonline.Value) []byte {
	if !v.IsString() {
		r.fail(ErrJSON, "a string, not "+v.Kind())
		return nil
	}
	text, err := v.Text()
	if err != nil {
		r.fail(ErrJSON, "a string in UTF-8")
	}
	return text
}

func (r *jsonReader) base64(v jsonline.Value) []byte {
	text := r.string(v)
	b, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
	// The decoder skips line ends.
	if err != nil || bytes.ContainsAny(text, "\r\n") {
		r.fail(ErrJSON, "padded base64")
	}
	return b
}

func (r *jsonReader) integer(v jsonline.Value, least, most int64) int64 {
	n, err := strconv.ParseInt(unsafeio.String(v), 10, 64)
	if !v.IsNumber() || err != nil || n < least || n > most {
		r.fail(ErrJSON, "an integer from "+strconv.FormatInt(least, 10)+" to "+strconv.FormatInt(most, 10)+", not "+describeJSON(v))
	}
	return n
}

// javaNaN is the NaN that Java's Double.NaN has. JSON doesn't say which one it was.
const javaNaN = 0x7ff8000000000000

func (r *jsonReader) float(v jsonline.Value) float64 {
	switch string(v) {
	case `"NaN"`:
		return math.Float64frombits(javaNaN)
	case `"Infinity"`:
		return math.Inf(1)
	case `"-Infinity"`:
		return math.Inf(-1)
	}
	n, err := strconv.ParseFloat(unsafeio.String(v), 64)
	if !v.IsNumber() || err != nil {
		r.fail(ErrJSON, "a float64, not "+describeJSON(v))
	}
	return n
}

// memberName returns a member's name as errors show it: short, and quoted unless it
// looks like a field's.
func memberName(text []byte) string {
	for _, c := range text {
		if c < '0' || 'z' < c || '9' < c && c < 'A' || 'Z' < c && c < 'a' {
			return strconv.QuoteToASCII(clipText(string(text)))
		}
	}
	return clipText(string(text))
}

func clipText(s string) string {
	if len(s) > 32 {
		return s[:32] + "..."
	}
	return s
}

// describeJSON returns the text of a number, and the type of any other value.
func describeJSON(v jsonline.Value) string {
	if v.IsNumber() {
		return clipText(string(v))
	}
	return v.Kind()
}
