// Package own gives a small struct, such as a header, memory that only the struct refills.
package own

import (
	"reflect"
	"slices"
)

// Memory is an unexported field that holds a T. The T lies beyond the slice's length, where
// reflect.DeepEqual and package fmt don't look.
type Memory[T any] []struct {
	owner uintptr // not a pointer, which would move the enclosing struct to the heap
	value T
}

// Get returns the T. If the enclosing struct was copied by assignment, the copy gets a new one.
// A copy on the stack can have the address of its original, unless the T points to the struct.
func (m *Memory[T]) Get() *T {
	address := uintptr(reflect.ValueOf(m).UnsafePointer())
	if cap(*m) == 0 || (*m)[:1][0].owner != address {
		*m = make(Memory[T], 0, 1)
		(*m)[:1][0].owner = address
	}
	return &(*m)[:1][0].value
}

// Array is the memory that a struct made for one of its exported slices.
type Array[T any] struct {
	made     []T
	assigned []T // the field before the last refill, if it had room for that one
}

// Free reports whether the array may be overwritten, given what the field holds now. A program
// takes an array over by replacing it with another slice. To assign the same buffer each time doesn't
// count: the program must then expect each refill to overwrite the last.
func (a *Array[T]) Free(field []T) bool { return Same(field, a.made) || Same(field, a.assigned) }

// Next returns an empty slice for a field that gets n elements. It has room for what the program
// appended the last time. It is nil only if the field is nil and n is 0.
func (a *Array[T]) Next(field []T, n int) []T {
	if !a.Free(field) {
		a.made = field[:0:0]
	}
	if a.assigned = nil; n <= cap(field) {
		a.assigned = field
	}
	a.made = slices.Grow(a.made, max(n, len(field)))
	return a.made
}

// Same reports whether two slices begin at the same element.
func Same[T any](a, b []T) bool { return cap(a) > 0 && cap(b) > 0 && &a[:1][0] == &b[:1][0] }
