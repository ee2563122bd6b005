// The memory of Edits. Programs copy and assign Edits, so an Edit only refers to its memory.

package records

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
)

// An editBuffer holds the keys, the values or the added headers of an Edit. An Edit only appends to it,
// so the Edit's copies keep their bytes. A Mapper empties its three for each record. Any other is never released.
type editBuffer struct {
	writer *Edit  // outside a Mapper, the only Edit that may append
	bytes  []byte // the content, in small or in large
	small  []byte // stays after release, so that small edits need no pool
	large  pool.Buffer
}

// maxSmallEdit is the size above which an editBuffer takes its memory from a pool. It is low,
// since a program may have a Mapper per connection, or make one per frame.
const maxSmallEdit = 1 << 10

// full reports whether further replacements for this record should be left to the garbage collector.
// That bounds the memory of a function that replaces a field again and again.
func (b *editBuffer) full() bool { return len(b.bytes) > 512<<10 }

// endsWith reports whether the last byte of p is in the same place as that of the content.
func (b *editBuffer) endsWith(p []byte) bool {
	return len(p) > 0 && len(p) <= len(b.bytes) && &p[len(p)-1] == &b.bytes[len(b.bytes)-1]
}

// append adds a copy of p to the content, and returns the copy.
func (b *editBuffer) append(p []byte) []byte {
	b.grow(len(p))
	b.bytes = append(b.bytes, p...)
	return b.bytes[len(b.bytes)-len(p):]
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

// abandon leaves any content, with its memory, to the Edits that refer to it.
func (b *editBuffer) abandon() {
	if len(b.bytes) > 0 {
		*b = editBuffer{}
	}
}

// release returns any pooled memory.
func (b *editBuffer) release() {
	if b.large.Block != nil {
		b.large.Release()
		b.bytes = b.small[:0]
	}
}
