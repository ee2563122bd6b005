// Package partial has what it takes to serve only a part of a request: it takes array elements
// out of a body, and merges the responses to the parts.
package partial

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/internal/refusal"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Message is a request or response at one version. It is immutable.
type Message struct {
	*layout.Message
	key      fastcodec.APIKey
	root     *node
	response *Message // to a request; nil for a response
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

	answered bool // the response has a result for each element of this array
}

var messages sync.Map // *layout.Message -> *Message

// For returns the request or response of an API at a version.
func For(key fastcodec.APIKey, response bool, version int16) (*Message, error) {
	if response || uint(key) >= uint(len(requests)) || uint(version) >= uint(len(requests[0])) {
		return find(key, response, version)
	}
	slot := &requests[key][version]
	if m := slot.Load(); m != nil {
		return m, nil
	}
	m, err := find(key, false, version)
	slot.Store(m)
	return m, err
}

// requests saves two lookups in maps, since a proxy weighs most requests that it reads.
var requests [128][32]atomic.Pointer[Message]

func find(key fastcodec.APIKey, response bool, version int16) (*Message, error) {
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
		made := &Message{Message: l, key: key, root: newNode(message.New(s, version))}
		if !response {
			if made.response, err = For(key, true, version); err != nil {
				return nil, err
			}
			made.root.markAnswered(made.response.root)
		}
		m, _ = messages.LoadOrStore(l, made)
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

// markAnswered marks the arrays of a request's struct for which the response's struct has results.
// Sorted results can't be merged.
func (n *node) markAnswered(response *node) {
	for _, results := range response.fields {
		if refusal.HasResults(*results.Field) && !results.Schema.Sorted {
			for _, path := range results.Schema.Answers {
				n.markPath(path, results.node)
			}
		}
	}
}

func (n *node) markPath(path string, result *node) {
	for name := range strings.SplitSeq(path, ".") {
		i := slices.IndexFunc(n.fields, func(f field) bool { return f.Schema.Name == name && f.isList() })
		if i < 0 {
			return
		}
		n.fields[i].answered = true
		n = n.fields[i].node
	}
	n.markAnswered(result)
}

// elements iterates over the starts and ends of the elements of the field at off, if it is a list.
func (f *field) elements(body []byte, off int) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		if !f.isList() {
			return
		}
		for start, count := message.Count(body, off, &f.count); count > 0; count-- {
			end := skip(body, f.node.whole, start)
			if !yield(start, end) {
				return
			}
			start = end
		}
	}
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

// setCount replaces the count of the array f, which has size bytes at dst[at].
func (f *field) setCount(dst []byte, at, size, n int) []byte {
	var count [binary.MaxVarintLen32]byte
	return slices.Replace(dst, at, at+size, message.AppendLength(count[:0], f.Kind, n)...)
}

// Sized corrects the size prefix of a frame.
func Sized(frame []byte) ([]byte, error) {
	if len(frame)-fastcodec.SizePrefix > math.MaxInt32 {
		return frame[:0], fastcodec.ErrFrameSize
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-fastcodec.SizePrefix))
	return frame, nil
}

// skip returns the offset after what p reads at off. The body has been checked.
func skip(body []byte, p *message.Program, off int) int {
	var r message.Reader
	end := r.Read(body, p, off, 1, nil)
	r.Close()
	return end
}
