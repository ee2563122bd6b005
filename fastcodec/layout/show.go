package layout

import (
	"fmt"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Show returns a parsed message as one line for people:
//
//	MetadataRequest v4 {Topics: [{Name: "orders"}], AllowAutoTopicCreation: true}
//
// Error codes, API keys and constants are shown by name. Passwords, tokens and the configuration
// values to set are hidden, and of records and other bytes only the size is shown. An array ends
// after 100 elements, and the line after about 64 KiB. The form can change between releases.
func Show(m fastcodec.Message) string {
	l, err := layoutOf(m, m.Version())
	if err != nil {
		return "<" + err.Error() + ">"
	}
	return l.Show(m.Body())
}

// ShowData is like [Show] for a Data struct, as it would be written at a version.
func ShowData(data fastcodec.Appender, version int16) string {
	l, err := layoutOf(data, version)
	var body []byte
	if err == nil {
		body, err = data.AppendTo(nil, version)
	}
	if err != nil {
		return "<" + err.Error() + ">"
	}
	return l.Show(body)
}

// layoutOf returns the Message of a generated view or struct.
func layoutOf(generated any, version int16) (*Message, error) {
	if named, ok := generated.(interface{ MessageName() string }); ok {
		return Named(named.MessageName(), version)
	}
	return nil, fmt.Errorf("%T isn't a generated message", generated)
}

// Show is like the function [Show] for a body. Of a malformed body it shows the fields before the
// fault, then the error.
func (m *Message) Show(body []byte) string {
	w := lineWriter{dst: fmt.Appendf(nil, "%s v%d {", m.Name(), m.version)}
	end, err := m.Walk(body, &w)
	w.dst = append(w.dst, '}')
	if err != nil {
		w.dst = fmt.Appendf(w.dst, " <%v>", err)
	} else if end < len(body) {
		w.dst = appendCount(w.dst, len(body)-end, " <", "trailing byte>", "trailing bytes>")
	}
	return string(w.dst)
}

const (
	shownElements = 100
	shownLine     = 64 << 10
)

// lineWriter is the visitor of Show.
type lineWriter struct {
	dst     []byte
	omitted int  // open nodes that aren't shown
	dots    bool // dst ends with the sign of an omission
}

// begin appends what precedes a node's value, and reports whether the node is shown.
func (w *lineWriter) begin(n *Node) bool {
	omit := n.Index >= shownElements || len(w.dst) > shownLine
	if w.omitted > 0 || omit && w.dots {
		return false
	}
	if last := w.dst[len(w.dst)-1]; last != '{' && last != '[' {
		w.dst = append(w.dst, ", "...)
	}
	switch w.dots = omit; {
	case omit:
		w.dst = append(w.dst, "..."...)
	case n.Kind == UnknownTag:
		w.dst = fmt.Appendf(w.dst, "tag %d: ", n.Value)
	case n.Index < 0:
		w.dst = append(append(w.dst, n.Name...), ": "...)
	}
	return !omit
}

func (w *lineWriter) Open(n *Node) {
	switch {
	case n.Kind != Array && n.Kind != Struct:
	case !w.begin(n):
		w.omitted++
	case n.Null:
		w.dst = append(w.dst, "null"...)
	case n.Kind == Array:
		w.dst = append(w.dst, '[')
	default:
		w.dst = append(w.dst, '{')
	}
}

func (w *lineWriter) Close(n *Node) {
	switch {
	case n.Kind != Array && n.Kind != Struct:
	case w.omitted > 0:
		w.omitted--
	case n.Null:
	case n.Kind == Struct:
		w.dst, w.dots = append(w.dst, '}'), false
	case w.dots:
		w.dst, w.dots = fmt.Appendf(w.dst, " %d in all]", n.Value), false
	default:
		w.dst = append(w.dst, ']')
	}
}

func (w *lineWriter) Leaf(n *Node) {
	switch {
	case n.Kind > Struct && n.Kind != UnknownTag || !w.begin(n):
	case n.Null:
		w.dst = append(w.dst, "null"...)
	case n.Entity() == EntitySecret:
		w.dst = append(w.dst, "<hidden>"...)
	case n.Kind == String:
		w.dst = strconv.AppendQuote(w.dst, string(n.Content))
	case n.Kind == Bytes || n.Kind == Records || n.Kind == UnknownTag:
		w.dst = appendCount(w.dst, len(n.Content), "<", "byte>", "bytes>")
	case n.Meaning() != "":
		w.dst = append(w.dst, n.Meaning()...)
	default:
		w.dst = n.AppendValue(w.dst)
	}
}
