package conform

import (
	"fmt"
	"strings"
)

// The naive reader and writer.

// Struct is one version of a struct or of a whole message.
type Struct struct {
	Fields   []*Field // in wire order, without the tagged ones
	Flexible bool     // a tagged field section follows
	Tags     []*Field // the known tagged fields
}

// Field is one version of a field.
type Field struct {
	Name     string
	Type     string // as in Kafka's schemas, or "struct"; the type of the elements if it is an array
	Array    bool
	Nullable bool
	Struct   *Struct
	Tag      uint32
	// Compact says that the length of strings and bytes is encoded as a uvarint of itself
	// plus 1. CountCompact says the same of an array's count.
	Compact, CountCompact bool
	// Default is as in the schema: "" is the zero of the type. Layouts don't have it, so
	// newMessage sets it.
	Default string
}

// types maps the names of types in layouts to those in schemas.
var types = map[string]string{
	"bool": "bool", "int8": "int8", "int16": "int16", "uint16": "uint16", "int32": "int32", "uint32": "uint32", "int64": "int64",
	"float64": "float64", "uuid": "uuid", "str": "string", "bytes": "bytes", "rec": "records",
}

// ParseLayout parses a layout such as {A:int16 B:cstr? C:c[]{D:bool <>} <0=E:int64>}. Braces
// enclose a struct. Angle brackets enclose its tagged fields; structs of flexible versions
// have them even if they are empty. The letter c stands for a compact length or count, [] for
// an array, and ? for a nullable field.
func ParseLayout(layout string) (*Struct, error) {
	p := &parser{rest: layout}
	s, err := p.structure()
	if err == nil && p.rest != "" {
		err = fmt.Errorf("%q after the end", p.rest)
	}
	return s, err
}

type parser struct{ rest string }

func (p *parser) take(text string) bool {
	rest, ok := strings.CutPrefix(p.rest, text)
	p.rest = rest
	return ok
}

func (p *parser) structure() (*Struct, error) {
	if !p.take("{") {
		return nil, fmt.Errorf("want a struct at %.20q", p.rest)
	}
	s := &Struct{}
	for !p.take("}") {
		switch {
		case p.take(" "):
		case p.take("<"):
			s.Flexible = true
			for !p.take(">") {
				if p.take(" ") {
					continue
				}
				var tag uint32
				if _, err := fmt.Sscanf(p.rest, "%d=", &tag); err != nil {
					return nil, err
				}
				_, p.rest, _ = strings.Cut(p.rest, "=")
				f, err := p.field()
				if err != nil {
					return nil, err
				}
				f.Tag = tag
				s.Tags = append(s.Tags, f)
			}
		default:
			f, err := p.field()
			if err != nil {
				return nil, err
			}
			s.Fields = append(s.Fields, f)
		}
	}
	return s, nil
}

func (p *parser) field() (*Field, error) {
	name, rest, ok := strings.Cut(p.rest, ":")
	if !ok {
		return nil, fmt.Errorf("want a field at %.20q", p.rest)
	}
	p.rest = rest
	f := &Field{Name: name}
	f.CountCompact = p.take("c[]")
	f.Array = f.CountCompact || p.take("[]")
	if strings.HasPrefix(p.rest, "{") {
		var err error
		if f.Struct, err = p.structure(); err != nil {
			return nil, err
		}
		f.Type = "struct"
	} else {
		end := strings.IndexAny(p.rest, "? }>")
		if end < 0 {
			return nil, fmt.Errorf("no end after the type of %s", name)
		}
		text := p.rest[:end]
		p.rest = p.rest[end:]
		if f.Type, ok = types[text]; !ok {
			f.Compact = true
			if f.Type, ok = types[strings.TrimPrefix(text, "c")]; !ok {
				return nil, fmt.Errorf("unknown type %q of %s", text, name)
			}
		}
	}
	f.Nullable = p.take("?")
	return f, nil
}

// tag returns the known tagged field with a number, and its index in Tags.
func (s *Struct) tag(number uint32) (*Field, int) {
	for i, f := range s.Tags {
		if f.Tag == number {
			return f, i
		}
	}
	return nil, -1
}

// size returns the size of a type in bytes, or 0 if it varies.
func size(typ string) int {
	switch typ {
	case "bool", "int8":
		return 1
	case "int16", "uint16":
		return 2
	case "int32", "uint32":
		return 4
	case "int64", "float64":
		return 8
	case "uuid":
		return 16
	}
	return 0
}
