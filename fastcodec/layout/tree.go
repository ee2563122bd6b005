package layout

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Nodes returns the nodes that Walk visits, with their sizes. The Content of keys and values in
// compressed records is limited to the first 1,024 bytes, but strings and the fields of messages
// are whole. A node takes up to 500 bytes of memory, so Nodes returns ErrFields for a frame with
// too many.
func (f Frame) Nodes() (nodes []Node, cut *Cut, err error) {
	if len(f.Data) > smallInput {
		var n fieldCounter
		_, _ = f.walk(&n, nil) // other errors are found below
		if n > maxFields {
			return nil, nil, ErrFields
		}
	}
	var c collector
	cut, err = f.Walk(&c)
	return c.nodes, cut, err
}

// Nodes returns the nodes of a message without frame and header, as Frame.Nodes does.
func (m *Message) Nodes(body []byte) (nodes []Node, err error) {
	if err := m.CheckFields(body); err != nil {
		return nil, err
	}
	var c collector
	w := walker{b: body, size: len(body), v: &c}
	w.part(m.Name(), fmt.Sprintf("message v%d", m.version), 0)
	w.m = m
	end := w.structure(m.root, 0)
	w.m = nil
	if end >= 0 {
		w.rest("trailing", body[end:], end)
		end = len(body)
	}
	w.end(end)
	return c.nodes, w.err
}

// ErrFields: a frame or message has more than about a million fields.
// Their text, or structs for them, would take far more memory than the message itself.
var ErrFields = fmt.Errorf("more than %d fields in a frame", maxFields)

const (
	maxFields  = 1 << 20
	smallInput = maxFields / 2 // bytes, of which each has at most two nodes
)

// CheckFields returns ErrFields if a body has too many fields. It finds no other errors.
// The body can be incomplete.
func (m *Message) CheckFields(body []byte) error {
	if len(body) <= smallInput {
		return nil
	}
	var n fieldCounter
	_, _, _ = m.WalkCut(body, math.MaxInt32, &n)
	if n > maxFields {
		return ErrFields
	}
	return nil
}

// fieldCounter is a visitor. A long string counts as several fields: its text can be six
// times as long.
type fieldCounter int

func (c *fieldCounter) Open(*Node)  { *c++ }
func (c *fieldCounter) Close(*Node) {}

func (c *fieldCounter) Leaf(n *Node) {
	*c++
	if n.Kind == String {
		*c += fieldCounter(len(n.Content) / 32)
	}
}

// keptUnpacked is the most bytes that a collector keeps of a value in compressed records.
const keptUnpacked = 1024

// collector is a visitor that keeps the nodes.
type collector struct {
	nodes []Node
	open  []int                // enclosing nodes
	steps []fastcodec.PathStep // memory for paths
}

func (c *collector) Leaf(n *Node) {
	if cap(c.steps)-len(c.steps) < len(n.Path) {
		c.steps = make([]fastcodec.PathStep, 0, 256+len(n.Path))
	}
	from := len(c.steps)
	c.steps = append(c.steps, n.Path...)
	c.nodes = append(c.nodes, *n)
	kept := &c.nodes[len(c.nodes)-1]
	kept.Path = c.steps[from:len(c.steps):len(c.steps)]
	if n.Unpacked { // the reader uses the memory for the next batch
		most := len(n.Content)
		if n.field == nil && (n.Kind == Bytes || n.Kind == Rest) {
			most = min(most, keptUnpacked)
		}
		kept.Content = bytes.Clone(n.Content[:most])
	}
}

func (c *collector) Open(n *Node) {
	c.open = append(c.open, len(c.nodes))
	c.Leaf(n)
}

func (c *collector) Close(n *Node) {
	opened := &c.nodes[c.open[len(c.open)-1]]
	c.open = c.open[:len(c.open)-1]
	opened.Size, opened.Cut = n.Size, n.Cut
}

// appendNode appends name, type and value.
func appendNode(dst []byte, n *Node) []byte {
	switch {
	case n.Kind == Part && n.Type == "":
		return append(dst, n.Name...)
	case n.message != nil && n.message.schema.Kind == schema.Header:
		dst = appendHeaderName(dst, n)
	default:
		dst = append(dst, n.Name...)
		if n.Index >= 0 {
			dst = strconv.AppendInt(append(dst, '['), int64(n.Index), 10)
			dst = append(dst, ']')
		}
		dst = append(append(dst, ' '), n.Type...)
	}
	if n.Kind == Part {
		return dst
	}
	dst = n.AppendValue(append(dst, " = "...))
	if text := n.Meaning(); text != "" {
		dst = append(append(append(dst, " ("...), text...), ')')
	}
	return dst
}

// appendHeaderName appends name and type of a header's field as in Kafka's protocol
// guide: "client_id nullable_string".
func appendHeaderName(text []byte, n *Node) []byte {
	for i := range len(n.Name) {
		c := n.Name[i]
		if 'A' <= c && c <= 'Z' {
			if i > 0 {
				text = append(text, '_')
			}
			c += 'a' - 'A'
		}
		text = append(text, c)
	}
	if n.Index >= 0 {
		text = strconv.AppendInt(append(text, '['), int64(n.Index), 10)
		text = append(text, ']')
	}
	text = append(text, ' ')
	if n.field != nil && n.field.Nullable {
		text = append(text, "nullable_"...)
	}
	return append(text, n.Type...)
}

// AppendValue appends the node's value as trees show it after "=", with the length of a
// string or bytes. Value and Content have the value alone.
func (n *Node) AppendValue(dst []byte) []byte {
	switch n.Kind {
	case Part:
		return dst
	case Bool:
		dst = strconv.AppendBool(dst, n.Value != 0)
		if uint64(n.Value) > 1 {
			dst = append(append(dst, ' '), '(')
			dst = append(appendHex(dst, n.Content), ')')
		}
		return dst
	case Float64:
		return strconv.AppendFloat(dst, float(n.Content), 'g', -1, 64)
	case UUID:
		u, _ := fastcodec.ConsumeUUID(n.Content)
		return append(dst, u.String()...)
	case String:
		if n.Null {
			dst = append(dst, "null"...)
		} else {
			dst = strconv.AppendQuote(dst, string(n.Content))
		}
		return n.appendLength(dst, "int16")
	case Bytes, Records:
		if n.Null {
			dst = append(dst, "null"...)
		} else {
			dst = AppendBytes(dst, n.Content, shownBytes)
		}
		return n.appendLength(dst, "int32")
	case UnknownTag, Rest:
		if n.note != "" {
			return append(dst, n.note...)
		}
		dst = appendHex(dst, n.Content)
		return appendCount(dst, len(n.Content), " (", "byte)", "bytes)")
	case Struct:
		switch {
		case n.Null:
			return append(dst, "null"...)
		case n.note != "":
			return append(dst, n.note...)
		}
		return append(dst, "struct"...)
	case Array:
		if n.Null {
			return append(dst, "null"...)
		}
		return appendCount(dst, int(n.Value), "", "element", "elements")
	case Length:
		if n.Compact {
			return append(strconv.AppendInt(dst, n.Value+1, 10), " (compact, n+1)"...)
		}
	case TagField:
		dst = strconv.AppendInt(dst, n.Value, 10)
		if n.field == nil {
			return append(dst, " (unknown)"...)
		}
		return append(append(append(dst, " ("...), n.field.Schema.Name...), ')')
	}
	return strconv.AppendInt(dst, n.Value, 10)
}

// Meaning returns what the value of a number stands for: the name of an error code, an API
// or a constant, a time, or the flags that are set. It is "" if that isn't known.
func (n *Node) Meaning() string {
	switch {
	case n.Kind == Struct || n.Kind == Rest:
		return "" // the note is the value
	case n.Kind > Int64 || n.field == nil || n.note != "":
		return n.note
	case n.field.Schema.Enum != nil:
		return n.field.Schema.Enum.NameOf(n.Value)
	case n.Entity() == EntityErrorCode:
		if c := fastcodec.ErrorCode(n.Value); c != 0 && c.Description() != "" {
			return c.String()
		}
	case n.Entity() == EntityAPIKey:
		if k := fastcodec.APIKey(n.Value); k.Known() {
			return k.String()
		}
	}
	return ""
}

// Description says what the node's field means, without a capital letter and full stop:
// "the id of the broker". It is "" for parts of the encoding.
func (n *Node) Description() string {
	if n.field == nil || n.message == nil {
		return ""
	}
	m := n.message.schema
	for _, s := range append([]*schema.Struct{m.Root}, m.Structs...) {
		if slices.Contains(s.Fields, n.field.Schema) {
			readGlossary.Do(func() { glossary = schema.Glossary() })
			return glossary.Field(m, s, n.field.Schema)
		}
	}
	return ""
}

// The glossary isn't an initialized variable: that would link it into every program.
var (
	readGlossary sync.Once
	glossary     schema.Descriptions
)

// appendLength appends the length of a string or bytes as it is encoded. integer is
// its type if it is neither compact nor a varint.
func (n *Node) appendLength(dst []byte, integer string) []byte {
	length := n.Value
	if n.varint {
		integer = Varint.String()
	}
	if n.Compact {
		dst = append(dst, " (compact, len+1="...)
		length++
	} else {
		dst = append(append(append(dst, " ("...), integer...), " len="...)
	}
	return append(strconv.AppendInt(dst, length, 10), ')')
}

func appendCount(dst []byte, n int, before, one, more string) []byte {
	dst = strconv.AppendInt(append(dst, before...), int64(n), 10)
	if n != 1 {
		one = more
	}
	return append(append(dst, ' '), one...)
}

// appendHex appends the first bytes of b in hex.
func appendHex(dst, b []byte) []byte {
	const most = 32
	dst = append(dst, "0x"...)
	if len(b) > most {
		return append(hex.AppendEncode(dst, b[:most]), "..."...)
	}
	return hex.AppendEncode(dst, b)
}

// AppendTree appends nodes as a tree with one line per node:
//
//	DescribeQuorumRequest message v2 [0x0000, 25B]
//	+-- Frame [0x0000, 4B]
//	|   +-- size int32 = 21 [0x0000, 4B]
//	+-- RequestHeader v2 [0x0004, 11B]
//	|   +-- request_api_key int16 = 55 (DescribeQuorum) [0x0004, 2B]
//	...
//	+-- DescribeQuorumRequest struct [0x000f, 10B]
//	    +-- Topics []TopicData = 1 element [0x000f, 9B]
//	    |   +-- length uvarint = 2 (compact, n+1) [0x000f, 1B]
//	    ...
//
// The offset and the size are in brackets.
func AppendTree(dst []byte, nodes []Node) []byte {
	// Seen from the end, a node is its parent's last if no other node of its depth was
	// seen since the last node of a lower depth.
	last := make([]bool, len(nodes))
	var seen []bool // by depth
	for i := len(nodes) - 1; i >= 0; i-- {
		d := nodes[i].Depth
		for len(seen) <= d {
			seen = append(seen, false)
		}
		last[i] = !seen[d]
		seen[d] = true
		clear(seen[d+1:])
	}
	var more []bool // by depth: the branch continues
	for i := range nodes {
		n := &nodes[i]
		for len(more) <= n.Depth {
			more = append(more, false)
		}
		more[n.Depth] = !last[i]
		for d := 1; d < n.Depth; d++ {
			if more[d] {
				dst = append(dst, "|   "...)
			} else {
				dst = append(dst, "    "...)
			}
		}
		if n.Depth > 0 {
			dst = append(dst, "+-- "...)
		}
		dst = append(appendNode(dst, n), " ["...)
		if n.Unpacked {
			dst = append(dst, "unpacked "...)
		}
		dst = append(dst, "0x"...)
		for digits := len(strconv.FormatInt(int64(n.Offset), 16)); digits < 4; digits++ {
			dst = append(dst, '0')
		}
		dst = strconv.AppendInt(dst, int64(n.Offset), 16)
		dst = strconv.AppendInt(append(dst, ", "...), int64(n.Size), 10)
		dst = append(dst, 'B', ']')
		if n.Cut {
			dst = append(dst, " cut"...)
		}
		dst = append(dst, '\n')
	}
	return dst
}
