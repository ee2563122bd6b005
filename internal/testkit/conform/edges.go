package conform

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// These sizes are at the limits of fast paths, and of varints of one, two and three bytes.
var (
	edgeCounts  = []int{0, 1, 2, 3, 4, 5, 7, 8, 9, 126, 127, 127, 127, 128}
	edgeLengths = []int{0, 1, 63, 64, 65, 65, 126, 126, 127, 127, 127, 127, 128, 128, 254, 255, 256, 16382, 16383, 16384, 32766, 32767}
)

// noise has the content of strings and bytes.
var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 1<<21+1<<10)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

// shaper makes a value. Each has its own mix of nulls, empty fields and tags, since a fast path
// needs several usual fields at once, and a slow one needs an unusual field.
type shaper struct {
	r                           *rand.Rand
	null, empty, known, unknown float64 // probabilities
	zeros                       bool    // numbers are 0, and so look like counts and empty tag sections
	common                      int     // the length of half of all strings and bytes, or 0
	items                       int     // further arrays have at most one element if this is used up
}

// Edge returns a well-formed value in which a few lengths, counts or tags are at their limits.
func (s *Struct) Edge(r *rand.Rand) Value {
	p := &shaper{
		r:       r,
		null:    testenv.Pick(r, 0, 0, 0.1, 0.5, 1),
		empty:   testenv.Pick(r, 0, 0, 0.1, 0.4),
		known:   testenv.Pick(r, 0, 0.5, 1),
		unknown: testenv.Pick(r, 0, 0, 0, 0.1, 0.4),
		zeros:   r.IntN(8) == 0,
		items:   testenv.Pick(r, 0, 5, 12),
	}
	if r.IntN(6) == 0 {
		p.common = testenv.Pick(r, 64, 65, 126, 127, 127, 128)
	}
	v := p.structure(s)
	for range testenv.Pick(r, 0, 1, 1, 1, 1, 2) {
		p.stretch(s, &v)
	}
	return v
}

func (p *shaper) chance(probability float64) bool { return p.r.Float64() < probability }

func (p *shaper) structure(s *Struct) (v Value) {
	v.Fields = make([]Value, len(s.Fields))
	for i, f := range s.Fields {
		v.Fields[i] = p.field(f)
	}
	if !s.Flexible {
		return v
	}
	v.Known = make([]*Value, len(s.Tags))
	for i, f := range s.Tags {
		if p.chance(p.known) {
			v.Known[i] = new(p.field(f))
			v.Tags = append(v.Tags, Tag{Number: f.Tag, Known: true})
		}
	}
	for p.chance(p.unknown) {
		p.addTag(s, &v, p.r.IntN(4))
	}
	v.SortTags()
	return v
}

// addTag adds an unknown tagged field of the given size.
func (p *shaper) addTag(s *Struct, v *Value, size int) {
	number := uint32(p.r.IntN(len(s.Tags) + 3))
	if p.r.IntN(2) == 0 { // near a power of two
		number += uint32(uint64(1)<<testenv.Pick(p.r, 5, 6, 7, 7, 8, 14, 21, 28, 31, 32)) - 2
	}
	if f, _ := s.tag(number); f == nil {
		v.Tags = append(v.Tags, Tag{Number: number, Data: p.bytes(size)})
	}
}

func (p *shaper) field(f *Field) Value {
	switch {
	case f.Nullable && p.chance(p.null):
		return Value{Null: true}
	case !f.Array:
		return p.one(f)
	case p.chance(p.empty):
		return Value{}
	case f.Struct == nil:
		return p.array(f, testenv.Pick(p.r, 1, 2, 3, 3, 3, p.r.IntN(10)))
	case p.items <= 0:
		return p.array(f, 1)
	}
	return p.array(f, testenv.Pick(p.r, 1, 1, 2, 2, 3))
}

func (p *shaper) array(f *Field, n int) Value {
	p.items -= n
	items := make([]Value, n)
	for i := range items {
		items[i] = p.one(f)
	}
	return Value{Items: items}
}

func (p *shaper) one(f *Field) Value {
	switch {
	case f.Struct != nil:
		return p.structure(f.Struct)
	case f.Type == "uuid":
		id := slices.Clone(p.bytes(16))
		clear(testenv.Pick(p.r, id, id[:8], id[8:], nil, nil, nil))
		return Value{Bytes: id}
	case size(f.Type) > 0:
		return Value{Number: p.number(f)}
	case p.chance(p.empty):
		return Value{}
	case p.common > 0 && p.chance(0.5):
		return Value{Bytes: p.bytes(p.common)}
	}
	return Value{Bytes: p.bytes(1 + p.r.IntN(testenv.Pick(p.r, 4, 18, 18, 68)))}
}

func (p *shaper) number(f *Field) int64 {
	switch {
	case p.zeros:
		return 0
	case f.Type == "bool":
		return p.r.Int64N(2)
	case p.chance(p.empty):
		return DefaultOf(&Field{Type: f.Type, Default: f.Default}).Number
	}
	unused := 64 - 8*size(f.Type)
	n := int64(p.r.Uint64())
	if p.r.IntN(4) == 0 {
		n = testenv.Pick(p.r, 0, -1, 1<<unused, math.MinInt64, math.MaxInt64, n>>p.r.IntN(64))
	}
	if f.Type == "uint16" || f.Type == "uint32" {
		return int64(uint64(n) >> unused)
	}
	return n >> unused
}

func (p *shaper) bytes(n int) []byte { return noise()[p.r.IntN(512):][:n:n] }

// stretch gives one field or tag section of v a size at a limit. All fields are equally likely,
// however often they occur.
func (p *shaper) stretch(root *Struct, v *Value) {
	type kind struct {
		in    *Struct
		field *Field // nil for the tag section
	}
	var kinds []kind
	values := map[kind][]*Value{}
	add := func(k kind, v *Value) {
		if values[k] == nil {
			kinds = append(kinds, k)
		}
		values[k] = append(values[k], v)
	}
	addField := func(s *Struct, f *Field, v *Value) {
		if v != nil && (f.Array || f.Struct == nil && size(f.Type) == 0) {
			add(kind{s, f}, v)
		}
	}
	root.Each(v, func(_ *Field, s *Struct, v *Value) {
		if s == nil {
			return
		}
		for i, f := range s.Fields {
			addField(s, f, &v.Fields[i])
		}
		for i, f := range s.Tags {
			addField(s, f, v.Known[i])
		}
		if s.Flexible {
			add(kind{in: s}, v)
		}
	})
	if len(kinds) == 0 {
		return
	}
	k := testenv.Pick(p.r, kinds...)
	v = testenv.Pick(p.r, values[k]...)
	switch f := k.field; {
	case f == nil && p.r.IntN(4) == 0:
		for range p.count() {
			v.Tags = append(v.Tags, Tag{Number: 32 + p.r.Uint32N(200), Data: p.bytes(p.r.IntN(2))})
		}
		v.SortTags()
	case f == nil:
		p.addTag(k.in, v, p.length("bytes"))
		v.SortTags()
	case !f.Array:
		*v = Value{Bytes: p.bytes(p.length(f.Type))}
	case f.Type == "string" && len(v.Items) > 0 && p.r.IntN(2) == 0:
		v.Items[p.r.IntN(len(v.Items))].Bytes = p.bytes(p.length(f.Type))
	case f.Struct == nil && p.r.IntN(400) == 0:
		*v = p.array(f, 16382+p.r.IntN(3))
	default:
		n := p.count()
		if n > 32 && f.Struct != nil && p.r.IntN(4) > 0 { // small elements take less time
			p.empty = 0.9
		}
		*v = p.array(f, n)
	}
}

func (p *shaper) count() int {
	if p.r.IntN(6) == 0 { // near a power of two
		return 1<<testenv.Pick(p.r, 4, 4, 5, 5, 6, 8) - 1 + p.r.IntN(3)
	}
	return testenv.Pick(p.r, edgeCounts...)
}

// length returns a length for a string, or for another type of bytes.
func (p *shaper) length(typ string) int {
	switch n := p.r.IntN(1000); {
	case n < 150:
		return p.r.IntN(70)
	case n < 300: // the size of an enclosing tagged field is at its limit
		return 100 + p.r.IntN(32)
	case n < 400:
		return p.r.IntN(1 << (7 + p.r.IntN(9)))
	case n < 430 && typ != "string":
		return testenv.Pick(p.r, 32768, 65535, 65536)
	case n < 432 && typ != "string":
		return 1<<21 - 2 + p.r.IntN(3)
	}
	return testenv.Pick(p.r, edgeLengths...)
}
