// Package arena has reusable memory for the strings and arrays that you put into a message.
//
// Write a.Bytes(s) for []byte(s) and arena.Append(&a, …) for append(…), and reset the arena with
// the struct. Filling the struct then allocates nothing, once the arena has grown:
//
//	resp.Reset()
//	a.Reset()
//	node := describequorum.ResponseNodeData{NodeID: 1}
//	listener := describequorum.ResponseListenerData{Name: a.Bytes(name), Host: a.Bytes(host), Port: port}
//	node.Listeners = arena.Append(&a, node.Listeners, listener)
//	resp.Nodes = arena.Append(&a, resp.Nodes, node)
//
// An arena grows until its Reset, so also call that when you refill the struct with BorrowTo. For a
// scratch buffer that you reuse within a message, keep the built-in append.
//
// The slices are valid until the arena's next Reset, so write the struct before that. With the build
// tag kafkawiredebug, Reset overwrites their bytes.
package arena

import (
	"reflect"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// Arena is memory for one message at a time. The zero value is ready to use. An Arena is for one
// goroutine, and must not be copied after first use.
type Arena struct {
	_      life.NoCopy
	bytes  block[byte]
	others []interface{ reset() } // a *block[T] for each other type of element
}

// Bytes is like []byte(s), but copies s into a. The result is never nil.
func (a *Arena) Bytes(s string) []byte {
	if s == "" {
		return []byte{}
	}
	return append(a.bytes.take(len(s)), s...)
}

// Append is like the built-in append, but if s lacks capacity, it moves s into a.
//
// It also gives new room to an empty slice of a's memory, each time. So after Reset you may pass
// list[:0] to Append with the same arena. Appending to it in any other way overwrites other slices.
func Append[T any](a *Arena, s []T, v ...T) []T {
	if len(s) == 0 && cap(s) > 0 {
		if b := blockOf[T](a); liesIn(s, b.array) || liesIn(s, b.outgrown...) {
			s = s[:0:0]
		}
	}
	if life.Debug && len(s) > 0 {
		if b := blockOf[T](a); liesIn(s, b.outgrown[:b.erased]...) {
			panic("kafkawire: Append to a slice from before the arena's Reset")
		}
	}
	if n := len(s) + len(v); n > cap(s) {
		room := blockOf[T](a).take(max(n, 2*len(s), 4))
		s = append(room, s...)
	}
	return append(s, v...)
}

// Reset invalidates all slices in a, and forgets what their elements refer to. It keeps the memory
// that the largest message needed. To free that, assign a new Arena.
func (a *Arena) Reset() {
	a.bytes.rewind(life.End)
	for _, b := range a.others {
		b.reset()
	}
}

// A block is the memory for one type of element.
type block[T any] struct {
	array    []T
	used     int
	outgrown [][]T // earlier arrays, which slices may still lie in
	erased   int   // of those
}

func blockOf[T any](a *Arena) *block[T] {
	if b, ok := any(&a.bytes).(*block[T]); ok {
		return b
	}
	for _, other := range a.others {
		if b, ok := other.(*block[T]); ok {
			return b
		}
	}
	b := new(block[T])
	a.others = append(a.others, b)
	return b
}

// take returns an empty slice with a capacity of n.
func (b *block[T]) take(n int) []T {
	start := b.used
	if start+n > len(b.array) {
		// The new array leaves a gap for the earlier slices, so that the next message fits in it whole.
		b.outgrown = append(b.outgrown, b.array)
		b.array = make([]T, 2*(start+n))
	}
	b.used += n
	return b.array[start:start:b.used]
}

func (b *block[T]) reset() {
	b.rewind(func(s []T) { clear(s) })
}

// rewind calls erase for all memory that was taken, and begins anew.
func (b *block[T]) rewind(erase func([]T)) {
	for _, array := range b.outgrown[b.erased:] {
		erase(array)
	}
	erase(b.array[:b.used])
	if life.Debug { // invalid memory is never used again, and that of the last message is remembered
		b.outgrown = append(slices.Clone(b.outgrown[b.erased:]), b.array)
		b.array = nil
	}
	b.used, b.erased = 0, len(b.outgrown)
}

// liesIn reports whether s, which has capacity, begins in one of the arrays.
func liesIn[T any](s []T, arrays ...[]T) bool {
	start, size := address(&s[:1][0]), reflect.TypeFor[T]().Size()
	return slices.ContainsFunc(arrays, func(array []T) bool {
		return len(array) > 0 && start-address(&array[0]) < uintptr(len(array))*size
	})
}

// address lets p stay on the stack, unlike reflect's method Pointer.
func address[T any](p *T) uintptr { return uintptr(reflect.ValueOf(p).UnsafePointer()) }
