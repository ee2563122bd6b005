// The memory of Edits. Programs copy and assign Edits, so an Edit only refers to its memory.

package records

import (
	"errors"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
)

// An editBuffer holds the key, the value or the added headers of an Edit. A Mapper reuses its three
// for all records. Any other is only appended to, and never released.
type editBuffer struct {
	writer *Edit  // the only Edit that may append
	round  uint64 // counts how often the content was discarded
	bytes  []byte // the content, in small or in large
	small  []byte // stays after release, so that usual edits need no pool
	large  pool.Buffer
}

// maxSmallEdit is the size above which an editBuffer takes its memory from a pool.
const maxSmallEdit = 64 << 10

// restart discards the content, and returns a loan of the next one.
func (b *editBuffer) restart() loan {
	b.round++
	b.bytes = b.bytes[:0]
	return loan{b, b.round}
}

// append adds p to the content, and returns the content.
func (b *editBuffer) append(p []byte) []byte {
	b.grow(len(p))
	b.bytes = append(b.bytes, p...)
	return b.bytes
}

// grow makes room for n more bytes. Slices of the content stay valid.
func (b *editBuffer) grow(n int) {
	if n > cap(b.bytes)-len(b.bytes) {
		b.move(n)
	}
}

// move copies the content to memory that has room for n more bytes.
func (b *editBuffer) move(n int) {
	if n <= maxSmallEdit-len(b.bytes) {
		b.small = slices.Grow(b.bytes, n)
		b.bytes = b.small
		return
	}
	b.large.Grow(len(b.bytes) + n)
	b.bytes = append(b.large.B, b.bytes...)
}

// release returns any pooled memory, and then discards the content.
func (b *editBuffer) release() {
	if b.large.Block != nil {
		b.large.Release()
		b.bytes = b.small
		b.restart()
	}
}

// A loan says which content of an editBuffer a field of an Edit refers to. The zero value stands for none.
type loan struct {
	buffer *editBuffer
	round  uint64
}

// expired reports whether the buffer has discarded that content.
func (l loan) expired() bool { return l.buffer != nil && l.round != l.buffer.round }

var errExpired = errors.New("the Edit was copied in a record function, and its Mapper has reused the memory: prepare an Edit from the zero value")
