//go:build !kafkawiresafe

package unsafeio

import "unsafe"

// TypeOf returns a number that identifies the dynamic type of x, or 0 if x is nil. Comparing two
// of them takes no call, unlike comparing two reflect.Types.
func TypeOf(x any) uintptr { return *(*uintptr)(unsafe.Pointer(&x)) }
