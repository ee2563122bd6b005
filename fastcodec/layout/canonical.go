package layout

import (
	"cmp"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
)

// AppendCanonical appends body in the form that an encoder gives to the same values.
// Varints are as short as possible, bools are 0 or 1, and null has its usual form.
// Tagged fields are in ascending order, unknown ones of the same number in the order
// of body, and known ones with their default value are left out. Trailing bytes are
// kept. If there is an error, dst is returned at its old length. It wraps
// [fastcodec.ErrIndexLimit] if a struct has millions of tagged fields.
func (m *Message) AppendCanonical(dst, body []byte) ([]byte, error) {
	c := canonical{dst: dst}
	end, err := m.walkBounded(body, &c)
	if err != nil {
		return dst, err
	}
	return append(c.dst, body[end:]...), nil
}

// canonical is the visitor of AppendCanonical.
type canonical struct {
	dst      []byte
	sections []section // enclosing tagged field sections
	payloads []payload // of the tagged fields of those sections
	scratch  []byte
	aside    aside
}

func (c *canonical) size() int64 {
	return int64(len(c.aside.outer)) + int64(len(c.dst)) + tagBytes*int64(len(c.payloads))
}

// section is a tagged field section. Its payloads stand in dst until it closes.
type section struct {
	start    int // offset in dst
	payloads int // number of those before the section
}

type payload struct {
	number     uint32
	start, end int // offsets in dst
}

func (c *canonical) Leaf(n *Node) {
	switch n.Kind {
	case Length, Marker, TagNumber, TagSize:
		// Written by Open and Close.
	case Bool:
		c.dst = append(c.dst, boolByte(n.Value != 0))
	case String, Bytes, Records:
		k := n.field.Kind
		if n.field.Schema.Array {
			k = n.field.Element
		}
		if n.Null {
			c.dst = message.AppendLength(c.dst, k, -1)
			return
		}
		c.dst = append(message.AppendLength(c.dst, k, len(n.Content)), n.Content...)
	default:
		c.dst = append(c.dst, n.Content...)
	}
}

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}

func (c *canonical) Open(n *Node) {
	switch n.Kind {
	case Array:
		count := int(n.Value)
		if n.Null {
			count = -1
		}
		c.dst = message.AppendLength(c.dst, n.field.Kind, count)
	case Struct:
		if n.Index < 0 && n.field.Nullable {
			c.dst = message.AppendMarker(c.dst, n.field, n.Null)
		}
	case TagSection:
		c.sections = append(c.sections, section{len(c.dst), len(c.payloads)})
	case TagField:
		c.dst = c.aside.enter(c.dst)
		c.payloads = append(c.payloads, payload{number: uint32(n.Value), start: len(c.dst)})
	}
}

func (c *canonical) Close(n *Node) {
	switch n.Kind {
	case TagField:
		last := len(c.payloads) - 1
		p := &c.payloads[last]
		if n.field != nil && !n.Cut && atDefault(n.field, c.dst[p.start:]) {
			c.dst, c.payloads = c.aside.leave(c.dst[:p.start]), c.payloads[:last]
			return
		}
		size := len(c.dst) - p.start
		c.dst = c.aside.leave(c.dst)
		p.start, p.end = len(c.dst)-size, len(c.dst)
	case TagSection:
		s := c.sections[len(c.sections)-1]
		c.sections = c.sections[:len(c.sections)-1]
		c.write(s.start, c.payloads[s.payloads:])
		c.payloads = c.payloads[:s.payloads]
	}
}

// write replaces the payloads in dst[start:] by the section that they make.
func (c *canonical) write(start int, payloads []payload) {
	slices.SortStableFunc(payloads, func(a, b payload) int { return cmp.Compare(a.number, b.number) })
	c.scratch = append(c.scratch[:0], c.dst[start:]...)
	c.dst = fastcodec.AppendUvarint(c.dst[:start], uint32(len(payloads)))
	for _, p := range payloads {
		c.dst = fastcodec.AppendUvarint(c.dst, p.number)
		c.dst = fastcodec.AppendUvarint(c.dst, uint32(p.end-p.start))
		c.dst = append(c.dst, c.scratch[p.start-start:p.end-start]...)
	}
}
