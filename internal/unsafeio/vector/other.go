//go:build !amd64 || !gc || kafkawiresafe || noasm || purego || race || asan || msan

package vector

import "hash/crc32"

func supported() Kernels { return 0 }

// UpdateCRC is like crc32.Update with the Castagnoli polynomial.
func UpdateCRC(crc uint32, p []byte) uint32 { return crc32.Update(crc, castagnoli, p) }

// PutRecord writes nothing in this build, and returns 0.
func PutRecord[H ~struct{ Key, Value []byte }](dst []byte, attributes int8, offsetDelta int32, timestampDelta int64, key, value []byte, headers []H) int {
	return 0
}
