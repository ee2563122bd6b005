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
func checkStrict(codec Codec, src []byte) error {
	switch codec {
	case Snappy:
		return checkSnappy(src)
	case LZ4:
		return checkLZ4(src)
	case Zstd:
		if _, window, _ := maxZstdSize(src); window > maxKafkaZstdWindow {
			return errZstdWindow
		}
	}
	return nil
}

func checkSnappy(src []byte) (err error) {
	if !isXerial(src) {
		return checkSnappyBlock(src)
	}
	for len(src) > 0 && err == nil {
		var block []byte
		if block, src, _ = cutXerial(src); block != nil {
			err = checkSnappyBlock(block)
		}
	}
	return err
}

// checkSnappyBlock looks for a copy with offset 0, which in S2 repeats the preceding offset.
func checkSnappyBlock(b []byte) error {
	for i := skipVarint(b, 0); i < len(b)-1; {
		tag := int(b[i])
		i++
		switch tag & 3 {
		case 0: // literal
			length := tag >> 2
			if size := length - 59; size > 0 { // the length follows, in that many bytes
				var word [4]byte
				i += copy(word[:size], b[i:])
				length = int(binary.LittleEndian.Uint32(word[:]))
			}
			i += length + 1
		case 1: // copy with an offset of 11 bits
			if tag>>5 == 0 && b[i] == 0 {
				return errS2
			}
			i++
		default: // copy with an offset of 2 or 4 bytes
			var word [4]byte
			if i += copy(word[:tag&3*2-2], b[i:]); word == [4]byte{} {
				return errS2
			}
		}
	}
	return nil
}

func checkLZ4(src []byte) error {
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
		case compressed && !endsInLiterals(block):
			return errLZ4End
		}
		src = rest
	}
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
