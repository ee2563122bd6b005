package records

import (
	"encoding/binary"
	"errors"
)

// The decoders of this package read more than Kafka's. These are the causes for which a Strict
// Reader refuses such data.
var (
	errNoData        = errors.New("a batch without records names a codec and has no compressed data, which Kafka's consumer can't read")
	errS2            = errors.New("snappy: block uses the S2 extension, which Kafka can't read")
	errXerialVersion = errors.New("snappy: xerial header after the first has a version below 1, which Kafka refuses")
	errLZ4Frames     = errors.New("lz4: data after the first frame, which Kafka doesn't read")
	errLZ4Linked     = errors.New("lz4: linked blocks, which Kafka can't read")
	errLZ4Empty      = errors.New("lz4: empty block, at which Kafka stops reading")
	errLZ4NoOutput   = errors.New("lz4: data after a block without output, which Kafka's consumer can't read")
	errLZ4End        = errors.New("lz4: block doesn't end in 5 literal bytes, which Kafka's decoder requires")
	errLZ4LateMatch  = errors.New("lz4: match starts less than 12 bytes before the maximum block size, which Kafka's decoder refuses")
	errZstdWindow    = errors.New("zstd: window above 128 MiB, which Kafka refuses")
)

// maxKafkaZstdWindow is the default limit of libzstd, which Kafka keeps.
const maxKafkaZstdWindow = 128 << 20

// What liblz4, Kafka's decoder, requires of the last match in a block.
const (
	lz4LastLiterals = 5  // the fewest bytes that follow it
	lz4MatchMargin  = 12 // the fewest bytes from its start to the frame's maximum block size
)

// refuse notes a cause for which Kafka can't read the data, unless there is one already. The
// decoder goes on, so that malformed data and limits give the same errors with and without Strict.
func (b *buffer) refuse(cause error) {
	if b.refused == nil {
		b.refused = cause
	}
}

// lz4StartRefusal returns why Kafka can't read the first frame header of src, or nil.
func lz4StartRefusal(src []byte) error {
	frame, _, err := cutLZ4Header(src, true)
	switch {
	case err != nil: // there is no frame
		return err
	case frame.maxBlock == 0: // skippable
		return errLZ4Frames
	case frame.flags&lz4Independent == 0:
		return errLZ4Linked
	}
	return nil
}

// refusal returns why Kafka can't read a block of f that has decompressed to out, or nil. stalled
// says that the preceding block had no output: Kafka's consumer takes that for the end of the data.
func (f lz4Frame) refusal(block, out []byte, compressed, stalled bool) error {
	switch {
	case f.later:
		return errLZ4Frames
	case len(block) == 0:
		return errLZ4Empty
	case stalled && len(out) > 0:
		return errLZ4NoOutput
	case compressed && (mayEndInMatch(block, out) || f.mayMatchLate(block, out)):
		return f.endRefusal(block, len(out))
	}
	return nil
}

// endRefusal returns why Kafka can't read the end of a block that decompresses to size bytes, or nil.
// It reads the whole block, so its caller rules out most blocks first.
func (f lz4Frame) endRefusal(block []byte, size int) error {
	match, literals := lastLZ4Match(block)
	switch {
	case match == 0:
		return nil
	case literals < lz4LastLiterals:
		return errLZ4End
	case size-literals-match > f.maxBlock-lz4MatchMargin:
		return errLZ4LateMatch
	}
	return nil
}

// mayEndInMatch reports whether an LZ4 block that decompressed to out could have a match in its
// last 5 bytes of output.
//
// Such a match is followed by nothing, or by a token and up to 4 literals. For each of these
// tails, the match's offset has few possible positions. A match repeats at least 4 bytes, so the
// output shows whether an offset can be the real one.
func mayEndInMatch(block, out []byte) bool {
	for tail := range 6 {
		end, literals := len(block)-tail, max(tail-1, 0)
		if end < 2 || tail > 0 && int(block[end]>>4) != literals {
			continue
		}
		if block[end-2] == 255 { // the offset may precede a match length of many bytes
			return true
		}
		last := len(out) - literals - 4                // where the last 4 bytes of the match are
		for at := end - 2; at >= max(end-3, 0); at-- { // the offset, before 0 or 1 bytes of length
			offset := int(binary.LittleEndian.Uint16(block[at:]))
			if 0 < offset && offset <= last && [4]byte(out[last:]) == [4]byte(out[last-offset:]) {
				return true
			}
		}
	}
	return false
}

// mayMatchLate reports whether a block that decompressed to out, and ends in 5 or more literals,
// could have a match that starts within lz4MatchMargin of the maximum block size.
//
// That leaves room for a match of 4 to 6 bytes and for 5 to 7 literals, in a block that is nearly
// full. For each of these lengths, the block shows whether it has the two tokens for them.
func (f lz4Frame) mayMatchLate(block, out []byte) bool {
	room := len(out) - (f.maxBlock - lz4MatchMargin) - 1 // for the match and the literals
	for literals := lz4LastLiterals; literals+4 <= room; literals++ {
		token := len(block) - literals - 1
		if int(block[token]>>4) != literals {
			continue
		}
		for match := 4; literals+match <= room; match++ {
			if mayPrecedeMatch(block[:token-2], out[:len(out)-literals-match], match) {
				return true
			}
		}
	}
	return false
}

// mayPrecedeMatch reports whether block could end in a token for a short match of the given length,
// followed by the literals in which out ends. Both have at least 15 bytes.
func mayPrecedeMatch(block, out []byte, match int) bool {
	for literals := range 15 {
		c := block[len(block)-1-literals]
		if int(c) == literals<<4|(match-4) {
			return true
		}
		if c != out[len(out)-1-literals] {
			return false
		}
	}
	return true
}

// lastLZ4Match returns the length of the last match in a block, or 0 if it has none, and the number
// of literal bytes after it.
func lastLZ4Match(b []byte) (match, literals int) {
	i := 0
	length := func(nibble byte) int {
		n := int(nibble)
		for more := nibble == 15; more && i < len(b); i++ {
			n, more = n+int(b[i]), b[i] == 255
		}
		return n
	}
	for i < len(b) {
		token := b[i]
		i++
		literals = length(token >> 4)
		i += literals
		if i >= len(b) {
			return match, literals
		}
		i += 2 // offset
		match = 4 + length(token&15)
	}
	return match, 0
}
