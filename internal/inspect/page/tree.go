package page

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// frame is a frame as the script gets it.
type frame struct {
	Version int16  `json:"version"`
	Kind    string `json:"kind"`   // which of the frames of a version
	Origin  string `json:"origin"` // where the bytes are from
	Bytes   []byte `json:"bytes"`
	Size    int    `json:"size"` // can be more than Bytes has
	// Nodes are in wire order, each with the number of its label, its depth, offset, size, the
	// size of the length before its content, its value, and what that means if it is known.
	// ^offset stands for an offset in unpacked bytes.
	Nodes [][]any `json:"nodes"`
	Fault string  `json:"fault,omitempty"` // what is missing, or wrong
}

// A page shows at most this much of a frame and a value, so that a browser stays fast.
const (
	maxNodes = 5000
	maxBytes = 32 << 10
	maxValue = 200
)

// labels are what many nodes of a page share: class in the style sheet, name and type.
type labels [][3]string

func (l *labels) number(label [3]string) int {
	i := slices.Index(*l, label)
	if i < 0 {
		i = len(*l)
		*l = append(*l, label)
	}
	return i
}

// tree returns nodes as the script gets them.
func (d *data) tree(nodes []layout.Node) [][]any {
	all := make([][]any, len(nodes))
	inHeader := false
	for i := range nodes {
		n := &nodes[i]
		if n.Kind == layout.Part {
			inHeader = strings.HasSuffix(n.Name, "Header")
		}
		name := n.Name
		if n.Index >= 0 && n.Kind != layout.TagField {
			name = "" // the script counts the elements
		}
		at := n.Offset
		if n.Unpacked {
			at = ^at
		}
		text := value(n)
		if n.Kind == layout.Bytes && i+1 < len(nodes) && nodes[i+1].Depth > n.Depth {
			text = "" // it is a message
		}
		all[i] = []any{d.Labels.number([3]string{class(n, inHeader), name, n.Type}), n.Depth, at, n.Size, n.LengthSize, text}
		if meaning := n.Meaning(); meaning != "" {
			all[i] = append(all[i], meaning)
			if n.Entity() == layout.EntityErrorCode {
				d.Errors[meaning] = fastcodec.ErrorCode(n.Value).Description()
			}
		}
	}
	return all
}

func class(n *layout.Node, inHeader bool) string {
	switch n.Kind {
	case layout.Part:
		return "part"
	case layout.Struct, layout.Array:
		return "group"
	case layout.Length, layout.Marker:
		return "length"
	case layout.TagSection, layout.TagField, layout.TagNumber, layout.TagSize:
		return "tags"
	case layout.UnknownTag:
		return "tag"
	case layout.Records, layout.Rest:
		return "raw"
	}
	switch {
	case inHeader:
		return "header"
	case n.Name == "size" && n.Offset == 0:
		return "size"
	case n.Kind == layout.String || n.Kind == layout.Bytes:
		return "text"
	}
	return "number"
}

// value returns the value of a node as the page shows it.
func value(n *layout.Node) string {
	switch {
	case n.Null:
		return "null"
	case n.Kind == layout.Array:
		return strconv.FormatInt(n.Value, 10)
	case n.Kind == layout.String || n.Kind == layout.Bytes:
		return string(layout.AppendBytes(nil, n.Content, maxValue))
	case n.Kind == layout.Records:
		return ""
	case n.Kind == layout.Length && n.Compact:
		return strconv.FormatInt(n.Value+1, 10)
	}
	text := n.AppendValue(nil)
	if n.Kind == layout.Struct && string(text) == "struct" {
		return ""
	}
	return string(text)
}
