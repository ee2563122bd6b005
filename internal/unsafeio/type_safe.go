//go:build kafkawiresafe

package unsafeio

import "reflect"

// TypeOf returns a number that identifies the dynamic type of x, or 0 if x is nil.
func TypeOf(x any) uintptr {
	if x == nil {
		return 0
	}
	return reflect.ValueOf(reflect.TypeOf(x)).Pointer()
}
