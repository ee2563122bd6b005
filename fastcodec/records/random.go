package records

import (
	"encoding/binary"
	"math/bits"
)

// minSampled is the size below which a sample says too little.
const minSampled = 256

// looksRandom reports whether a sample of b suggests that Huffman coding saves little, as for encrypted
// or compressed values. Trying it would take most of the time of their compression.
//
// It says nothing about repeats, so callers must still search for those. A wrong guess costs size or
// time, never content. An even mix of 150 byte values still looks random, and would shrink by 8 %.
func looksRandom(b []byte) bool { return len(b) >= minSampled && !hasText(b) && hasEvenBytes(b) }

// hasText reports whether about a 20th of b, or more, is in long runs of ASCII. That can be too
// little to show in the frequencies of all bytes.
func hasText(b []byte) bool {
	const run = 64
	step := max(len(b)/61, 2*run)
	missing := 1 + len(b)/step/30
	for at := len(b) - run; at >= 0; at -= step {
		if isASCII(b[at : at+run]) {
			missing--
			if missing == 0 {
				return true
			}
		}
	}
	return false
}

// isASCII reports whether the whole 8-byte words of b are ASCII.
func isASCII(b []byte) bool {
	for ; len(b) >= 8; b = b[8:] {
		if binary.LittleEndian.Uint64(b)&0x8080808080808080 != 0 {
			return false
		}
	}
	return true
}

// hasEvenBytes reports whether all byte values are about equally frequent in b.
//
// It counts the pairs of equal bytes in a sample. Compared with random data, float64 has about 3
// times as many, and base64 4 times. The sample doubles until the result is clear.
//
// The sample consists of 8-byte words, which cover each byte of a number once. b is divided into
// equal parts, and each gives at most one word. The order of the parts and the positions in them
// are pseudorandom, because even steps could hit the same field of each record.
func hasEvenBytes(b []byte) bool {
	log := min(bits.Len(uint(len(b)))-5, 8)
	parts, partSize := 1<<log, len(b)>>log // at least 16 parts of at least 16 bytes
	var counts [256]uint16
	var random uint32
	words, pairs := 0, 0
	for want := max(parts/16, 8); ; want = min(2*want, parts) {
		for ; words < want; words++ {
			random = random*1664525 + 1013904223 // the low bits visit each part once
			at := int(random)&(parts-1)*partSize + int(uint64(random)*uint64(partSize-7)>>32)
			for _, c := range (*[8]byte)(b[at:]) {
				pairs += int(counts[c])
				counts[c]++
			}
		}
		// The bytes 0 and 1 frame each record. They don't count unless they are very frequent.
		n, zeros, ones := 8*words, int(counts[0]), int(counts[1])
		counted := pairs
		if zeros+ones < n/8 {
			counted -= zeros*(zeros-1)/2 + ones*(ones-1)/2
		}
		percent := 100 * counted / (n * n / 512) // of the pairs in random data
		if percent <= 140 || percent > 400 && words >= 16 || words == parts {
			return percent <= 175
		}
	}
}
