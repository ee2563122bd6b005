package records

import (
	"encoding/binary"
	"math/bits"
	"sync"
)

// The usual levels of klauspost/compress owe part of their speed to giving up where they find no
// repeats. They skip ahead ever faster, so they miss the repeats that follow, and they store
// blocks without entropy coding. That suits random data, but base64 or arrays of floats come out
// up to 60 % larger than with Kafka's zlib and libzstd. This file recognizes such data from
// samples, so that other data keeps its speed. A wrong guess costs size or time, never content.

const (
	// minSampled is the size below which a Huffman table rarely pays for itself.
	minSampled = 256
	// minStored is the size from which a block that the library has stored gets a second try.
	minStored = 512
)

// looksRandom reports whether a sample of b, which has at least minSampled bytes, suggests that
// compression saves less than about 3 %.
func looksRandom(b []byte) bool { return !hasText(b) && hasEvenBytes(b) }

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

// hasStretchWithoutRepeats reports whether b, which has at least minSampled bytes, has a stretch
// without repeats that is long enough to mislead a compressor.
//
// It looks most closely at the start, where the compressor knows no earlier data to find again. It
// also looks at the end, which may get a block of its own.
func hasStretchWithoutRepeats(b []byte) bool {
	const maxStep = 16381 // a prime, well below the size of a block
	var seen wordTable
	size := min(max(len(b)/32, minSampled), 1<<10)
	for at := 0; at+size < len(b); at += min(max(at/2, size), maxStep) {
		if lacksRepeats(b[at:at+size], &seen, fewRepeats) {
			return true
		}
	}
	return lacksRepeats(b[len(b)-size:], &seen, fewRepeats)
}

// hasLateRepeats reports whether b, which has at least minSampled bytes, begins without repeats and
// has some later. A compressor is skipping ahead by then, and knows none of their strings.
func hasLateRepeats(b []byte) bool {
	lacksAt := func(at int) bool {
		var seen wordTable // a new one, since what all records share isn't late
		return lacksRepeats(b[at:at+minSampled], &seen, framingRepeats)
	}
	if !lacksAt(0) {
		return false
	}
	step := max(len(b)/16, minSampled)
	for at := len(b) - minSampled; at >= minSampled; at -= step {
		if !lacksAt(at) {
			return true
		}
	}
	return false
}

// firstPart returns the length of b up to the first border between a long stretch with repeats and
// one without, or len(b). The result is within 1 KiB of the border.
func firstPart(b []byte) int {
	const step, long = 1 << 10, 4 << 10
	var seen wordTable
	partLacks := false // whether the first part lacks repeats
	end := 0           // of the last step that was like the first part
	for at := 0; at+minSampled <= len(b); at += step {
		lacks := lacksRepeats(b[at:at+minSampled], &seen, framingRepeats)
		switch {
		case lacks == partLacks || end < long:
			partLacks, end = lacks, at+step
		case at+step-end >= long:
			return end - step/2
		}
	}
	return len(b)
}

// A wordTable holds recent 4-byte strings, by their hash.
type wordTable [1 << 9]uint32

// isDelimiter is 1 for bytes that are frequent in structured data, whether text or binary.
var isDelimiter = [256]uint8{0: 1, '\t': 1, ' ': 1, '"': 1, ',': 1, ':': 1}

// The values for the slack of lacksRepeats.
const (
	fewRepeats     = 4  // ends the search within a few bytes of ordinary data
	framingRepeats = 20 // passes over the framing and the key of a record
)

// lacksRepeats reports whether few positions of b repeat 4 bytes that seen has, and adds those that
// it reads. It also counts delimiters, which reveal structure before the first repeat. It stops once
// it has counted more than slack and a 16th of the bytes so far.
func lacksRepeats(b []byte, seen *wordTable, slack int) bool {
	found := 0
	for i := range len(b) - 3 {
		word := binary.LittleEndian.Uint32(b[i:])
		slot := &seen[word*0x9e3779b1>>(32-9)]
		if *slot == word {
			found++
		}
		*slot = word
		found += int(isDelimiter[b[i]])
		if word&0xc0c0f0 == 0x8080e0 { // UTF-8 of three bytes, as in scripts without spaces
			found++
		}
		if found > slack+i/16 {
			return false
		}
	}
	return true
}

// A repeatTable holds hashes of the most recent 6-byte strings, for most of deflate's window.
type repeatTable [1 << 14]uint32

var repeatTables = sync.Pool{New: func() any { return new(repeatTable) }}

// hasNoUsefulRepeats reports whether matches would save less than about 1 % of b. It reads all of
// b, several times as fast as a search for matches.
//
// It counts repeats of 6 bytes, since hex has shorter ones by chance. The framing of small records
// has shorter ones that do pay, so it also counts zeros, of which a record has at least one.
func hasNoUsefulRepeats(b []byte) bool {
	seen := repeatTables.Get().(*repeatTable)
	defer repeatTables.Put(seen)
	clear(seen[:])
	for left := 8 + len(b)/100; len(b) >= 8; b = b[1:] {
		hash := (binary.LittleEndian.Uint64(b) << 16) * 0x9e3779b97f4a7c15
		slot := &seen[hash>>(64-14)]
		if *slot == uint32(hash>>18) || b[0] == 0 {
			left--
			if left < 0 {
				return false
			}
		}
		*slot = uint32(hash >> 18)
	}
	return true
}
