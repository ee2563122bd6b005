// Package embedded adds what the members of a consumer group tell each other to the nodes of a
// frame. Package layout has these messages as plain bytes.
package embedded

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumerprotocol"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

const (
	maxNodes    = 1 << 20 // no message is added beyond these, as for layout.ErrFields
	versionSize = 2       // the int16 before a message
)

// Expand returns nodes with the subscription or assignment in a bytes field below that field.
// The schema says which fields have one, and which other field must name the protocol for it.
// Bytes that can't be read stay as they are. The added nodes are for [layout.AppendTree], and
// have no Path.
func Expand(nodes []layout.Node) []layout.Node {
	e := expander{room: maxNodes - len(nodes)}
	var expanded []layout.Node
	copied := 0
	for i := range nodes {
		if inner := e.visit(&nodes[i]); inner != nil {
			expanded = append(expanded, nodes[copied:i+1]...)
			expanded = append(expanded, inner...)
			copied = i + 1
		}
	}
	if copied == 0 {
		return nodes
	}
	return append(expanded, nodes[copied:]...)
}

// expander follows the nodes of a frame through their schemas.
type expander struct {
	scopes       []scope // of the enclosing nodes, by depth
	room         int     // for more nodes
	subscription consumerprotocol.Subscription
	assignment   consumerprotocol.Assignment
}

// scope is a node that can enclose others.
type scope struct {
	fields []*schema.Field // that it can have
	texts  []*layout.Node  // its strings so far
}

func (s *scope) field(name string) *schema.Field {
	i := slices.IndexFunc(s.fields, func(f *schema.Field) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return s.fields[i]
}

// visit takes the next node, and returns those to add below it.
func (e *expander) visit(n *layout.Node) []layout.Node {
	e.scopes = append(e.scopes[:n.Depth], scope{})
	own := &e.scopes[n.Depth]
	if n.Kind == layout.Part {
		own.fields = fieldsOf(n.Name)
		return nil
	}
	parent := &e.scopes[n.Depth-1]
	if n.Index >= 0 { // an element has the fields of its array
		own.fields = parent.fields
		return nil
	}
	switch f := parent.field(n.Name); {
	case f == nil:
	case f.Struct != nil:
		own.fields = f.Struct.Fields
	case n.Kind == layout.String:
		parent.texts = append(parent.texts, n)
	case n.Kind == layout.Bytes && !n.Cut:
		return e.inside(n, f)
	}
	return nil
}

// inside returns the nodes of the message in n, which is of field f, or nil if it has none.
func (e *expander) inside(n *layout.Node, f *schema.Field) []layout.Node {
	for _, entity := range f.Entities {
		c, _ := schema.ParseCondition(entity.Condition) // package schema has checked it
		if c.Form == schema.EmbeddedForm && len(n.Content) > 0 && e.holds(c) {
			return e.message(n, c.Arg)
		}
	}
	return nil
}

// holds reports whether a field of an enclosing struct has the value that c asks for.
func (e *expander) holds(c schema.Condition) bool {
	for _, s := range slices.Backward(e.scopes) {
		for _, text := range s.texts {
			if text.Name == c.Field {
				return string(text.Content) == c.Value
			}
		}
	}
	return false
}

// versioned is a view of package consumerprotocol.
type versioned interface {
	fastcodec.Message
	MessageName() string
	ParseVersioned([]byte) error
}

// message returns the nodes of the version and the message in n, or nil if they can't be read or
// there is no room for them.
func (e *expander) message(n *layout.Node, name string) []layout.Node {
	view := versioned(&e.subscription)
	if name != view.MessageName() {
		view = &e.assignment
	}
	if name != view.MessageName() || view.ParseVersioned(n.Content) != nil {
		return nil
	}
	m, err := layout.Named(name, view.Version())
	if err != nil || !e.reserve(m, view.Body()) {
		return nil
	}
	nodes, err := m.Nodes(view.Body())
	if err != nil {
		return nil
	}
	nodes[0].Type = fmt.Sprintf("v%d", m.Version())
	start := n.Offset + n.LengthSize
	for i := range nodes {
		nodes[i].Path, nodes[i].Unpacked = nil, n.Unpacked
		nodes[i].Depth += n.Depth + 1
		nodes[i].Offset += start + versionSize
	}
	return slices.Insert(nodes, 0, layout.Node{
		Kind: layout.Int16, Name: "Version", Type: layout.Int16.String(), Index: -1,
		Value: int64(binary.BigEndian.Uint16(n.Content)), // as claimed
		Depth: n.Depth + 1, Offset: start, Size: versionSize, Unpacked: n.Unpacked,
	})
}

// reserve takes room for the nodes of a body, and reports whether there was enough.
func (e *expander) reserve(m *layout.Message, body []byte) bool {
	need := counter(3) // the version, the message itself, and trailing bytes
	if _, err := m.Walk(body, &need); err != nil || int(need) > e.room {
		return false
	}
	e.room -= int(need)
	return true
}

// counter counts nodes as package layout does: a long string is several, because of its text.
type counter int

func (c *counter) Open(*layout.Node)  { *c++ }
func (c *counter) Close(*layout.Node) {}

func (c *counter) Leaf(n *layout.Node) {
	*c++
	if n.Kind == layout.String {
		*c += counter(len(n.Content) / 32)
	}
}

// messageFields keeps the results of fieldsOf, since each lookup parses a schema.
var messageFields sync.Map

// fieldsOf returns the fields of a message, or nil if name is that of another part of a frame.
func fieldsOf(name string) []*schema.Field {
	if fields, ok := messageFields.Load(name); ok {
		return fields.([]*schema.Field)
	}
	var fields []*schema.Field
	if m, err := schema.ByName(name); err == nil {
		fields = m.Root.Fields
	}
	messageFields.Store(name, fields)
	return fields
}
