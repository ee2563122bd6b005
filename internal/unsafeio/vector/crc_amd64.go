//go:build gc && !kafkawiresafe && !noasm && !purego && !race && !asan && !msan

package vector

import "hash/crc32"

//lint:file-ignore U1000 Only the assembly reads the multipliers.

const wordSize = 8

// UpdateCRC is like crc32.Update with the Castagnoli polynomial.
func UpdateCRC(crc uint32, p []byte) uint32 {
	switch {
	case len(p) > chunkSize && enabled&(ChecksumAVX512|ChecksumAVX2) != 0:
		return updateChunks(crc, p)
	case len(p) > blockSize && ChecksumAVX512.Enabled():
		return ^foldAVX512(^crc, p)
	case len(p) >= wordSize && ChecksumAVX2.Enabled():
		return ^foldAVX2(^crc, p)
	}
	return crc32.Update(crc, castagnoli, p)
}

// updateChunks is UpdateCRC for a long input. Each call to UpdateCRC begins with the stack check
// of a Go function, at which the scheduler can preempt.
func updateChunks(crc uint32, p []byte) uint32 {
	for ; len(p) > chunkSize; p = p[chunkSize:] {
		crc = UpdateCRC(crc, p[:chunkSize])
	}
	return UpdateCRC(crc, p)
}

// The multipliers that the kernels read. Each moves a lane of 16 bytes forward by a distance.
var (
	by256 = multipliers(256)
	by128 = multipliers(128)
	by64  = multipliers(64)
	// toLastLane moves the first three lanes of a block to the fourth, and clears that.
	toLastLane = [4][2]uint64{multipliers(48), multipliers(32), multipliers(16)}
)

// multipliers returns the powers of x that move the two halves of a lane forward by a distance in
// bytes. The first half has the 64 higher powers. Both exponents are less 33, which a carry-less
// product of these bit-reversed operands adds again.
func multipliers(distance int) [2]uint64 {
	return [2]uint64{power(8*distance + 64 - 33), power(8*distance - 33)}
}

// power returns x^n modulo the polynomial, with x^0 in bit 31.
func power(n int) uint64 {
	k := uint64(1 << 31)
	for range n {
		k = k>>1 ^ crc32.Castagnoli&-(k&1)
	}
	return k
}

// foldAVX512 returns the state of the checksum after p, which must be longer than a block.
//
//go:noescape
func foldAVX512(state uint32, p []byte) uint32

// foldAVX2 returns the state of the checksum after p, which must have at least a word.
//
//go:noescape
func foldAVX2(state uint32, p []byte) uint32
