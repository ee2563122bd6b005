package records

import (
	"encoding/binary"
	"iter"
	"sync"

	"github.com/klauspost/compress/huff0"
)

// The zstd encoder leaves literals uncoded unless Huffman coding saves a 16th of them, and has no
// option for that. libzstd is content with a 64th, and arrays of float64 lie between. This file
// codes such literals in a finished frame. RFC 8878, sections 3.1.1.2 and 3.1.1.3.1, has the format.

// The types of a block.
const (
	zstdRawBlock        = 0
	zstdRepeatBlock     = 1 // one byte, repeated
	zstdCompressedBlock = 2 // literals, then sequences
)

// The types of the literals in a compressed block.
const (
	zstdRawLiterals      = 0
	zstdCodedLiterals    = 2 // with a Huffman table
	zstdTreelessLiterals = 3 // coded with the table of an earlier block
)

const zstdBlockHeaderSize = 3

// A zstdBlock is a well-formed block with its header.
type zstdBlock []byte

// zstdBlocks yields the blocks in b, each with its position.
func zstdBlocks(b []byte) iter.Seq2[int, zstdBlock] {
	return func(yield func(int, zstdBlock) bool) {
		for at := 0; at < len(b); {
			size := (int(b[at]) | int(b[at+1])<<8 | int(b[at+2])<<16) >> 3
			if zstdBlock(b[at:]).kind() == zstdRepeatBlock {
				size = 1
			}
			end := at + zstdBlockHeaderSize + size
			if !yield(at, b[at:end]) {
				return
			}
			at = end
		}
	}
}

func (b zstdBlock) kind() byte { return b[0] >> 1 & 3 }

func (b zstdBlock) hasLiterals(kind byte) bool {
	return b.kind() == zstdCompressedBlock && b[zstdBlockHeaderSize]&3 == kind
}

var zstdNoSequences = []byte{0}

// cutRawLiterals returns the uncoded literals of b, or nil, and the section of sequences that goes
// with them. A raw block counts as literals without sequences.
func (b zstdBlock) cutRawLiterals() (literals, sequences []byte) {
	content := b[zstdBlockHeaderSize:]
	if b.kind() == zstdRawBlock {
		return content, zstdNoSequences
	}
	if !b.hasLiterals(zstdRawLiterals) {
		return nil, nil
	}
	start, size := 1, int(content[0]>>3)
	switch content[0] >> 2 & 3 {
	case 1:
		start, size = 2, int(content[0]>>4)|int(content[1])<<4
	case 3:
		start, size = 3, int(content[0]>>4)|int(content[1])<<4|int(content[2])<<12
	}
	return content[start : start+size], content[start+size:]
}

// codeZstdLiterals codes the uncoded literals of a frame that the encoder has written. It works in
// place, and returns the new size of the frame. It leaves a block as it is if it has fewer than
// minLiterals, which is above 0, unless it is a raw block of at least minStored bytes.
func codeZstdLiterals(frame []byte, minLiterals int) int {
	header, _, _ := zstdFrameHeader(frame)
	blocks := frame[header:]
	// A new table must not come between treeless literals and their table.
	for at, block := range zstdBlocks(frame[header:]) {
		if block.hasLiterals(zstdTreelessLiterals) {
			blocks = frame[header+at+len(block):]
		}
	}
	out := blocks[:0] // never overtakes the block that is read
	for _, block := range zstdBlocks(blocks) {
		literals, sequences := block.cutRawLiterals()
		enough := len(literals) >= minLiterals || block.kind() == zstdRawBlock && len(literals) >= minStored
		if enough && (len(literals) < minSampled || !looksRandom(literals)) {
			out = block.appendCoded(out, literals, sequences)
		} else {
			out = append(out, block...)
		}
	}
	return len(frame) - len(blocks) + len(out)
}

var huffmanCoders = sync.Pool{New: func() any {
	return &huff0.Scratch{Reuse: huff0.ReusePolicyNone, WantLogLess: 6}
}}

// appendCoded appends b with its literals in Huffman code, or unchanged if that isn't smaller. dst
// may end at the start of b, or before it.
func (b zstdBlock) appendCoded(dst, literals, sequences []byte) []byte {
	coder := huffmanCoders.Get().(*huff0.Scratch)
	defer huffmanCoders.Put(coder)

	// The header of the literals has their type, a format, and their size before and after coding.
	compress, format, sizeBits := huff0.Compress4X, uint64(3), 18
	switch {
	case len(literals) < 1<<10:
		compress, format, sizeBits = huff0.Compress1X, 0, 10
	case len(literals) < 1<<14:
		format, sizeBits = 2, 14
	}
	coded, _, err := compress(literals, coder)
	headerSize := (4 + 2*sizeBits) / 8
	size := headerSize + len(coded) + len(sequences)
	if err != nil || zstdBlockHeaderSize+size >= len(b) { // an error says that coding doesn't pay
		return append(dst, b...)
	}
	var header [8]byte
	binary.LittleEndian.PutUint64(header[:], zstdCodedLiterals|format<<2|uint64(len(literals))<<4|uint64(len(coded))<<(4+sizeBits))

	isLast := b[0] & 1
	dst = append(dst, isLast|zstdCompressedBlock<<1|byte(size<<3), byte(size>>5), byte(size>>13))
	dst = append(dst, header[:headerSize]...)
	dst = append(dst, coded...)
	return append(dst, sequences...)
}
