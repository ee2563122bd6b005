package partial

import "github.com/kafkawire/kafkawire/fastcodec/internal/message"

// Element is an array element in a body.
type Element struct {
	field      int // index of the offset that Locate found it by
	index      int // in its array
	start, end int
}

// Locate returns the innermost array element around each of the fields at offsets, which are in
// ascending order. An element inside of another one in the result is left out. outside is the
// index of the first offset that is in no element, or -1.
func (m *Message) Locate(body []byte, offsets []int) (elements []Element, outside int, err error) {
	if _, err := m.Check(body); err != nil {
		return nil, -1, err
	}
	l := locator{body: body, offsets: offsets}
	if l.node(m.root, 0, len(body)); l.next < len(offsets) { // also in an empty body
		return l.found, l.next, nil
	}
	return l.found, -1, nil
}

type locator struct {
	body    []byte
	offsets []int
	next    int // index of the first offset that hasn't been passed
	found   []Element
}

func (l *locator) hasBefore(end int) bool { return l.next < len(l.offsets) && l.offsets[l.next] < end }

// node finds the elements in body[off:end]. It stops at an offset that is in none of them and
// returns its index; otherwise it returns -1.
func (l *locator) node(n *node, off, end int) int {
	for i := range n.fields {
		f := &n.fields[i]
		next := skip(l.body, f.whole, off)
		switch {
		case !l.hasBefore(next):
		case f.isList():
			l.array(f, off)
		case f.node != nil && !l.hasBefore(f.first(off)):
			l.node(f.node, f.first(off), next)
		}
		if off = next; l.hasBefore(next) {
			break
		}
	}
	if l.hasBefore(end) {
		return l.next
	}
	return -1
}

func (l *locator) array(f *field, off int) {
	off, count := message.Count(l.body, off, &f.count)
	if l.hasBefore(off) {
		return // the array itself is meant
	}
	for i := range count {
		end, before := skip(l.body, f.node.whole, off), len(l.found)
		if l.hasBefore(end) && l.node(f.node, off, end) >= 0 {
			l.found = append(l.found[:before], Element{l.next, i, off, end})
			for l.hasBefore(end) {
				l.next++
			}
		}
		off = end
	}
}

// AppendWithout appends body without some of the elements that Locate found in it. empty
// reports whether the outermost arrays of structs and strings have no element left.
func (m *Message) AppendWithout(dst, body []byte, elements []Element) (_ []byte, empty bool) {
	c := copier{body: body, dst: dst, elements: elements}
	left := c.node(m.root, 0, len(body))
	return c.dst, left == 0
}

// appendOnly appends body with no other array elements than the given ones, those inside of
// them and those around them.
func (m *Message) appendOnly(dst, body []byte, elements []Element) []byte {
	c := copier{body: body, dst: dst, elements: elements, only: true}
	c.node(m.root, 0, len(body))
	return c.dst
}

type copier struct {
	body, dst []byte
	elements  []Element // those that haven't been passed
	only      bool      // they are kept, rather than the others
}

func (c *copier) hasBefore(end int) bool { return len(c.elements) > 0 && c.elements[0].start < end }

// node copies body[off:end] and returns the number of elements that its own arrays keep.
func (c *copier) node(n *node, off, end int) (kept int) {
	for i := range n.fields {
		f := &n.fields[i]
		next := skip(c.body, f.whole, off)
		switch {
		case f.isList():
			kept += c.array(f, off)
		case c.hasBefore(next):
			c.dst = append(c.dst, c.body[off:f.first(off)]...)
			kept += c.node(f.node, f.first(off), next)
		default:
			c.dst = append(c.dst, c.body[off:next]...)
		}
		off = next
	}
	c.dst = append(c.dst, c.body[off:end]...)
	return kept
}

func (c *copier) array(f *field, start int) (kept int) {
	off, count := message.Count(c.body, start, &f.count)
	if count == 0 {
		c.dst = append(c.dst, c.body[start:off]...) // null stays null
		return 0
	}
	at := len(c.dst)
	for range count {
		end := skip(c.body, f.node.whole, off)
		given := c.hasBefore(end) && c.elements[0].start == off
		if given {
			c.elements = c.elements[1:]
		}
		switch {
		case c.hasBefore(end):
			c.node(f.node, off, end)
			kept++
		case given == c.only:
			c.dst = append(c.dst, c.body[off:end]...)
			kept++
		}
		off = end
	}
	c.dst = f.insertCount(c.dst, at, kept)
	return kept
}
