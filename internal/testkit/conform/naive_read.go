package conform

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Value is the value of a field, a struct or a message.
type Value struct {
	Null   bool     // of a nullable field
	Number int64    // a bool's byte, an integer, or the bits of a float64
	Bytes  []byte   // a string, bytes, records or uuid
	Items  []Value  // of an array
	Fields []Value  // of a struct, in the order of Struct.Fields
	Known  []*Value // of a struct, in the order of Struct.Tags; nil if absent
	Tags   []Tag    // of a struct: all tagged fields in wire order
}

// Tag is an encoded tagged field.
type Tag struct {
	Number uint32
	Data   []byte
	Known  bool
}

// Oddity is a set of ways in which an accepted body differs from its canonical form: the bytes
// that a writer would write for the same values.
type Oddity uint8

const (
	OddBool    Oddity = 1 << iota // a bool above 1
	OddMarker                     // the marker of a nullable struct is neither ff nor 01
	OddVarint                     // a varint is longer than necessary
	OddLength                     // the length of a null is below -1
	OddOrder                      // tagged fields aren't in ascending order
	OddDefault                    // a tagged field has its default value
	oddities   = 6
)

var oddNames = [oddities]string{"bool above 1", "marker other than ff and 01", "overlong varint", "negative length below -1", "tags out of order", "tag at its default"}

// AllOddities has every Oddity.
const AllOddities Oddity = 1<<oddities - 1

// Names returns the names of what o contains.
func (o Oddity) Names() (names []string) {
	for i, name := range oddNames {
		if o>>i&1 != 0 {
			names = append(names, name)
		}
	}
	return names
}

// Refusal is the error of the naive reader. Its fields are like those of fastcodec.Error.
type Refusal struct {
	Err                error
	Path               []fastcodec.PathStep
	Offset             int
	Refused, Remaining int64
	// Earlier is another right reason, or nil: an array before Offset has more elements than the
	// rest of the body can hold. A reader may notice that at the count, or inside the array.
	Earlier *Refusal
}

// matches reports whether err has the reason e, or an earlier one.
func (e *Refusal) matches(err *fastcodec.Error) bool {
	if e == nil {
		return false
	}
	var path fastcodec.Path
	for _, step := range slices.Backward(e.Path) {
		path.Prepend(step.Name, int(step.Index))
	}
	same := err.Err == e.Err && err.Path == path && err.Offset == e.Offset && err.Refused == e.Refused && err.Remaining == e.Remaining
	return same || e.Earlier.matches(err)
}

func (e *Refusal) Error() string {
	return fmt.Sprintf("%v: %v: %d with %d bytes left (offset %d)", e.Path, e.Err, e.Refused, e.Remaining, e.Offset)
}

// tagSection is the name of a tagged field section in a path.
const tagSection = "tagged_fields"

// Read reads a message. end is the offset after its last field; trailing bytes are legal.
// The error is a *Refusal.
func (s *Struct) Read(body []byte) (v Value, end int, odd Oddity, err error) {
	r := &reader{b: body, path: make([]fastcodec.PathStep, 0, 8)}
	defer func() {
		if p := recover(); p != nil {
			refusal, ok := p.(*Refusal)
			if !ok {
				panic(p)
			}
			err = refusal
		}
	}()
	v = r.structure(s)
	return v, r.at, r.odd, nil
}

type reader struct {
	b     []byte
	at    int
	start int // of the field, length or count that is being read
	path  []fastcodec.PathStep
	odd   Oddity
	early *Refusal // the last count that the body can't hold
}

// refuseIf ends the read if bad is set. refused is the size, length or count at fault.
func (r *reader) refuseIf(bad bool, err error, refused int64) {
	if bad {
		panic(r.refusal(err, refused))
	}
}

func (r *reader) refusal(err error, refused int64) *Refusal {
	return &Refusal{err, slices.Clone(r.path), r.start, refused, int64(r.left()), r.early}
}

// refuseAtIf is like refuseIf for a fault at an earlier offset.
func (r *reader) refuseAtIf(bad bool, err error, refused int64, offset int) {
	if bad {
		r.start, r.at = offset, offset
		r.refuseIf(true, err, refused)
	}
}

func (r *reader) enter(name string) {
	r.path = append(r.path, fastcodec.PathStep{Name: name, Index: -1})
}

func (r *reader) leave() { r.path = r.path[:len(r.path)-1] }

func (r *reader) left() int { return len(r.b) - r.at }

// take returns the next n bytes.
func (r *reader) take(n int64) []byte {
	r.refuseIf(n > int64(r.left()), fastcodec.ErrShort, n)
	b := r.b[r.at : r.at+int(n)]
	r.at += int(n)
	return b
}

// fixed returns the bytes of a value of fixed size.
func (r *reader) fixed(size int) []byte {
	r.start = r.at
	return r.take(int64(size))
}

// uvarint reads an unsigned varint of at most 5 bytes. Rule D1: Kafka drops the high bits of a
// fifth byte above 0f.
func (r *reader) uvarint() int64 {
	r.start = r.at
	var v int64
	for shift := 0; ; shift += 7 {
		r.refuseAtIf(r.left() == 0, fastcodec.ErrShort, int64(r.at-r.start+1), r.start)
		c := r.take(1)[0]
		r.refuseAtIf(shift == 28 && c > 0x0f, fastcodec.ErrVarint, 0, r.start)
		v |= int64(c&0x7f) << shift
		if c < 0x80 {
			if c == 0 && shift > 0 {
				r.odd |= OddVarint
			}
			return v
		}
	}
}

// length reads a length or count. Any negative one means null. Rule D1: Kafka takes compact
// ones of 2^31 and more for negative.
func (r *reader) length(compact, short, nullable bool) (n int64, null bool) {
	switch {
	case compact:
		n = r.uvarint() - 1
	case short:
		n = int64(int16(binary.BigEndian.Uint16(r.fixed(2))))
	default:
		n = int64(int32(binary.BigEndian.Uint32(r.fixed(4))))
	}
	r.refuseIf(n < 0 && !nullable, fastcodec.ErrNull, 0)
	if n < -1 {
		r.odd |= OddLength
	}
	return n, n < 0
}

func (r *reader) structure(s *Struct) (v Value) {
	v.Fields = make([]Value, len(s.Fields))
	for i, f := range s.Fields {
		r.enter(f.Name)
		v.Fields[i] = r.field(f, false)
		r.leave()
	}
	if s.Flexible {
		r.enter(tagSection)
		r.tags(s, &v)
		r.leave()
	}
	return v
}

// tags reads a tagged field section. Rule D4: Kafka refuses a tag that only other versions
// know. Here it is an unknown one.
func (r *reader) tags(s *Struct, v *Value) {
	if len(s.Tags) > 0 {
		v.Known = make([]*Value, len(s.Tags))
	}
	count := r.uvarint()
	r.refuseIf(2*count > int64(r.left()), fastcodec.ErrCount, count)
	for ; count > 0; count-- {
		numberAt := r.at
		number := uint32(r.uvarint())
		size := r.uvarint()
		r.refuseIf(size > int64(r.left()), fastcodec.ErrTagSize, size)
		end := r.at + int(size)
		f, i := s.tag(number)
		if n := len(v.Tags); n > 0 && v.Tags[n-1].Number > number {
			r.odd |= OddOrder
		}
		v.Tags = append(v.Tags, Tag{number, r.b[r.at:end], f != nil})
		if f == nil {
			r.at = end
			continue
		}
		r.refuseAtIf(v.Known[i] != nil, fastcodec.ErrTagRepeated, 0, numberAt) // rule D3: Kafka uses the last one
		r.leave()
		r.enter(f.Name)
		known := r.field(f, true)
		r.refuseAtIf(r.at != end, fastcodec.ErrTagSize, 0, end-int(size)) // rule D2: Kafka ignores the size
		r.leave()
		r.enter(tagSection)
		v.Known[i] = &known
		if f.isDefault(&known) {
			r.odd |= OddDefault
		}
	}
}

// least returns the minimum size of a field.
func (f *Field) least() int {
	switch {
	case f.CountCompact, f.Struct != nil && f.Nullable && !f.Array:
		return 1
	case f.Array:
		return 4
	}
	return f.leastOne()
}

// leastOne returns the minimum size of a single value, or of an element of an array.
func (f *Field) leastOne() (n int) {
	switch {
	case f.Struct != nil:
		for _, g := range f.Struct.Fields {
			n += g.least()
		}
		if f.Struct.Flexible {
			n++
		}
		return n
	case size(f.Type) > 0:
		return size(f.Type)
	case f.Compact:
		return 1
	case f.Type == "string":
		return 2
	}
	return 4
}

func (r *reader) field(f *Field, tagged bool) (v Value) {
	if f.Array {
		n, null := r.length(f.CountCompact, false, f.Nullable)
		if null {
			return Value{Null: true}
		}
		r.refuseIf(n > int64(r.left()), fastcodec.ErrCount, n)
		if n*int64(f.leastOne()) > int64(r.left()) {
			r.early = r.refusal(fastcodec.ErrCount, n)
		}
		v.Items = make([]Value, 0, min(n, 256)) // a wrong count is often large
		for i := range int32(n) {
			r.path[len(r.path)-1].Index = i
			v.Items = append(v.Items, r.value(f, false))
		}
		r.path[len(r.path)-1].Index = -1
		return v
	}
	if f.Type == "struct" && f.Nullable {
		if tagged {
			u := r.uvarint()
			if u > 1 {
				r.odd |= OddMarker
			}
			v.Null = u == 0
		} else {
			c := int8(r.fixed(1)[0])
			if c != -1 && c != 1 {
				r.odd |= OddMarker
			}
			v.Null = c < 0
		}
		if v.Null {
			return v
		}
	}
	return r.value(f, f.Nullable)
}

// value reads a single value, or an element of an array.
func (r *reader) value(f *Field, nullable bool) (v Value) {
	switch f.Type {
	case "struct":
		return r.structure(f.Struct)
	case "string", "bytes", "records":
		n, null := r.length(f.Compact, f.Type == "string", nullable)
		if null {
			return Value{Null: true}
		}
		r.refuseIf(f.Type == "string" && n > 32767, fastcodec.ErrTooLong, n)
		v.Bytes = r.take(n) // rule D5: Kafka replaces what isn't UTF-8 in a string
	case "uuid":
		v.Bytes = r.fixed(16)
	default:
		b := r.fixed(size(f.Type))
		switch f.Type {
		case "bool":
			v.Number = int64(b[0])
			if b[0] > 1 {
				r.odd |= OddBool
			}
		case "int8":
			v.Number = int64(int8(b[0]))
		case "int16":
			v.Number = int64(int16(binary.BigEndian.Uint16(b)))
		case "uint16":
			v.Number = int64(binary.BigEndian.Uint16(b))
		case "int32":
			v.Number = int64(int32(binary.BigEndian.Uint32(b)))
		case "uint32":
			v.Number = int64(binary.BigEndian.Uint32(b))
		default:
			v.Number = int64(binary.BigEndian.Uint64(b))
		}
	}
	return v
}
