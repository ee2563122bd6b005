// Package partial has what it takes to serve only a part of a request: it takes array elements
// out of a body, and merges the responses to the parts.
package partial

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Message is a request or response at one version. It is immutable.
type Message struct {
	*layout.Message
	root *node
}

// node is a struct, or the string in an array of strings, which has no fields.
type node struct {
	whole  *message.Program
	fields []field // without the tagged ones
}

type field struct {
	*message.Field
	whole *message.Program
	count message.Op // of an array with a node
	node  *node      // of a struct, or of the elements of an array of structs or strings
}

var messages sync.Map // *layout.Message -> *Message

// For returns the request or response of an API at a version.
func For(key fastcodec.APIKey, response bool, version int16) (*Message, error) {
	l, err := layout.For(key, response, version)
	if err != nil {
		return nil, err
	}
	m, ok := messages.Load(l)
	if !ok {
		s, err := schema.ByName(l.Name())
		if err != nil {
			return nil, err
		}
		m, _ = messages.LoadOrStore(l, &Message{l, newNode(message.New(s, version))})
	}
	return m.(*Message), nil
}

func newNode(s *message.Struct) *node {
	var whole message.Builder
	whole.Struct(s)
	n := &node{whole: whole.Program()}
	for i := range s.Fields {
		var b message.Builder
		b.Field(&s.Fields[i])
		f := field{Field: &s.Fields[i], whole: b.Program()}
		if f.Schema.Array && f.Size == 0 {
			f.count = message.NewOp(f.Field)
			f.node = &node{whole: f.count.Elements}
		}
		if f.Struct != nil {
			f.node = newNode(f.Struct)
		}
		n.fields = append(n.fields, f)
	}
	return n
}

// isList reports whether f is an array of structs or strings.
func (f *field) isList() bool { return f.node != nil && f.Schema.Array }

// first returns the offset of the first field of the struct f, which is at off and isn't null.
func (f *field) first(off int) int {
	if f.Nullable {
		return off + 1
	}
	return off
}

// insertCount inserts the count of the array f at dst[at].
func (f *field) insertCount(dst []byte, at, n int) []byte {
	var count [5]byte
	if f.Compact {
		return slices.Insert(dst, at, fastcodec.AppendCompactLength(count[:0], n)...)
	}
	return slices.Insert(dst, at, binary.BigEndian.AppendUint32(count[:0], uint32(n))...)
}

// skip returns the offset after what p reads at off. The body has been checked.
func skip(body []byte, p *message.Program, off int) int {
	var r message.Reader
	end := r.Read(body, p, off, 1, nil)
	r.Close()
	return end
}
