// Package message has Kafka's messages at one version each, and steps over their
// fields without looking at the values.
//
// Package layout checks bodies with it. Package rewrite lets it find the fields to
// edit.
package message

import (
	"iter"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/internal/fault"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// Struct is a struct type at one version of its message.
type Struct struct {
	Schema   *schema.Struct
	Flexible bool    // a tagged field section follows the fields
	Fields   []Field // in wire order, without the tagged ones
	Tags     []Field // the known tagged fields, by number
	MinSize  int     // bytes of the smallest instance; at least 1
}

// Field is a field at one version of its message.
type Field struct {
	Schema   *schema.Field
	Struct   *Struct    // of a struct, or of an array of structs
	Type     string     // as in Kafka's schemas: "int32", "[]TopicData"
	JSON     string     // the name in Kafka's JSON form
	Kind     fault.Kind // of the first bytes: a length, a count, or Fixed
	Element  fault.Kind // of an array of strings: of each element's first bytes
	Tagged   bool
	Nullable bool
	Compact  bool // lengths and counts are uvarints
	Size     int  // bytes of a number, bool or UUID, or of an array's elements; else 0
	MinSize  int  // of an array: bytes of the smallest element
}

// New returns the root struct of a message at a version.
func New(m *schema.Message, version int16) *Struct {
	c := converter{version: version, flexible: m.Flexible.Has(version), sizes: slots.Of(m), done: map[*schema.Struct]*Struct{}}
	return c.convert(m.Root)
}

// converter converts each struct type of a message once.
type converter struct {
	version  int16
	flexible bool
	sizes    *slots.Message
	done     map[*schema.Struct]*Struct
}

func (c *converter) convert(s *schema.Struct) *Struct {
	if t := c.done[s]; t != nil {
		return t
	}
	t := &Struct{Schema: s, Flexible: c.flexible, MinSize: c.sizes.MinSize(c.sizes.Structs[s], c.version)}
	c.done[s], t.Fields = t, make([]Field, 0, len(s.Fields))
	for _, f := range s.Fields {
		switch {
		case !f.Versions.Has(c.version):
		case f.Tagged.Has(c.version):
			t.Tags = append(t.Tags, c.field(f))
		case !f.IsTagged():
			t.Fields = append(t.Fields, c.field(f))
		}
	}
	slices.SortFunc(t.Tags, func(a, b Field) int { return a.Schema.Tag - b.Schema.Tag })
	return t
}

func (c *converter) field(s *schema.Field) Field {
	f := Field{
		Schema: s, Type: s.Type.String(), JSON: schema.JSONName(s.Name), Size: s.Type.FixedSize(),
		Tagged: s.Tagged.Has(c.version), Nullable: s.Nullable.Has(c.version), Compact: c.flexible && !s.LegacyText,
	}
	if s.Struct != nil {
		f.Struct = c.convert(s.Struct)
		f.Type = s.Struct.Name
	}
	text := fault.String16
	if f.Compact {
		text = fault.CompactString
	}
	switch {
	case s.Array:
		f.Type = "[]" + f.Type
		f.Kind, f.Element = fault.Count32, text
		if f.Compact {
			f.Kind = fault.CompactCount
		}
		switch {
		case f.Struct != nil:
			f.MinSize = f.Struct.MinSize
		case f.Size > 0:
			f.MinSize = f.Size
		case f.Compact:
			f.MinSize = 1
		default:
			f.MinSize = 2
		}
	case f.Size > 0 || f.Struct != nil:
		f.Kind = fault.Fixed
	case s.Type == schema.String:
		f.Kind = text
	case f.Compact:
		f.Kind = fault.CompactBytes
	default:
		f.Kind = fault.Bytes32
	}
	if f.Nullable && f.Kind != fault.Fixed {
		f.Kind++ // the nullable form follows each kind
	}
	return f
}

// Tag returns the known tagged field with a number, or nil.
func (s *Struct) Tag(number uint32) *Field {
	for i := range s.Tags {
		if uint32(s.Tags[i].Schema.Tag) == number {
			return &s.Tags[i]
		}
	}
	return nil
}

// KnownTags returns the bit mask of the known tag numbers.
func (s *Struct) KnownTags() (mask uint32) {
	for i := range s.Tags {
		mask |= 1 << s.Tags[i].Schema.Tag
	}
	return mask
}

// fixedSize returns the size of a struct that has only fields of fixed size and no
// known tagged fields, or 0. An empty tagged field section is part of the size.
func (s *Struct) fixedSize() (size int) {
	for i := range s.Fields {
		f := &s.Fields[i]
		if f.Schema.Array || f.Size == 0 {
			return 0
		}
		size += f.Size
	}
	switch {
	case len(s.Tags) > 0 || size == 0:
		return 0
	case s.Flexible:
		return size + 1
	}
	return size
}

// All iterates over the fields, then over the known tagged fields.
func (s *Struct) All() iter.Seq[*Field] {
	return func(yield func(*Field) bool) {
		for _, fields := range [...][]Field{s.Fields, s.Tags} {
			for i := range fields {
				if !yield(&fields[i]) {
					return
				}
			}
		}
	}
}

// Index returns the position in Fields of the field that a mark refers to, or -1.
func (s *Struct) Index(name string) int {
	return slices.IndexFunc(s.Fields, func(f Field) bool { return f.Schema.Name == name })
}
