package identify

import (
	"math/bits"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// cost is a visitor that adds up the bits of a code in which plausible values are short:
// small numbers, names, known error codes. If several messages fit the same bytes, the one
// with the lowest cost is the most likely.
type cost struct {
	key     fastcodec.APIKey
	bits    int
	end     int  // of the last field
	records bool // there are some
}

const (
	front = 1 << 9 // bytes of a header or body that are looked at
	fault = 32     // bits of a malformed field, or of bytes after the last one
)

// message adds the fields of a header or body. b has the first of its size bytes, or all. It
// returns the offset after the last field, or -1 if that isn't in b or a field is malformed.
func (c *cost) message(m *layout.Message, b []byte, size int) int {
	c.end = 0
	first := b[:min(len(b), front)]
	end, cut, err := m.WalkCut(first, size, c)
	switch {
	case err != nil:
		c.unexplained(first[c.end:])
		return -1
	case cut == nil:
		return end
	case len(first) == len(b):
		return -1
	}
	if end, err = m.Check(b); err != nil {
		if len(b) == size {
			c.bits += fault
		}
		return -1
	}
	return end
}

// unexplained adds bytes that are in no field.
func (c *cost) unexplained(b []byte) { c.bits += fault + 8*min(len(b), front) }

func (c *cost) Close(*layout.Node) {}

func (c *cost) Open(n *layout.Node) {
	if n.Kind == layout.TagSection {
		c.bits += 8 * int(n.Value)
	}
}

func (c *cost) Leaf(n *layout.Node) {
	c.end = n.Offset + n.Size
	switch n.Kind {
	case layout.Bool:
		c.either(uint64(n.Value) <= 1, 1, 30)
	case layout.UUID:
		switch {
		case strings.Trim(string(n.Content), "\x00") == "":
			c.bits += 2
		default: // Kafka's are random ones, of version 4
			c.either(len(n.Content) == 16 && n.Content[6]>>4 == 4 && n.Content[8]>>6 == 2, 122, 160)
		}
	case layout.Float64:
		c.bits += 64
	case layout.String:
		c.number(n.Value)
		c.text(n.Content)
	case layout.Bytes:
		c.length(n.Value)
		c.bits += 8 * len(n.Content)
	case layout.Records:
		c.length(n.Value)
		c.records = c.records || n.Value > 0
		const magic = 16 // offset in a batch
		c.either(len(n.Content) > magic && n.Content[magic] <= 2, 4*len(n.Content), 9*len(n.Content))
	case layout.UnknownTag:
		c.bits += 20 + 9*len(n.Content)
	case layout.Length:
		c.length(n.Value)
	default:
		switch code := fastcodec.ErrorCode(n.Value); {
		case n.Entity() != layout.EntityErrorCode || code == 0:
			c.number(n.Value)
		case code == fastcodec.CodeUnsupportedVersion: // brokers refuse other requests in other ways
			c.either(c.key == fastcodec.APIVersions, 8, 20)
		default:
			c.either(code.Description() != "", 8, 40)
		}
	}
}

func (c *cost) either(likely bool, bits, otherwise int) {
	if !likely {
		bits = otherwise
	}
	c.bits += bits
}

// length adds the length of an array or bytes. They are seldom empty.
func (c *cost) length(n int64) {
	c.number(n)
	c.either(n == 0, 2, 0)
}

// number adds an integer. Negative ones are rare, except for -1.
func (c *cost) number(v int64) {
	switch {
	case v == -1:
		c.bits += 3
	case v < 0:
		c.bits += 8
		v = -v
		fallthrough
	default:
		c.bits += 2*bits.Len64(uint64(v)) + 1
	}
}

// text adds the characters of a string. Most are in names.
func (c *cost) text(s []byte) {
	for len(s) > 0 {
		r, size := utf8.DecodeRune(s)
		switch {
		case 'a' <= r && r <= 'z' || '0' <= r && r <= '9' || r == '-' || r == '.' || r == '_':
			c.bits += 5
		case r == utf8.RuneError && size == 1 || !unicode.IsPrint(r):
			c.bits += 30
		default:
			c.bits += 7 * size
		}
		s = s[size:]
	}
}
