package message

import (
	"encoding/binary"
	"sync"
)

// Guess is the layout of the last array element: where its lengths are, and their
// values. The next element often has the same layout, which is quicker to check than to
// read: a reader knows where a field is only after it has read all lengths before.
type Guess struct {
	Size    int      // of an element
	Count   int      // elements in a row that have the layout
	Numbers []uint32 // distances from an element's start to the numbers to edit
	Edit    any      // from the operations for those numbers

	elements *Program // nil if there is no guess
	checks   []check
	op       Op // EditGuessed

	checkBuf  [maxChecks]check
	numberBuf [maxNumbers]uint32
}

// check compares lengths, null markers and tag counts. The four bytes at a distance from
// an element's start, masked, must equal value.
type check struct {
	distance, mask, value uint32
}

const (
	maxChecks  = 12 // with more per element, reading it is as fast
	maxNumbers = 32
	maxMisses  = 3 // wrong guesses in a row, after which the rest of an array is read
	guesses    = 8 // in a memory

	noGuess = -1 // for a struct with other edits than those of numbers
)

// memory is kept from one body to the next: their elements are often alike.
type memory struct {
	guesses [guesses]Guess
}

var memories = sync.Pool{New: func() any { return new(memory) }}

// guess returns the place of the guess for the elements of p.
func (r *Reader) guess(p *Program) *Guess {
	if r.memory == nil {
		r.memory = memories.Get().(*memory)
	}
	return &r.memory.guesses[p.guess]
}

// elements is like Read, for the elements of an array.
func (r *Reader) elements(b []byte, p *Program, off, n int, edit Editor) int {
	if n < 3 || p.guess == noGuess {
		return r.Read(b, p, off, n, edit)
	}
	g := r.guess(p)
	for misses := 0; ; {
		if g.elements == p {
			if hits := g.same(b, off, n); hits > 0 {
				if len(g.Numbers) > 0 {
					g.Count = hits
					edit(b, &g.op, off)
				}
				off += hits * g.Size
				if n -= hits; n == 0 {
					return off
				}
				misses = 0
			} else {
				misses++
			}
		}
		if misses == maxMisses {
			g.elements = nil
			return r.Read(b, p, off, n, edit)
		}
		start := off
		if off = r.Read(b, p, off, 1, edit); off < 0 {
			return off
		}
		if n--; n == 0 {
			return off
		}
		if !g.learn(b, p, start, off) {
			return r.Read(b, p, off, n, edit)
		}
	}
}

// same returns how many of n elements have the guessed layout, from off on.
func (g *Guess) same(b []byte, off, n int) (hits int) {
	size, last := g.Size, len(b)-g.Size-3 // four bytes can be loaded from an element's last one
	checks := g.checks
	for hits < n && off <= last {
		e := b[off:]
		for i := range checks {
			c := &checks[i]
			at := int(c.distance)
			if binary.BigEndian.Uint32(e[at:at+4])&c.mask != c.value {
				return hits
			}
		}
		off += size
		hits++
	}
	return hits
}

// learn guesses the layout of the element b[start:end], which has been read. It reports
// whether the layout can be checked.
func (g *Guess) learn(b []byte, p *Program, start, end int) bool {
	if end > len(b)-4 {
		return false // the body is cut: keep the guess for the next one
	}
	g.elements, g.checks, g.Numbers, g.Size = p, g.checkBuf[:0], g.numberBuf[:0], end-start
	if g.read(b, p, start, start) != end {
		g.elements = nil
	}
	return g.elements != nil
}

// read adds the lengths and numbers of the struct at off, and returns the offset after
// it, or Malformed if the struct has an uncommon form.
func (g *Guess) read(b []byte, p *Program, start, off int) int {
	for i := 0; i < len(p.ops); i++ {
		o := &p.ops[i]
		off += int(o.fixed)
		switch o.Code {
		case fixedFields:
			continue
		case EditNumber:
			if !g.addNumbers(o, start, off, 1) {
				return Malformed
			}
			off += int(o.Size)
			continue
		}
		size := o.lengthSize()
		if off > len(b)-size || !g.addCheck(b, start, off, size) {
			return Malformed
		}
		n := 0
		switch size {
		case 1:
			n = int(b[off]) - 1
			if n >= 0x7f && o.Code != nullMarker {
				return Malformed
			}
		case 2:
			n = int(int16(binary.BigEndian.Uint16(b[off:])))
		case 4:
			n = int(int32(binary.BigEndian.Uint32(b[off:])))
		}
		off += size
		switch o.Code {
		case compactSpan, shortSpan, longSpan:
			off += max(n, 0)
		case numbers:
			off += max(n, 0) * int(o.Size)
		case EditNumbers:
			if !g.addNumbers(o, start, off, max(n, 0)) {
				return Malformed
			}
			off += max(n, 0) * int(o.Size)
		case structs, fixedStructs:
			for ; n > 0 && off >= 0; n-- {
				off = g.read(b, o.Elements, start, off)
			}
			if off < 0 {
				return Malformed
			}
		case nullMarker:
			if n >= 0x7f {
				i += int(o.skip)
			}
		case tagSection:
			if n >= 0 {
				return Malformed
			}
		default:
			return Malformed
		}
	}
	return off + int(p.fixed)
}

// lengthSize returns the size of the length, count or marker with which the
// operation's field begins. Uvarints are expected to have one byte.
func (o *Op) lengthSize() int {
	switch {
	case o.Code == shortSpan:
		return 2
	case o.Code == longSpan:
		return 4
	case !o.Compact && (o.Code == numbers || o.Code == EditNumbers || o.Code == structs || o.Code == fixedStructs):
		return 4
	}
	return 1
}

// addCheck adds the size bytes at off. If they are close to the last ones, they share a
// check.
func (g *Guess) addCheck(b []byte, start, off, size int) bool {
	if off > len(b)-4 {
		return false
	}
	at := uint32(off - start)
	mask := ^uint32(0) << (32 - 8*size)
	if n := len(g.checks); n > 0 {
		if c := &g.checks[n-1]; at+uint32(size) <= c.distance+4 {
			c.mask |= mask >> (8 * (at - c.distance))
			c.value = binary.BigEndian.Uint32(b[start+int(c.distance):]) & c.mask
			return true
		}
	}
	if len(g.checks) == maxChecks {
		return false
	}
	g.checks = append(g.checks, check{at, mask, binary.BigEndian.Uint32(b[off:]) & mask})
	return true
}

// addNumbers adds n numbers to edit, the first at off.
func (g *Guess) addNumbers(o *Op, start, off, n int) bool {
	if n > maxNumbers-len(g.Numbers) {
		return false
	}
	for i := range n {
		g.Numbers = append(g.Numbers, uint32(off-start+i*int(o.Size)))
	}
	g.Edit, g.op = o.Edit, Op{Code: EditGuessed, Edit: g}
	return true
}
