//go:build !kafkawiresafe

package vector

import (
	"hash/crc32"

	"golang.org/x/sys/cpu"
)

//lint:file-ignore U1000 Only the assembly reads the multipliers.

var fastChecksum = cpu.X86.HasAVX512BW && cpu.X86.HasAVX512VL && cpu.X86.HasAVX512VBMI2 &&
	cpu.X86.HasAVX512VPCLMULQDQ && cpu.X86.HasBMI2

// The multipliers that fold reads. Each moves a lane of 16 bytes forward by a distance.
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

// fold returns the state of the checksum after p, which must be longer than a block.
//
//go:noescape
func fold(state uint32, p []byte) uint32
