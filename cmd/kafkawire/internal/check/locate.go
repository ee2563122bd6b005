package check

import (
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// finder is a visitor that finds the first matching node.
type finder struct {
	match  func(n *layout.Node) bool
	path   string
	offset int
	found  bool
}

func (f *finder) Open(n *layout.Node)  { f.visit(n) }
func (f *finder) Leaf(n *layout.Node)  { f.visit(n) }
func (f *finder) Close(n *layout.Node) {}

func (f *finder) visit(n *layout.Node) {
	if !f.found && f.match(n) {
		f.found, f.path, f.offset = true, pathText(n.Path), n.Offset
	}
}

// fieldAt returns the path of the field that contains the byte at an offset of a body, or ""
// for a trailing byte.
func fieldAt(m *layout.Message, body []byte, offset int) string {
	f := finder{match: func(n *layout.Node) bool {
		size := n.Size // -1 for a node with others inside
		if n.Kind == layout.TagSection {
			_, size = fastcodec.ConsumeUvarint(body[n.Offset:]) // the count isn't a node
		}
		return n.Offset <= offset && offset < n.Offset+size
	}}
	// If the body is malformed, the fields before the error are visited.
	_, _ = m.Walk(body, &f)
	return f.path
}

// offsetOf returns the offset of the field that a path of JSON names leads to. If the body lacks
// it, that of the nearest enclosing field.
func offsetOf(m *layout.Message, body []byte, path []fastcodec.PathStep) int {
	for ; len(path) > 0; path = path[:len(path)-1] {
		f := finder{match: func(n *layout.Node) bool {
			if len(n.Path) != len(path) {
				return false
			}
			for i, step := range n.Path {
				if schema.JSONName(step.Name) != path[i].Name || step.Index != path[i].Index {
					return false
				}
			}
			return true
		}}
		_, _ = m.Walk(body, &f)
		if f.found {
			return f.offset
		}
	}
	return 0
}

// bodyPlace describes an offset of a body: the field, and the offset itself.
func bodyPlace(m *layout.Message, body []byte, at int) string {
	field := fieldAt(m, body, at)
	if field == "" {
		field = "after the fields"
	}
	return fmt.Sprintf("%s: body offset %d", field, at)
}

// describeAt describes an offset of the frame: the field, and the offset itself.
func (p *parts) describeAt(at int) string {
	name, field := "body", ""
	switch {
	case at < fastcodec.SizePrefix:
		name, field = "size", ""
	case at < p.bodyAt():
		name = "header"
		field = fieldAt(p.HeaderLayout, p.Header, at-fastcodec.SizePrefix)
	case p.BodyLayout != nil:
		field = fieldAt(p.BodyLayout, p.Body, at-p.bodyAt())
	}
	if field == "" {
		field = name
	} else if name == "header" {
		field = "header " + field
	}
	return fmt.Sprintf("%s: frame offset %d", field, at)
}

// firstDifference returns the offset of the first byte that differs.
func firstDifference(a, b []byte) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// shownBytes returns the first few bytes from an offset on, as hex digits.
func shownBytes(b []byte, at int) string {
	const most = 8
	switch {
	case at >= len(b):
		return "the end"
	case len(b)-at > most:
		return hex.EncodeToString(b[at:at+most]) + "..."
	}
	return hex.EncodeToString(b[at:])
}

// pathText returns a path as errors write it.
func pathText(steps []fastcodec.PathStep) string {
	var p fastcodec.Path
	for i := len(steps) - 1; i >= 0; i-- {
		p.Prepend(steps[i].Name, int(steps[i].Index))
	}
	return p.String()
}

// difference returns the error of a frame that was written as got.
func (p *parts) difference(got []byte) error {
	at := firstDifference(got, p.frame.Data)
	return errors.New("the re-encoding differs: " + p.describeAt(at) + ": " + shownBytes(got, at) + ", not " + shownBytes(p.frame.Data, at))
}
