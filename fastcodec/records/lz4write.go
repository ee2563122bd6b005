package records

import (
	"encoding/binary"
	"sync"

	"github.com/pierrec/lz4/v4"

	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
)

// lz4Compressor has the tables of the block compressors. The library's other fast compressor,
// CompressorCCompat, would give Java's bytes, but its batches take longer to read.
type lz4Compressor struct {
	fast lz4.Compressor
	slow *lz4.CompressorHC // once it is needed
}

var lz4Compressors = sync.Pool{New: func() any { return new(lz4Compressor) }}

func (c *lz4Compressor) compress(block, out []byte, level int) (int, error) {
	if level <= 1 {
		return c.fast.CompressBlock(block, out)
	}
	if c.slow == nil {
		c.slow = new(lz4.CompressorHC)
	}
	c.slow.Level = lz4.CompressionLevel(1 << (8 + min(level, 9)))
	return c.slow.CompressBlock(block, out)
}

// appendLZ4 writes a frame as Kafka does. Levels 2 to 9 use the slower compressor.
func appendLZ4(dst, src []byte, level int, wrongChecksum bool) ([]byte, error) {
	start := len(dst)
	dst = binary.LittleEndian.AppendUint32(dst, lz4Magic)
	dst = append(dst, lz4Version|lz4Independent, lz4BlockSizeID)
	checksum := lz4HeaderChecksum(dst[start+4:])
	if wrongChecksum {
		checksum = lz4HeaderChecksum(dst[start:])
	}
	dst = append(dst, checksum)

	c := lz4Compressors.Get().(*lz4Compressor)
	defer lz4Compressors.Put(c)
	out := pool.Get(lz4.CompressBlockBound(min(len(src), lz4BlockSize))) // dst may lack room for the worst case
	defer pool.Put(out)
	for len(src) > 0 {
		block := src[:min(len(src), lz4BlockSize)]
		src = src[len(block):]
		n, err := c.compress(block, out.B[:cap(out.B)], level)
		if err != nil {
			return dst, err
		}
		size := uint32(len(block)) | lz4Uncompressed
		if n > 0 && n < len(block) {
			block, size = out.B[:n], uint32(n)
		}
		dst = append(binary.LittleEndian.AppendUint32(dst, size), block...)
	}
	return append(dst, 0, 0, 0, 0), nil // the end of the frame
}
