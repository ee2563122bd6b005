//go:build gc && !kafkawiresafe && !noasm && !purego && !race && !asan && !msan

#include "textflag.h"

// A CRC is the remainder of the input, read as a polynomial over GF(2). A lane of 16 bytes can be
// replaced by its product with x^(8d) modulo the CRC's polynomial, added to the lane d bytes
// later: the remainder stays the same. This is called folding. The function folds all input into
// one lane, and leaves its division to the CRC32 instruction.
//
//	SI      the next block of 64 bytes
//	DX      the end of the input
//	Z0-Z3   sums of folded blocks, of four lanes each
//	Z4, Z5  multipliers
//	Z6      scratch

// FOLD sets sum to sum*k + next, lane by lane. 0x96 is the truth table of a three-way XOR.
#define FOLD(sum, k, next) \
	VPCLMULQDQ $0x00, k, sum, Z6  \
	VPCLMULQDQ $0x11, k, sum, sum \
	VPTERNLOGQ $0x96, next, Z6, sum

// func foldAVX512(state uint32, p []byte) uint32
TEXT ·foldAVX512(SB), NOSPLIT, $0-36
	MOVL state+0(FP), AX
	MOVQ p_base+8(FP), SI
	MOVQ p_len+16(FP), DX

	// Leading zeros don't change a remainder. So the first block takes the CX odd bytes, 1 to 64,
	// padded with zeros in front, and all other blocks are whole.
	LEAQ  -1(DX), CX
	ANDL  $63, CX
	INCL  CX
	MOVQ  DX, BX
	NEGQ  BX
	MOVQ  $-1, R8
	SHLXQ BX, R8, R8 // the count is taken modulo 64, which leaves the highest CX bits
	KMOVQ R8, K1
	ADDQ  SI, DX

	// The state is added to the first four bytes of the input. Expanding moves the first CX bytes
	// to the end of Z0; a masked load from before the input would be slow at the start of a page.
	VMOVD       AX, X0
	VPXORQ      (SI), Z0, Z0
	VPEXPANDB.Z Z0, K1, Z0
	ADDQ        CX, SI

	// If CX is below 4, the rest of the state belongs to the second block.
	LEAQ   (CX*8), BX
	VMOVD  AX, X1
	VMOVQ  BX, X2
	VPSRLD X2, X1, X1
	VPXORQ (SI), Z1, Z1
	ADDQ   $64, SI

	VBROADCASTI32X4 ·by64(SB), Z5
	LEAQ            -128(DX), BX
	CMPQ            SI, BX
	JBE             fourSums
	FOLD(Z0, Z5, Z1)
	JMP             moreBlocks

fourSums:
	// Four independent sums hide the latency of the multiplication.
	VMOVDQU64       (SI), Z2
	VMOVDQU64       64(SI), Z3
	ADDQ            $128, SI
	LEAQ            -256(DX), BX // the last position at which a round fits
	VBROADCASTI32X4 ·by256(SB), Z4
	JMP             moreRounds
	PCALIGN         $32

round:
	FOLD(Z0, Z4, (SI))
	FOLD(Z1, Z4, 64(SI))
	FOLD(Z2, Z4, 128(SI))
	FOLD(Z3, Z4, 192(SI))
	ADDQ $256, SI

moreRounds:
	CMPQ SI, BX
	JBE  round

	// The four sums become one.
	VBROADCASTI32X4 ·by128(SB), Z4
	FOLD(Z0, Z5, Z1)
	FOLD(Z2, Z5, Z3)
	FOLD(Z0, Z4, Z2)
	JMP             moreBlocks

block:
	FOLD(Z0, Z5, (SI))
	ADDQ $64, SI

moreBlocks:
	CMPQ SI, DX
	JB   block

	// The four lanes become one. The last lane needn't move, so it is set aside in Z1.
	VEXTRACTI32X4 $3, Z0, X1
	VMOVDQU64     ·toLastLane(SB), Z4
	FOLD(Z0, Z4, Z1)
	VEXTRACTI64X4 $1, Z0, Y1
	VPXOR         Y1, Y0, Y0
	VEXTRACTI128  $1, Y0, X1
	VPXOR         X1, X0, X0

	// The checksum of these 16 bytes, from a state of 0, is that of the input.
	VMOVQ   X0, CX
	VPEXTRQ $1, X0, DX
	XORL    AX, AX
	CRC32Q  CX, AX
	CRC32Q  DX, AX
	VZEROUPPER
	MOVL    AX, ret+32(FP)
	RET
