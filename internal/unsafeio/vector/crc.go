package vector

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const (
	blockSize = 64 // of a register of AVX-512

	// chunkSize bounds the bytes of one call to assembly, in which the goroutine can't be
	// preempted. A chunk takes a few microseconds.
	chunkSize = 128 << 10
)
