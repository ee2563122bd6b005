package records

import (
	"encoding/binary"
	"errors"
)

// The decoders of this package read more than Kafka's. These are the causes for which a Strict
// Reader refuses such data.
var (
	errS2         = errors.New("snappy: block uses the S2 extension, which Kafka can't read")
	errLZ4Frames  = errors.New("lz4: data after the first frame, which Kafka doesn't read")
	errLZ4Linked  = errors.New("lz4: linked blocks, which Kafka can't read")
	errLZ4Empty   = errors.New("lz4: empty block, at which Kafka stops reading")
	errLZ4End     = errors.New("lz4: block doesn't end in 5 literal bytes, which Kafka's decoder requires")
	errZstdWindow = errors.New("zstd: window above 128 MiB, which Kafka refuses")
)

// maxKafkaZstdWindow is the default limit of libzstd, which Kafka keeps.
const maxKafkaZstdWindow = 128 << 20

// checkStrict returns an error if Kafka can't read src, which has decompressed without one.
// badBlock is that of the buffer; it saves reading the content of the blocks again.
func checkStrict(codec Codec, src []byte, badBlock bool) error {
	switch codec {
	case Snappy:
		if badBlock {
			return errS2
		}
	case LZ4:
		return checkLZ4(src, badBlock)
	case Zstd:
		if _, window, _ := maxZstdSize(src); window > maxKafkaZstdWindow {
			return errZstdWindow
		}
	}
	return nil
}

func checkLZ4(src []byte, badBlock bool) error {
	frame, src, err := cutLZ4Header(src, true)
	switch {
	case err != nil:
		return err
	case frame.maxBlock == 0: // skippable
		return errLZ4Frames
	case frame.flags&lz4Independent == 0:
		return errLZ4Linked
	}
	for {
		block, compressed, rest, _ := frame.cutBlock(src)
		switch {
		case block == nil: // Kafka ignores what follows, so no data may be there
			return eachLZ4Block(rest, true, func(lz4Frame, []byte, bool, bool) error { return errLZ4Frames })
		case len(block) == 0:
			return errLZ4Empty
		case badBlock && compressed && !endsInLiterals(block):
			return errLZ4End
		}
		src = rest
	}
}

// mayEndInMatch reports whether an LZ4 block that decompressed to out could have a match in its
// last 5 bytes of output. If not, endsInLiterals is true and needn't read the whole block.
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

// endsInLiterals reports whether an LZ4 block has no match, or 5 literal bytes after the last.
func endsInLiterals(b []byte) bool {
	i := 0
	length := func(nibble byte) int {
		n := int(nibble)
		for more := nibble == 15; more && i < len(b); i++ {
			n, more = n+int(b[i]), b[i] == 255
		}
		return n
	}
	for first := true; i < len(b); first = false {
		token := b[i]
		i++
		literals := length(token >> 4)
		if i += literals; i >= len(b) {
			return first || literals >= 5
		}
		i += 2 // offset
		length(token & 15)
	}
	return false
}
