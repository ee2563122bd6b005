package conform

import (
	"encoding/binary"
	"math/rand/v2"
)

// Mutator makes random inputs for a message, many of them nearly valid. It damages the bodies
// that it was given, and encodes random values with a wrong length, count, marker or tag.
type Mutator struct {
	m      *Message
	r      *rand.Rand
	seeds  [][]byte
	oldest int // index of the seed to replace next, once there are maxSeeds
	buf    []byte

	values []sample
}

// sample is a random value and its number of sites.
type sample struct {
	value Value
	sites int
}

const (
	maxSeeds    = 64
	maxSeedSize = 1024 // in short bodies, more of the changes hit a length or count
	maxInput    = 4096
	maxValues   = 16
)

// NewMutator returns a Mutator without seeds.
func NewMutator(m *Message, r *rand.Rand) *Mutator { return &Mutator{m: m, r: r} }

// Seed adds a body to start from.
func (u *Mutator) Seed(body []byte) {
	if len(body) > maxSeedSize {
		return
	}
	body = append([]byte(nil), body...)
	if len(u.seeds) < maxSeeds {
		u.seeds = append(u.seeds, body)
		return
	}
	u.seeds[u.oldest] = body
	u.oldest = (u.oldest + 1) % maxSeeds
}

// Next returns an input. It is valid until the next call.
func (u *Mutator) Next() []byte {
	if len(u.seeds) == 0 || u.r.IntN(4) == 0 {
		u.buf = append(u.buf[:0], u.corrupted()...)
		if u.r.IntN(2) == 0 {
			return u.cap()
		}
	} else {
		u.buf = append(u.buf[:0], u.seeds[u.r.IntN(len(u.seeds))]...)
	}
	for range 1 + u.r.IntN(3) {
		u.mutate()
	}
	return u.cap()
}

func (u *Mutator) cap() []byte {
	u.buf = u.buf[:min(len(u.buf), maxInput)]
	return u.buf
}

// corrupted encodes a random value, usually with one corrupted site.
func (u *Mutator) corrupted() []byte {
	if len(u.values) < maxValues || u.r.IntN(16) == 0 {
		v := sample{value: u.m.Naive.Random(u.r, false)}
		if u.r.IntN(8) == 0 {
			u.explicit(&v.value)
		}
		if u.r.IntN(4) == 0 {
			u.shuffle(&v.value)
		}
		u.m.Naive.Write(&v.value, func(int, *Site) ([]byte, bool) { v.sites++; return nil, false })
		if len(u.values) < maxValues {
			u.values = append(u.values, v)
		} else {
			u.values[u.r.IntN(maxValues)] = v
		}
	}
	v := &u.values[u.r.IntN(len(u.values))]
	at := u.r.IntN(v.sites + 1 + v.sites/8) // may be no site at all
	return u.m.Naive.Write(&v.value, func(i int, s *Site) ([]byte, bool) {
		if i != at {
			return nil, false
		}
		return u.corrupt(s), u.r.IntN(3) == 0
	})
}

// explicit adds the missing tagged fields with their default values.
func (u *Mutator) explicit(v *Value) {
	for i, f := range u.m.Naive.Tags {
		if v.Known[i] == nil {
			d := DefaultOf(f)
			v.Known[i] = &d
			v.Tags = append(v.Tags, Tag{Number: f.Tag, Known: true})
		}
	}
	v.SortTags()
}

// shuffle changes the order of the message's tagged fields, and may repeat one.
func (u *Mutator) shuffle(v *Value) {
	u.r.Shuffle(len(v.Tags), func(i, j int) { v.Tags[i], v.Tags[j] = v.Tags[j], v.Tags[i] })
	if len(v.Tags) > 0 && u.r.IntN(2) == 0 {
		v.Tags = append(v.Tags, v.Tags[u.r.IntN(len(v.Tags))])
	}
}

// numbers are lengths and counts near the limits of their encodings.
var numbers = []uint64{0, 1, 2, 3, 126, 127, 128, 129, 16383, 16384, 32767, 32768, 32769, 65535, 1 << 20, 1 << 27, 1<<31 - 1, 1 << 31, 1<<31 + 1, 1<<32 - 2, 1<<32 - 1, 1 << 32, 1 << 34}

// corrupt returns a corrupted replacement for a site.
func (u *Mutator) corrupt(s *Site) []byte {
	n := numbers[u.r.IntN(len(numbers))]
	if u.r.IntN(2) == 0 {
		n = uint64(s.N + u.r.IntN(5) - 1)
	}
	switch {
	case s.Varint():
		b := Uvarint(n)
		for u.r.IntN(3) == 0 {
			b[len(b)-1] |= 0x80
			b = append(b, 0)
		}
		return b
	case s.Kind == Length && s.Field.Type == "string":
		return binary.BigEndian.AppendUint16(nil, uint16(n))
	case s.Kind == Length, s.Kind == Count:
		return binary.BigEndian.AppendUint32(nil, uint32(n))
	case s.Kind == Marker:
		return []byte{byte(u.r.Uint32())}
	}
	return nil
}

// mutate changes the input in one place.
func (u *Mutator) mutate() {
	b, r := u.buf, u.r
	if len(b) == 0 {
		u.buf = append(b, byte(r.Uint32()))
		return
	}
	i := r.IntN(len(b))
	switch r.IntN(13) {
	case 0:
		b[i] ^= 1 << r.IntN(8)
	case 1:
		b[i] = byte(r.Uint32())
	case 2:
		b[i] = []byte{0, 1, 2, 3, 0x7e, 0x7f, 0x80, 0x81, 0xfe, 0xff}[r.IntN(10)]
	case 3:
		b[i] += byte(r.IntN(5)) - 2
	case 4: // remove some bytes
		b = append(b[:i], b[min(len(b), i+1+r.IntN(4)):]...)
	case 5: // insert some
		b = u.insert(i, 1+r.IntN(4))
		for j := i; j < len(b) && j < i+4; j++ {
			b[j] = byte(r.Uint32()) >> r.IntN(8)
		}
	case 6: // overwrite some with bytes of this or another body
		from := b
		if len(u.seeds) > 0 {
			from = u.seeds[r.IntN(len(u.seeds))]
		}
		if len(from) > 0 {
			j := r.IntN(len(from))
			copy(b[i:], from[j:min(len(from), j+1+r.IntN(16))])
		}
	case 7: // repeat some
		n := 1 + r.IntN(min(16, len(b)-i))
		b = u.insert(i, n)
		copy(b[i:i+n], b[i+n:])
	case 8: // make a varint longer than necessary
		if b[i] < 0x80 {
			b = u.insert(i, 1)
			b[i] = b[i+1] | 0x80
			b[i+1] = 0
		}
	case 9: // write a varint near a limit
		v := Uvarint(numbers[r.IntN(len(numbers))])
		b = u.insert(i, len(v)-1)
		copy(b[i:], v)
	case 10: // write an int32 near a limit
		if len(b)-i >= 4 {
			binary.BigEndian.PutUint32(b[i:], uint32(numbers[r.IntN(len(numbers))]))
		}
	case 11: // write an int16 near a limit
		if len(b)-i >= 2 {
			binary.BigEndian.PutUint16(b[i:], uint16(numbers[r.IntN(len(numbers))]))
		}
	case 12: // cut the end off, or append a byte
		if r.IntN(2) == 0 {
			b = b[:i]
		} else {
			b = append(b, byte(r.Uint32()))
		}
	}
	u.buf = b
}

// insert inserts n bytes at i and returns the input.
func (u *Mutator) insert(i, n int) []byte {
	b := u.buf
	for range n {
		b = append(b, 0)
	}
	copy(b[i+n:], b[i:])
	return b
}
