//go:build gc && !kafkawiresafe && !noasm && !purego && !race && !asan && !msan

#include "go_asm.h"
#include "textflag.h"

// A record of magic 2 consists of these fields, in which all numbers are zigzag varints:
//
//	length, attributes (one byte), timestamp delta, offset delta, key, value, header count, headers
//
// A key or value is a length, -1 for null, and its bytes. A header is a key and a value.
//
// In Go, records that vary cost a call to memmove per key and value, and a mispredicted branch on
// its size. Here lengths are written without a branch, and copies take whole rounds of 64 bytes,
// so most take one. The following field overwrites what a copy wrote in excess.
//
//	DI        where the next field goes
//	SI, CX    the address and length of the bytes to write
//	BX        the length of the record
//	R8, R9    the timestamp delta and the offset delta, in zigzag form
//	R10, R11  the next header, and the end of the headers
//	R12       the address of zeros
//	AX, DX    scratch

// zeros is the source of empty copies, whose own address may be unreadable.
GLOBL zeros<>(SB), RODATA|NOPTR, $64

// ZIGZAG turns v into 2v, or -2v-1 if it is negative.
#define ZIGZAG(v) \
	MOVQ v, AX   \
	SARQ $63, AX \
	ADDQ v, v    \
	XORQ AX, v

// COUNT_VARINT adds the size of the varint of v to BX. With z leading zeros, that is (70-z)/7.
// For numbers this small, n*37>>8 equals n/7.
#define COUNT_VARINT(v) \
	MOVQ   v, AX        \
	ORQ    $1, AX       \
	LZCNTQ AX, AX       \
	IMUL3L $-37, AX, AX \
	ADDL   $(70*37), AX \
	SHRL   $8, AX       \
	ADDL   AX, BX

// COUNT_BYTES adds a length and the size of its varint to BX. The comparison sets the carry for a
// varint of one byte, and SBB adds 2 less the carry.
#define COUNT_BYTES(length) \
	MOVQ length, CX \
	ADDQ CX, BX     \
	CMPQ CX, $64    \
	SBBQ $-2, BX

// PUT_VARINT writes v, 7 bits per round. The other parameters are labels.
#define PUT_VARINT(v, round, check) \
	JMP  check     \
round:             \
	MOVL v, AX     \
	ORL  $0x80, AX \
	MOVB AX, (DI)  \
	INCQ DI        \
	SHRQ $7, v     \
check:             \
	CMPQ v, $0x80  \
	JAE  round     \
	MOVB v, (DI)   \
	INCQ DI

// PUT_LENGTH writes the length CX, which is below 8192, or -1 if SI is nil. AX gets the zigzag
// form, 2*CX plus the carry that only nil sets. DX gets its varint of two bytes: adding the bits
// above the lowest 7 to themselves moves them up, past the continuation bit.
#define PUT_LENGTH \
	MOVL    CX, AX             \
	CMPQ    SI, $1             \
	ADCL    AX, AX             \
	MOVL    AX, DX             \
	ANDL    $~0x7f, DX         \
	LEAL    0x80(AX)(DX*1), DX \
	CMPL    CX, $64            \
	CMOVLCC DX, AX             \
	MOVW    AX, (DI)           \
	SBBQ    $-2, DI

// COPY writes the CX bytes at SI. Its rounds read up to 63 bytes after them, which can't fault as
// long as these lie in the same page. If they don't, it jumps to COPY_EXACTLY, out of line.
// SI+CX+62 is the last address that may be read. It is in the next page if its offset in a page is
// below 63. The parameters are labels.
#define COPY(round, exactly, done) \
	TESTQ   CX, CX           \
	CMOVQEQ R12, SI          \
	LEAL    62(SI)(CX*1), AX \
	ANDL    $4095, AX        \
	CMPL    AX, $63          \
	JB      exactly          \
	XORL    AX, AX           \
round:                       \
	VMOVDQU (SI)(AX*1), Y0   \
	VMOVDQU 32(SI)(AX*1), Y1 \
	VMOVDQU Y0, (DI)(AX*1)   \
	VMOVDQU Y1, 32(DI)(AX*1) \
	ADDQ    $64, AX          \
	CMPQ    AX, CX           \
	JB      round            \
	ADDQ    CX, DI           \
done:

#define COPY_EXACTLY(exactly, done) \
exactly:       \
	REP; MOVSB \
	JMP done

// func putRecord(dst []byte, attributes int8, offsetDelta int32, timestampDelta int64, key, value []byte, headers []header) int
TEXT ·putRecord(SB), NOSPLIT, $0-120
	// The first pass finds the length. Meanwhile, prefetching overlaps the cache misses of the
	// copies, which would otherwise wait for each other's branches.
	MOVQ       key_base+40(FP), AX
	PREFETCHT0 (AX)
	MOVQ       value_base+64(FP), AX
	PREFETCHT0 (AX)
	PREFETCHT0 64(AX)
	PREFETCHT0 128(AX)
	PREFETCHT0 192(AX)

	MOVQ    timestampDelta+32(FP), R8
	MOVLQSX offsetDelta+28(FP), R9
	ZIGZAG(R8)
	ZIGZAG(R9)
	MOVL    $2, BX // the attributes and the header count
	COUNT_VARINT(R8)
	COUNT_VARINT(R9)
	COUNT_BYTES(key_len+48(FP))
	COUNT_BYTES(value_len+72(FP))

	MOVQ   headers_base+88(FP), R10
	MOVQ   headers_len+96(FP), R11
	CMPQ   R11, $64 // the count would need a second byte
	JAE    decline
	IMUL3Q $header__size, R11, R11
	ADDQ   R10, R11
	MOVQ   R10, SI
	JMP    moreToCount

countHeader:
	MOVQ       header_Value(SI), AX
	PREFETCHT0 (AX)
	COUNT_BYTES((header_Key+8)(SI))
	COUNT_BYTES((header_Value+8)(SI))
	ADDQ       $header__size, SI

moreToCount:
	CMPQ SI, R11
	JB   countHeader

	// Below 8192, this length and all that it includes have one or two bytes. dst needs room for
	// those two, the record, and one more round of a copy.
	CMPQ BX, $8192
	JAE  decline
	LEAQ (2+64)(BX), AX
	CMPQ AX, dst_len+8(FP)
	JA   decline

	// The second pass writes.
	LEAQ zeros<>(SB), R12
	MOVQ dst_base+0(FP), DI
	MOVQ BX, CX
	MOVQ R12, SI // not nil
	PUT_LENGTH
	MOVB attributes+24(FP), AX
	MOVB AX, (DI)
	INCQ DI
	PUT_VARINT(R8, timestampRound, timestampCheck)
	PUT_VARINT(R9, offsetRound, offsetCheck)

	MOVQ key_base+40(FP), SI
	MOVQ key_len+48(FP), CX
	PUT_LENGTH
	COPY(keyRound, keyExactly, keyDone)

	MOVQ value_base+64(FP), SI
	MOVQ value_len+72(FP), CX
	PUT_LENGTH
	COPY(valueRound, valueExactly, valueDone)

	MOVQ headers_len+96(FP), AX
	ADDL AX, AX
	MOVB AX, (DI)
	INCQ DI
	JMP  moreToPut

putHeader:
	MOVQ (header_Key+8)(R10), CX
	MOVQ R12, SI // the key of a header is never null
	PUT_LENGTH
	MOVQ header_Key(R10), SI
	COPY(headerKeyRound, headerKeyExactly, headerKeyDone)

	MOVQ header_Value(R10), SI
	MOVQ (header_Value+8)(R10), CX
	PUT_LENGTH
	COPY(headerValueRound, headerValueExactly, headerValueDone)
	ADDQ $header__size, R10

moreToPut:
	CMPQ R10, R11
	JB   putHeader

	SUBQ dst_base+0(FP), DI
	MOVQ DI, ret+112(FP)
	VZEROUPPER
	RET

decline:
	MOVQ $0, ret+112(FP)
	RET

	COPY_EXACTLY(keyExactly, keyDone)
	COPY_EXACTLY(valueExactly, valueDone)
	COPY_EXACTLY(headerKeyExactly, headerKeyDone)
	COPY_EXACTLY(headerValueExactly, headerValueDone)
