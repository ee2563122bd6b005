// Package spare lets a method refill an exported slice in place only if an earlier call made it.
// A mark at the end of the slice's capacity says so. The enclosing struct then needs no unexported
// field, and equals its literal. An append that reaches the mark destroys it.
package spare

import (
	"encoding/binary"
	"reflect"
	"sync"
)

// Mark returns the mark of an array that was made for a field. It fits neither a copy of the
// field nor a slice that begins later in the array. The field doesn't escape to the heap.
func Mark[T any](field *[]T, array []T) uint64 {
	return uint64(uintptr(reflect.ValueOf(field).UnsafePointer())) ^ uint64(cap(array))*scatter
}

const (
	markSize  = 8
	scatter   = 0x9e3779b97f4a7c15 // makes a mark unlike an address or text
	lentBytes = 0xc2b2ae3d27d4eb4f // the mark of bytes from byteBlock
)

var byteBlock Block[byte]

// Bytes returns an empty slice with room for n bytes, to be stored in field. That is the field's
// array if an earlier call made it. The slice is nil only if the field is nil and n is 0.
func Bytes(field *[]byte, n int) []byte {
	old := *field
	owned := Owns(field, old)
	switch {
	case owned && n <= cap(old)-markSize:
		return old[:0]
	case n == 0 && len(old) == 0:
		return old[:0:0]
	case markOf(old) == lentBytes:
		n = max(n, cap(old)-markSize)
	case cap(old) > 0 && !owned:
		n = max(n, min(len(old), 500)) // with room for what the caller appends
		return withMark(byteBlock.Take(n+markSize), lentBytes)
	}
	return New(field, n)
}

// Owns reports whether New made b for the field.
func Owns(field *[]byte, b []byte) bool {
	return cap(b)-len(b) >= markSize && markOf(b) == Mark(field, b)
}

// New returns an empty slice with room for n bytes, and the mark of the field.
func New(field *[]byte, n int) []byte {
	var b []byte
	switch size := n + markSize; {
	case size <= 24:
		b = pinned[[24]byte](field)[:]
	case size <= 120:
		b = pinned[[120]byte](field)[:]
	case size <= 504:
		b = pinned[[504]byte](field)[:]
	case size <= 4080:
		b = pinned[[4080]byte](field)[:]
	case size <= 33<<10: // the longest string
		b = pinned[[33 << 10]byte](field)[:]
	default:
		b = make([]byte, size+size/4)
	}
	return withMark(b, Mark(field, b))
}

// pinned returns an array that keeps the field alive. Otherwise a copy of the enclosing struct could
// get the address of a freed original, and overwrite the array that other copies share.
func pinned[A any](field *[]byte) *A {
	return &(&struct {
		field *[]byte
		array A
	}{field: field}).array
}

func markOf(b []byte) uint64 {
	if cap(b)-len(b) < markSize {
		return 0
	}
	return binary.LittleEndian.Uint64(b[cap(b)-markSize : cap(b)])
}

func withMark(b []byte, mark uint64) []byte {
	binary.LittleEndian.PutUint64(b[len(b)-markSize:], mark)
	return b[:0]
}

// Block serves programs that assign a slice of their own after each refill, and so take the marked
// array away. It cuts their arrays from blocks of 4 KiB, and never reuses one. A field that still has
// such an array at the next refill gets one of its own, so that it doesn't keep the block alive.
type Block[T any] struct{ rests sync.Pool }

// Take returns n new elements.
func (b *Block[T]) Take(n int) []T {
	size := 4 << 10 / int(reflect.TypeFor[T]().Size())
	if n > size/4 {
		return make([]T, n)
	}
	rest, ok := b.rests.Get().(*[]T)
	if !ok {
		rest = new([]T)
	}
	if len(*rest) < n {
		*rest = make([]T, size)
	}
	taken := (*rest)[:n:n]
	*rest = (*rest)[n:]
	b.rests.Put(rest)
	return taken
}
