// Package bykmsg has the helpers with which benchmarks write whole frames from reused kmsg structs.
package bykmsg

import "encoding/binary"

// Resize sets the length of a slice. Elements get their defaults once, and then keep their old
// values, and so their arrays.
func Resize[T any](s []T, n int, defaults func() T) []T {
	for cap(s) < n {
		s = append(s[:cap(s)], defaults())
		s = s[:len(s):len(s)]
	}
	return s[:n]
}

// PatchSize sets the size of the frame that begins at start.
func PatchSize(dst []byte, start int) []byte {
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}
