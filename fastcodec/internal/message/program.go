package message

import (
	"math"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Program is the list of operations that step over one instance of a struct.
type Program struct {
	ops   []Op
	fixed int32 // bytes of fixed size after the last operation
	guess int8  // index in memory.guesses, or noGuess
	tags  []*Op // of a tagged field section: the known fields, by number
}

// Op steps over one field of variable size, and over the fields of fixed size before it.
type Op struct {
	Code     Code
	Nullable bool
	Compact  bool    // the length or count is a uvarint
	Size     uint8   // bytes of a number
	fixed    int32   // bytes of fixed size before the field
	Limit    int32   // the most bytes of a string, bytes or records, or elements of an array
	MinSize  int32   // arrays: bytes of the smallest element
	skip     int32   // null markers: operations to skip if the struct is null
	content  content // for Weigh
	Elements *Program
	Edit     any // for the Editor
}

// WithElements returns o with another program for the structs of an array.
func (o Op) WithElements(p *Program) Op {
	if o.Code == fixedStructs {
		o.Code = structs // fixedStructs doesn't look at each element
	}
	o.Elements = p
	return o
}

// Text returns the operation for one element of an array of strings.
func (o *Op) Text() *Op { return &o.Elements.ops[0] }

// Code says what an operation does.
type Code uint8

const (
	fixedFields   Code = iota // nothing but its bytes of fixed size
	compactSpan               // string, bytes or records with a uvarint length
	shortSpan                 // string with an int16 length
	longSpan                  // bytes or records with an int32 length
	numbers                   // array of numbers, bools or UUIDs
	structs                   // array of structs or strings
	fixedStructs              // array of structs of fixed size
	nullMarker                // null marker of a struct
	tagNullMarker             // the same in a tagged field
	tagSection                // tagged field section

	// The operations from here on are left to an Editor.

	// EditNumber and EditNumbers are for a number of 4 bytes, and for an array of them.
	EditNumber
	EditNumbers
	// EditGuessed is for all such numbers in some array elements. Edit is a *Guess.
	EditGuessed
	// EditTag is for a tagged field. The offset is that of its size.
	EditTag
	// EditCodes and higher codes are free for the Editor.
	EditCodes
)

// Builder builds a Program.
type Builder struct {
	ops   []Op
	fixed int32
}

// programs counts all programs, to spread them over memory.guesses.
var programs atomic.Uint32

// Program returns the program that was built.
func (b *Builder) Program() *Program {
	p := &Program{ops: b.ops, fixed: b.fixed, guess: int8(programs.Add(1) % guesses)}
	for i := range p.ops {
		if o := &p.ops[i]; o.Code >= EditTag || o.Code == structs && o.Elements.guess == noGuess {
			p.guess = noGuess
		}
	}
	return p
}

// Front returns a program of the first n operations only.
func (b *Builder) Front(n int) *Program { return &Program{ops: b.ops[:n]} }

// Add adds an operation.
func (b *Builder) Add(o Op) {
	o.fixed = b.fixed
	b.fixed = 0
	b.ops = append(b.ops, o)
}

// Len returns the number of operations so far.
func (b *Builder) Len() int { return len(b.ops) }

// Struct adds the fields of a struct.
func (b *Builder) Struct(s *Struct) {
	for i := range s.Fields {
		b.Field(&s.Fields[i])
	}
	if s.Flexible {
		b.Tags(s.Tags, nil)
	}
}

// Field adds a field, or the payload of a tagged one.
func (b *Builder) Field(f *Field) {
	switch {
	case f.Schema.Array || f.Struct == nil && f.Size == 0:
		b.Add(NewOp(f))
	case f.Struct != nil:
		b.Nullable(f, func() { b.Struct(f.Struct) })
	default:
		b.fixed += int32(f.Size)
	}
}

// NewOp returns the operation that steps over a string, bytes, records or an array.
func NewOp(f *Field) Op {
	o := Op{Nullable: f.Nullable, Compact: f.Compact, Size: uint8(f.Size), Limit: math.MaxInt32, MinSize: int32(f.MinSize)}
	if f.Schema.Array {
		o.Limit = int32(MaxInput / f.MinSize)
	}
	switch {
	case f.Struct != nil:
		o.Code = structs
		if size := f.Struct.fixedSize(); size > 0 {
			o.Code, o.MinSize = fixedStructs, int32(size)
		}
		var elements Builder
		elements.Struct(f.Struct)
		o.Elements = elements.Program()
	case f.Schema.Array && f.Size == 0:
		o.Code = structs
		element := NewOp(&Field{Schema: &schema.Field{Type: schema.String}, Compact: f.Compact})
		o.Elements = &Program{ops: []Op{element}}
	case f.Schema.Array:
		o.Code = numbers
		if f.Schema.IsPartitions() {
			o.content = partitionNumbers
		}
	case f.Schema.Type == schema.String:
		o.Code, o.Limit, o.content = shortSpan, fastcodec.MaxString, text
	case f.Schema.Type == schema.Bytes:
		o.Code, o.content = longSpan, embedded
	default:
		o.Code = longSpan
	}
	if f.Compact && (o.Code == shortSpan || o.Code == longSpan) {
		o.Code = compactSpan
	}
	return o
}

// Nullable calls add, which adds the fields of the struct f. If f is nullable, its null
// marker comes first.
func (b *Builder) Nullable(f *Field, add func()) {
	if !f.Nullable {
		add()
		return
	}
	marker := Op{Code: nullMarker}
	if f.Tagged {
		marker.Code = tagNullMarker
	}
	b.Add(marker)
	first := len(b.ops)
	add()
	if b.fixed > 0 {
		b.Add(Op{Code: fixedFields})
	}
	b.ops[first-1].skip = int32(len(b.ops) - first)
}

// Tags adds a tagged field section. edits has an operation for each field of tags, or
// nil if the field isn't edited; edits itself can be nil.
func (b *Builder) Tags(tags []Field, edits []*Op) {
	var known []*Op
	for i := range tags {
		number := tags[i].Schema.Tag
		for len(known) <= number {
			known = append(known, nil)
		}
		if edits != nil && edits[i] != nil {
			known[number] = edits[i]
			continue
		}
		var payload Builder
		payload.Field(&tags[i])
		known[number] = &Op{Elements: payload.Program()}
	}
	b.Add(Op{Code: tagSection, Elements: &Program{tags: known}})
}
