package conform

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Dump lists the values of a message in the order of its schema, to compare the results of two
// readers: the dumps are equal if all values are.
type Dump struct {
	Buf []byte
	// Text makes the dump readable: a line per value, with the name of the field.
	Text bool
}

// Reset empties the dump.
func (d *Dump) Reset() { d.Buf = d.Buf[:0] }

func (d *Dump) word(name string, kind byte, v uint64) {
	if d.Text {
		d.Buf = fmt.Appendf(d.Buf, "%s %c %d\n", name, kind, v)
		return
	}
	d.Buf = binary.LittleEndian.AppendUint64(append(d.Buf, kind), v)
}

// Int adds an integer.
func (d *Dump) Int(name string, v int64) { d.word(name, 'i', uint64(v)) }

// Bool adds a bool.
func (d *Dump) Bool(name string, v bool) {
	n := uint64(0)
	if v {
		n = 1
	}
	d.word(name, 'b', n)
}

// Float adds the bits of a float64.
func (d *Dump) Float(name string, v float64) { d.word(name, 'f', math.Float64bits(v)) }

// UUID adds a UUID.
func (d *Dump) UUID(name string, u fastcodec.UUID) {
	d.word(name, 'u', u.Hi)
	d.word(name, 'u', u.Lo)
}

// Bytes adds a string, bytes or records. nil stands for null.
func (d *Dump) Bytes(name string, b []byte) {
	if b == nil {
		d.word(name, 'n', 0)
		return
	}
	d.word(name, 's', uint64(len(b)))
	if d.Text {
		d.Buf = fmt.Appendf(d.Buf, "  %x\n", b)
		return
	}
	d.Buf = append(d.Buf, b...)
}

// List begins an array. Its elements follow.
func (d *Dump) List(name string, n int, null bool) {
	kind := byte('l')
	if null {
		kind = 'z'
	}
	d.word(name, kind, uint64(n))
}

// Struct begins a struct that isn't an array element. Its fields follow.
func (d *Dump) Struct(name string, null bool) {
	kind := byte('{')
	if null {
		kind = '0'
	}
	d.word(name, kind, 0)
}

// UnknownTags adds the number of a struct's unknown tagged fields, which follow.
func (d *Dump) UnknownTags(n int) { d.word("unknown tags", 't', uint64(n)) }

// UnknownTag adds one of them.
func (d *Dump) UnknownTag(number uint32, data []byte) {
	d.word("tag", 't', uint64(number))
	d.Bytes("data", data)
}

// Value adds a value of the naive reader that is neither an array nor a struct.
func (d *Dump) Value(name, typ string, v *Value) {
	switch typ {
	case "bool":
		d.Bool(name, v.Number != 0)
	case "float64":
		d.Float(name, math.Float64frombits(uint64(v.Number)))
	case "uuid":
		d.UUID(name, fastcodec.UUIDFrom([16]byte(v.Bytes)))
	case "string", "bytes", "records":
		switch {
		case v.Null:
			d.Bytes(name, nil)
		case v.Bytes == nil:
			d.Bytes(name, []byte{})
		default:
			d.Bytes(name, v.Bytes)
		}
	default:
		d.Int(name, v.Number)
	}
}
