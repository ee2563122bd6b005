package layout

import (
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A body of tiny elements gives text of thirty times its size. So the result of AppendJSON or
// AppendCanonical may have freeBytes, and bytesPerByte more for each byte of the body. That admits
// the responses of a cluster with a million topics, and any string, since an escape has six bytes.
const (
	freeBytes    = 128 << 20
	bytesPerByte = 6

	// tagBytes is what a tagged field counts while its section is open, as in a view's Parse.
	tagBytes = 128
)

// A growingVisitor is a visitor that builds a result.
type growingVisitor interface {
	Visitor
	// size returns the bytes of the result so far, and tagBytes for each tagged field that waits.
	size() int64
}

// walkBounded is like Walk, but returns an error that wraps fastcodec.ErrIndexLimit if v grows too much.
func (m *Message) walkBounded(body []byte, v growingVisitor) (end int, err error) {
	if len(body) <= smallInput { // it can't reach freeBytes
		return m.Walk(body, v)
	}
	allowed := freeBytes + bytesPerByte*int64(len(body))
	b := boundedVisitor{v: v, limit: v.size() + allowed}
	if end, err = m.Walk(body, &b); err == nil && b.exceeded {
		return 0, m.errorOf(fastcodec.ErrIndexLimit, "a result of at most "+strconv.FormatInt(allowed>>20, 10)+" MiB")
	}
	return end, err
}

// boundedVisitor passes nodes to v until that exceeds the limit.
type boundedVisitor struct {
	v        growingVisitor
	limit    int64
	exceeded bool
}

func (b *boundedVisitor) hasRoom() bool {
	b.exceeded = b.exceeded || b.v.size() > b.limit
	return !b.exceeded
}

func (b *boundedVisitor) Open(n *Node) {
	if b.hasRoom() {
		b.v.Open(n)
	}
}

func (b *boundedVisitor) Close(n *Node) {
	if b.hasRoom() {
		b.v.Close(n)
	}
}

func (b *boundedVisitor) Leaf(n *Node) {
	if b.hasRoom() {
		b.v.Leaf(n)
	}
}
