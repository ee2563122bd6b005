// backlog: bytes of a tapped connection that can't be used yet.

package tap

import (
	"math/bits"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// backlog holds the bytes of a stream that were passed in and not taken. During a call they
// may be in the caller's memory.
type backlog struct {
	_     life.NoCopy
	b     []byte
	block *block // the memory that b is in; nil if b is empty or the caller's
}

// add appends p, without a copy if the backlog is empty. Call keep before p changes.
func (l *backlog) add(p []byte) {
	if len(l.b) > 0 {
		l.append(p)
		return
	}
	l.free()
	l.b = p
}

// append appends a copy of p.
func (l *backlog) append(p []byte) {
	if l.block == nil || cap(l.b)-len(l.b) < len(p) {
		l.move(len(l.b) + len(p))
	}
	l.b = append(l.b, p...)
}

// take removes n bytes from the front and returns them.
func (l *backlog) take(n int) []byte {
	p := l.b[:n:n]
	l.b = l.b[n:]
	return p
}

// keep makes the backlog independent of the caller's memory, and returns what it no longer
// needs.
func (l *backlog) keep() {
	if len(l.b) == 0 {
		l.free()
	} else if l.block == nil || len(l.block.b) > 4*blockSize(len(l.b)) {
		l.move(len(l.b))
	}
}

// move moves the bytes to the start of a block that has room for n bytes, and for half as
// many again: so bytes are moved a few times at most, however small the segments are.
func (l *backlog) move(n int) {
	to := takeBlock(n + n/2)
	b := to.b[:copy(to.b, l.b)]
	l.free()
	l.b, l.block = b, to
}

func (l *backlog) free() {
	switch {
	case l.block == nil:
	case life.Debug:
		life.Retire(l.block)
	default:
		blocks[bits.Len(uint(len(l.block.b)))].Put(l.block)
	}
	*l = backlog{}
}

// block is memory whose size is a power of two.
type block struct{ b []byte }

var blocks [bits.UintSize]sync.Pool // by the length of their size in bits

const smallestBlock = 64

func blockSize(n int) int { return 1 << bits.Len(uint(max(n, smallestBlock)-1)) }

// takeBlock returns a block of at least n bytes and less than twice as many.
func takeBlock(n int) *block {
	size := blockSize(n)
	if b, ok := blocks[bits.Len(uint(size))].Get().(*block); ok {
		return b
	}
	return &block{make([]byte, size)}
}
