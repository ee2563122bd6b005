// Package own gives a small struct, such as a header, memory that only the struct refills.
package own

import "reflect"

// Memory is an unexported field that holds a T. The T lies beyond the slice's length, where
// reflect.DeepEqual and package fmt don't look.
type Memory[T any] []struct {
	owner uintptr // not a pointer, which would move the enclosing struct to the heap
	value T
}

// Get returns the T. If the enclosing struct was copied by assignment, the copy gets a new one.
func (m *Memory[T]) Get() *T {
	address := uintptr(reflect.ValueOf(m).UnsafePointer())
	if cap(*m) == 0 || (*m)[:1][0].owner != address {
		*m = make(Memory[T], 0, 1)
		(*m)[:1][0].owner = address
	}
	return &(*m)[:1][0].value
}
