//go:build gc && !kafkawiresafe && !noasm && !purego && !race && !asan && !msan

#include "textflag.h"

// This is the folding of crc_avx512_amd64.s for registers of 32 bytes. Alone it would be no faster
// than the CRC32 instruction, but the two use different units of the processor. So each takes half
// of every block of 64 bytes. CRC32 reduces the first half to four bytes, and adding these to the
// start of the second half leaves the remainder of the whole input as it is. Only the second halves
// are then folded. No block waits for the checksum of another, and memory is read in order.
//
//	SI      the next round, which has two blocks
//	DX      the end of the input
//	AX      the state before the first block, then 0 between blocks
//	Y0, Y1  sums of folded blocks, of two lanes each
//	Y2      multipliers
//	Y3, Y4  scratch

// HALVE reduces the block at at(SI) to 32 bytes in y. x is the lower half of y.
#define HALVE(at, x, y) \
	CRC32Q (at+0)(SI), AX    \
	CRC32Q (at+8)(SI), AX    \
	CRC32Q (at+16)(SI), AX   \
	CRC32Q (at+24)(SI), AX   \
	VMOVD  AX, x             \
	VPXOR  (at+32)(SI), y, y \
	XORL   AX, AX

// FOLD sets sum to sum*k + next, lane by lane.
#define FOLD(sum, k, next) \
	VPCLMULQDQ $0x00, k, sum, Y4  \
	VPCLMULQDQ $0x11, k, sum, sum \
	VPXOR      next, Y4, Y4       \
	VPXOR      Y4, sum, sum

// func foldAVX2(state uint32, p []byte) uint32
TEXT ·foldAVX2(SB), NOSPLIT, $0-36
	MOVL state+0(FP), AX
	MOVQ p_base+8(FP), SI
	MOVQ p_len+16(FP), DX

	// The odd bytes come first, so that only whole rounds remain. The first BX bytes, 0 to 7, get
	// the state added, and are padded to a word with zeros in front, which don't change a remainder.
	// If BX is below 4, the rest of the state belongs to the following bytes, and stays in AX.
	MOVL   DX, BX
	ANDL   $7, BX
	LEAL   (BX*8), CX
	MOVQ   (SI), DI
	XORQ   AX, DI
	SHRXQ  CX, AX, AX
	NOTL   CX
	SHLXQ  CX, DI, DI // by 63-8*BX, and by one more below: a single shift by 64 would do nothing
	ADDQ   DI, DI
	XORL   CX, CX
	CRC32Q DI, CX
	XORL   CX, AX

	// Up to 15 words follow, CX bytes in all.
	MOVL DX, CX
	ADDQ SI, DX
	ADDQ BX, SI
	ANDL $120, CX
	JZ   rounds

word:
	CRC32Q (SI), AX
	ADDQ   $8, SI
	SUBL   $8, CX
	JNZ    word

rounds:
	CMPQ SI, DX
	JEQ  done

	// Two independent sums hide the latency of the multiplication.
	HALVE(0, X0, Y0)
	HALVE(64, X1, Y1)
	VBROADCASTI128 ·by128(SB), Y2
	JMP            moreRounds
	PCALIGN        $64

round:
	HALVE(0, X3, Y3)
	FOLD(Y0, Y2, Y3)
	HALVE(64, X3, Y3)
	FOLD(Y1, Y2, Y3)

moreRounds:
	ADDQ $128, SI
	CMPQ SI, DX
	JB   round

	// The two sums become one.
	VBROADCASTI128 ·by64(SB), Y2
	FOLD(Y0, Y2, Y1)

	// The checksum of these 32 bytes, from a state of 0, is that of the input.
	VEXTRACTI128 $1, Y0, X1
	VMOVQ        X0, BX
	VPEXTRQ      $1, X0, CX
	VMOVQ        X1, DX
	VPEXTRQ      $1, X1, DI
	CRC32Q       BX, AX
	CRC32Q       CX, AX
	CRC32Q       DX, AX
	CRC32Q       DI, AX
	VZEROUPPER

done:
	MOVL AX, ret+32(FP)
	RET
