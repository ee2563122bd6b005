package partial

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Part is the response to the refused elements of a request.
type Part struct {
	Body []byte // nil if they need no result
	// Alone says that no other elements were asked for, so that these replace those of the broker.
	Alone bool

	response *Message
	// Clients find results without names by their position. positions has those of the elements
	// in the outermost array, once the part is merged.
	positions []int32
}

// Size returns about how many bytes of memory some parts take.
func Size(parts []Part) (size int) {
	for _, p := range parts {
		size += 64 + cap(p.Body) + 4*cap(p.positions)
	}
	return size
}

// Merge writes to room the frame of the response to the rest of the request, with the results of p.
// Elements about the same topic or group become one, and a refusal replaces any other result for the
// same element. All other fields are those of frame. Merge allocates nothing if room is large enough.
func (p *Part) Merge(room, frame []byte) ([]byte, error) {
	m := p.response
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], m.key, m.Version())
	if err == nil {
		_, err = m.Check(body)
	}
	if err != nil {
		return room, err
	}
	if cap(room) < len(frame) {
		room = make([]byte, 0, len(frame)+len(p.Body))
	}
	g := mergers.Get().(*merger)
	defer g.release()
	g.part = *p
	g.index(m.root, p.Body, 0)
	return Sized(g.node(append(room, frame[:len(frame)-len(body)]...), m.root, body, 0))
}

// path is a hash of the names and numbers that lead to an array or element. It is the same in both
// responses. Clients don't know the seed, so they can't make paths collide.
type path uint64

var seed = maphash.MakeSeed()

func (p path) then(step uint64) path {
	return path(maphash.Comparable(seed, [2]uint64{uint64(p), step}))
}

// merger indexes a part, so that a merge takes linear time, however often a client repeats a name.
type merger struct {
	part    Part
	results []result
	arrays  map[path]chain // emptied once they are written
	states  map[path]state // of the results with a key
}

// result is an array element of a part.
type result struct {
	body        []byte
	array, path path // path is 0 for an element without a key
	next        int  // index of the following result of the array
}

// chain is a linked list of results.
type chain struct{ first, last, len int }

type state uint8

const (
	absent   state = iota
	encloses       // some of the element's own elements are refused
	refused
	merged // it encloses, and was written together with an element of the other response
)

var mergers = sync.Pool{New: func() any {
	return &merger{arrays: make(map[path]chain), states: make(map[path]state)}
}}

func (g *merger) release() {
	for _, r := range g.results { // clear would cost as much as for the largest part so far
		delete(g.arrays, r.array)
		delete(g.states, r.path)
	}
	clear(g.results)
	g.part, g.results = Part{}, g.results[:0]
	mergers.Put(g)
}

// index adds the elements in the struct b of the part.
func (g *merger) index(n *node, b []byte, at path) {
	for i := range n.fields {
		f, array := &n.fields[i], at.then(uint64(i))
		for start, end := range f.elements(b, 0) {
			c, element := g.arrays[array], b[start:end]
			if c.len == 0 {
				c.first = len(g.results)
			} else {
				g.results[c.last].next = len(g.results)
			}
			g.arrays[array] = chain{c.first, len(g.results), c.len + 1}
			key, failed := f.node.identify(element, array)
			g.results = append(g.results, result{body: element, array: array, path: key})
			if key != 0 && failed {
				g.states[key] = refused
			} else if key != 0 && g.states[key] != refused {
				g.states[key] = encloses
				g.index(f.node, element, key)
			}
		}
		b = b[skip(b, f.whole, 0):]
	}
}

// node appends the struct b with the results that belong into it.
func (g *merger) node(dst []byte, n *node, b []byte, at path) []byte {
	for i := range n.fields {
		f, array := &n.fields[i], at.then(uint64(i))
		end := skip(b, f.whole, 0)
		if added, ok := g.arrays[array]; ok {
			g.arrays[array] = chain{} // the response may have the enclosing element again
			dst = g.array(dst, f, b, array, added)
		} else {
			dst = append(dst, b[:end]...)
		}
		b = b[end:]
	}
	return append(dst, b...)
}

// array appends the array at the start of b with the added results.
func (g *merger) array(dst []byte, f *field, b []byte, at path, added chain) []byte {
	size, _ := message.Count(b, 0, &f.count)
	start, count, positions := len(dst), 0, g.part.positions
	dst = append(dst, b[:size]...)
	addNext := func() {
		r := &g.results[added.first]
		added.first, added.len = r.next, added.len-1
		if g.states[r.path] != merged {
			dst, count = append(dst, r.body...), count+1
		}
	}
	for from, to := range f.elements(b, 0) {
		key, _ := f.node.identify(b[from:to], at)
		for ; key == 0 && added.len > 0 && len(positions) > 0 && int(positions[0]) <= count; positions = positions[1:] {
			addNext()
		}
		switch state := g.states[key]; {
		case state == refused || g.part.Alone:
		case state == absent:
			dst, count = append(dst, b[from:to]...), count+1
		default:
			g.states[key] = merged
			dst, count = g.node(dst, f.node, b[from:to], key), count+1
		}
	}
	for added.len > 0 {
		addNext()
	}
	return f.setCount(dst, start, size, count)
}

// identify returns the path of the element b of an array, or 0 if no field says what it is about.
// failed reports whether it has an error code of its own.
func (n *node) identify(b []byte, array path) (key path, failed bool) {
	for i := range n.fields {
		f := &n.fields[i]
		end := skip(b, f.whole, 0)
		if f.identifies() {
			key = (array + key).then(maphash.Bytes(seed, b[:end]))
		}
		failed = failed || f.Schema.Role == schema.RoleErrorCode && b[0]|b[1] != 0
		b = b[end:]
	}
	return key, failed
}

func (f *field) identifies() bool {
	switch s := f.Schema; {
	case s.Array:
		return false
	case s.Type == schema.String || s.Type == schema.Int64: // a name, or a producer id
		return len(s.Entities) > 0
	default: // a partition, an id, or the type of a resource
		return s.Role == schema.RolePartition || slices.Contains([]schema.Type{schema.UUID, schema.Int8}, s.Type)
	}
}
