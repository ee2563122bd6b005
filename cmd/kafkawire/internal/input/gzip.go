package input

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
)

// IsGzip reports whether data begins like a gzip'd file.
func IsGzip(data []byte) bool { return bytes.HasPrefix(data, []byte{0x1f, 0x8b}) }

// More than maxExpanded bytes at once may be at most maxRatio times their compressed size.
// Otherwise a small file could take gigabytes of memory.
const (
	maxExpanded = 130 << 20 // above the maximum size of a gzip'd segment
	maxRatio    = 200
)

// gzipReader decompresses a file, and limits how much it expands between calls of release.
type gzipReader struct {
	z         gzip.Reader
	source    io.LimitedReader // counts down from math.MaxInt64
	expanded  int64
	unlimited bool
}

func (g *gzipReader) open(r io.Reader) error {
	g.source.R = r
	g.release()
	return g.z.Reset(&g.source)
}

// release notes that what has been read is no longer held.
func (g *gzipReader) release() { g.source.N, g.expanded = math.MaxInt64, 0 }

func (g *gzipReader) Read(p []byte) (int, error) {
	if !g.unlimited && g.expanded > max(maxExpanded, maxRatio*(math.MaxInt64-g.source.N)) {
		return 0, fmt.Errorf("a frame or text of more than %d MiB is over %d times its compressed size; decompress the file first", maxExpanded>>20, maxRatio)
	}
	n, err := g.z.Read(p)
	g.expanded += int64(n)
	return n, err
}
