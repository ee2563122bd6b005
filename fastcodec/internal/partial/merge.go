package partial

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// AppendMerged appends the response body with the array elements of part, the response to
// another part of the request. Elements about the same topic or group become one; all other
// fields are those of body.
func (m *Message) AppendMerged(dst, body []byte, part Part) ([]byte, error) {
	for _, b := range [][]byte{body, part.Body} {
		if _, err := m.Check(b); err != nil {
			return dst, err
		}
	}
	return m.root.merge(dst, body, part), nil
}

// merge appends the struct a with the elements of part, which is such a struct, too.
func (n *node) merge(dst, a []byte, part Part) []byte {
	b := part.Body
	for i := range n.fields {
		f := &n.fields[i]
		endA, endB := skip(a, f.whole, 0), skip(b, f.whole, 0)
		switch added := f.elements(b); {
		case len(added) == 0:
			dst = append(dst, a[:endA]...)
		case part.Alone:
			dst = append(dst, b[:endB]...)
		default:
			dst = f.merge(dst, f.elements(a), added, part.positions)
		}
		a, b = a[endA:], b[endB:]
	}
	return append(dst, a...)
}

// elements returns the elements of the field at the start of b, if it has any.
func (f *field) elements(b []byte) [][]byte {
	if !f.isList() {
		return nil
	}
	off, count := message.Count(b, 0, &f.count)
	list := make([][]byte, count)
	for i := range list {
		end := skip(b, f.node.whole, off)
		list[i], off = b[off:end], end
	}
	return list
}

// merge appends the array f with the elements of a and b.
func (f *field) merge(dst []byte, a, b [][]byte, positions []int) []byte {
	at, count := len(dst), len(a)+len(b)
	byKey := make(map[string]int)
	for i, element := range b {
		if key := f.node.key(element); key != "" {
			byKey[key], positions = i, nil
		}
	}
	written := 0
	for _, element := range a {
		for ; len(b) > 0 && len(positions) > 0 && positions[0] <= written; written++ {
			dst, b, positions = append(dst, b[0]...), b[1:], positions[1:]
		}
		if i, ok := byKey[f.node.key(element)]; ok && b[i] != nil {
			dst, b[i] = f.node.merge(dst, element, Part{Body: b[i]}), nil
			count--
		} else {
			dst = append(dst, element...)
		}
		written++
	}
	for _, element := range b {
		dst = append(dst, element...)
	}
	return f.insertCount(dst, at, count)
}

// key returns the fields that say what the struct b is about, or "" if it has none.
func (n *node) key(b []byte) string {
	var key []byte
	for i := range n.fields {
		f := &n.fields[i]
		end := skip(b, f.whole, 0)
		if f.identifies() {
			key = append(key, b[:end]...)
		}
		b = b[end:]
	}
	return string(key)
}

func (f *field) identifies() bool {
	switch s := f.Schema; {
	case s.Array:
		return false
	case s.Type == schema.String || s.Type == schema.Int64: // a name, or a producer id
		return len(s.Entities) > 0
	default:
		return slices.Contains([]schema.Type{schema.UUID, schema.Int8}, s.Type) // an id, or the type of a resource
	}
}
