package vector

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const (
	blockSize = 64 // of a vector register
	// chunkSize bounds the bytes of one call to assembly, in which the goroutine can't be
	// preempted. A chunk takes a few microseconds.
	chunkSize = 128 << 10
)

// UpdateCRC is like crc32.Update with the Castagnoli polynomial.
func UpdateCRC(crc uint32, p []byte) uint32 {
	if !fastChecksum || len(p) <= blockSize {
		return crc32.Update(crc, castagnoli, p)
	}
	state := ^crc
	for ; len(p) > chunkSize+blockSize; p = p[chunkSize:] {
		state = foldChunk(state, p[:chunkSize])
	}
	return ^fold(state, p)
}

// foldChunk has the stack check of a Go function, at which the scheduler can preempt.
//
//go:noinline
func foldChunk(state uint32, p []byte) uint32 { return fold(state, p) }
