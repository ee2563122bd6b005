package encode

// A message's struct takes its arrays from slabs: unexported slices, one per element type,
// whose length is the part in use. It never refills an exported field, which may by then
// hold the caller's slice, or share its array with another field.

import (
	"encoding/binary"
	"reflect"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// Memory is the part of a struct's memory that doesn't depend on its schema.
type Memory struct {
	borrowed life.Marks // the frames that the struct refers to
	Body     []byte     // a copy of the body that CopyTo read
	// Copied is set after CopyTo. AddPartition then uses no slab, as in a new struct:
	// programs that never call Reset may keep its arrays.
	Copied bool
	tags   []fastcodec.Tag
	int32s []int32
}

// Reset invalidates what m has returned. It leaves Body, which a view may be reading.
func (m *Memory) Reset() {
	clear(m.tags)
	m.borrowed, m.Copied = life.Marks{}, false
	m.tags = m.tags[:0]
	m.int32s = m.int32s[:0]
}

// Borrow notes that the struct refers to a body. The generated packages don't import life, so the
// compiler would not inline a direct call.
func (m *Memory) Borrow(body []byte) { m.borrowed.Add(body) }

// CheckBorrowed panics in debug builds if one of the bodies was released.
func (m *Memory) CheckBorrowed() { m.borrowed.Check() }

// Tags returns the tags as a slice. Their data isn't copied.
//
//go:noinline
func (m *Memory) Tags(t fastcodec.Tags) []fastcodec.Tag {
	return t.AppendTo(Take(&m.tags, t.Len())[:0])
}

// Int32s returns a copy of an array. Metadata has several short ones per partition, so the
// common case makes no further call.
func (m *Memory) Int32s(s fastcodec.Int32s) []int32 {
	at, end := len(m.int32s), len(m.int32s)+s.Len()
	if end == at || end > cap(m.int32s) {
		return s.AppendTo(Take(&m.int32s, s.Len())[:0])
	}
	m.int32s = m.int32s[:end]
	all := m.int32s[at:end:end]
	for i := range all {
		all[i] = int32(binary.BigEndian.Uint32(s.Wire[4*i : 4*i+4]))
	}
	return all
}

// Take returns the next n elements of a slab, never nil. The caller sets all their fields.
// It doesn't inline, which keeps the generated packages quick to compile.
//
//go:noinline
func Take[T any](slab *[]T, n int) []T {
	at := len(*slab)
	if n == 0 {
		return []T{}
	}
	if n > cap(*slab)-at {
		// Earlier arrays stay in the old slab. The new one has room for them next time.
		*slab = make([]T, at, at+n+cap(*slab)/2)
	}
	*slab = (*slab)[:at+n]
	return (*slab)[at : at+n : at+n]
}

// Grow returns s, which is full, with room for more elements from a slab.
//
//go:noinline
func Grow[T any](slab *[]T, s []T) []T {
	n, at := len(s), len(*slab)
	if end := at + max(n, 4); n > 0 && n <= at && end <= cap(*slab) && &s[0] == &(*slab)[at-n] {
		*slab = (*slab)[:end] // s is the last array, and can stay where it is
		return (*slab)[at-n : at : end]
	}
	grown := Take(slab, max(2*n, 4))
	return grown[:copy(grown, s)]
}

// Room returns an empty array in spare, for a field that had n elements before a Reset.
func Room[T any](spare *[]T, n int) []T {
	if n > len(*spare) {
		*spare = make([]T, n+n/2)
	}
	// A filter leaves elements beyond n, which would keep their frames alive. After a much larger
	// message, to find their end is cheaper than to clear everything.
	if len(*spare) <= 2*n+8 {
		n = len(*spare)
	}
	for n < len(*spare) && !isZero(&(*spare)[n]) {
		n++
	}
	clear((*spare)[:n])
	return (*spare)[:0]
}

//go:noinline
func isZero(pointer any) bool { return reflect.ValueOf(pointer).Elem().IsZero() }

// Pointer returns a pointer to a copy of v.
func Pointer[T any](v T) *T { return &v }
