package conform

import (
	"slices"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// damaged returns a copy of a body with one fault, or in an odd form. It treats a deep field like any
// other. v and sites are those of the body. The result is valid until the next call.
func (u *Mutator) damaged(v *Value, body []byte, sites []Site) []byte {
	u.buf = append(u.buf[:0], body...)
	if len(sites) == 0 {
		u.mutate()
		return u.buf
	}
	at := u.r.IntN(len(sites))
	s := &sites[at]
	switch u.r.IntN(12) {
	case 0, 1: // cut in or after a field
		return u.cut(s.Offset+u.r.IntN(s.Size+1), sites)
	case 2: // cut before one
		return u.cut(max(s.Offset-1-u.r.IntN(8), 0), sites)
	case 3: // cut near the end, where no count notices it
		return u.buf[:max(len(body)-1-u.r.IntN(60), 0)]
	case 4:
		u.mutate()
		return u.buf
	}
	for try := 0; sites[at].Kind == Fixed && try < 8; try++ { // any number is legal
		at = u.r.IntN(len(sites))
	}
	s = &sites[at]
	other := u.replacement(s, len(body)-s.Offset-s.Size)
	if drop := u.r.IntN(4) == 0; drop || s.InTag { // the writer corrects the sizes of tagged fields
		return u.m.Naive.Write(v, func(i int, _ *Site) ([]byte, bool) {
			if i == at {
				return other, drop
			}
			return nil, false
		})
	}
	u.buf = slices.Replace(u.buf, s.Offset, s.Offset+s.Size, other...)
	if s.Kind == Length && u.r.IntN(16) == 0 { // the length may be the only fault
		u.buf = append(u.buf, noise()[:1<<15+8]...)
	}
	return u.buf
}

// cut ends the body at an offset. It often corrects the size of a tagged field there, which would
// be refused before its content.
func (u *Mutator) cut(end int, sites []Site) []byte {
	for _, s := range sites {
		if start := s.Offset + s.Size; s.Kind == TagSize && start <= end && end < start+s.N && u.r.IntN(4) > 0 {
			copy(u.buf[s.Offset:], Padded(uint64(end-start), s.Size))
		}
	}
	return u.buf[:end]
}

// replacement returns other bytes for a site. left is the number of bytes after it.
func (u *Mutator) replacement(s *Site, left int) []byte {
	sized := s.Kind == Length || s.Kind == Count
	encode := func(n int) []byte {
		if sized {
			return LengthBytes(n, s.Varint(), s.Kind == Length && s.Field.Type == "string")
		}
		return Uvarint(uint64(uint32(n)))
	}
	if s.Kind == Fixed || s.Kind == Marker {
		return slices.Repeat([]byte{testenv.Pick[byte](u.r, 0, 1, 2, 0x7f, 0x80, 0xff)}, s.Size)
	}
	switch u.r.IntN(6) {
	case 0: // about as many as the rest of the body can hold
		if s.Kind == Count {
			left /= max(s.Field.leastOne(), 1)
		} else if s.Kind == TagCount {
			left /= 2
		}
		return encode(max(left+testenv.Pick(u.r, -1, 0, 1, 1, 2, 4), 0))
	case 1:
		return encode(testenv.Pick(u.r, -1, -1, -1, 0, -2))
	case 2:
		if s.Varint() { // the right value in an overlong form, which may have too many bits
			n := uint64(uint32(s.N))
			if sized {
				n = uint64(s.N + 1)
			}
			return Padded(n|testenv.Pick[uint64](u.r, 0, 0, 0, 0, 1<<31, 1<<32, 1<<34), 2+u.r.IntN(5))
		}
	}
	return u.corrupt(s)
}

// disorder shuffles the tagged fields of some structs in v, and may repeat one.
func (u *Mutator) disorder(v *Value) {
	u.m.Naive.Each(v, func(_ *Field, s *Struct, v *Value) {
		if s != nil && len(v.Tags) > 0 && u.r.IntN(2) == 0 {
			u.shuffle(v)
		}
	})
}
