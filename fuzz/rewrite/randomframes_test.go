// Random frames. Package conform chooses their sizes and tagged fields. The values that edits
// depend on are chosen here.

package rewrite

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// input is a frame for a Rewriter.
type input struct {
	*message
	header, body []byte
	patterns     map[string]pattern // the regular expressions in the body, by their text
	damaged      bool               // its batches may have forms that the model can't write
}

func (in *input) frame() []byte { return frameOf(in.header, in.body) }

func frameOf(header, body []byte) []byte {
	size := binary.BigEndian.AppendUint32(nil, uint32(len(header)+len(body)))
	return slices.Clip(slices.Concat(size, header, body))
}

// What follows the correlation id, by the version of the header.
var (
	requestHeaders  = []string{"{}", "{ClientId:str?}", "{ClientId:str? <>}"}
	responseHeaders = []string{"{}", "{<>}"}
)

func requestStart(key fastcodec.APIKey, version int16) []byte {
	return []byte{byte(key >> 8), byte(key), byte(version >> 8), byte(version)}
}

// newInput returns v with a random header.
func newInput(r *rand.Rand, m *message, v conform.Value) *input {
	header, layouts := requestStart(m.key, m.Version), requestHeaders
	if m.response {
		header, layouts = nil, responseHeaders
	}
	header = binary.BigEndian.AppendUint32(header, r.Uint32())
	s := must(conform.ParseLayout(layouts[m.Layout.HeaderVersion()]))
	rest := s.Random(r, false)
	if r.IntN(16) == 0 {
		rest = s.Edge(r)
	}
	return &input{message: m, header: append(header, s.Write(&rest, nil)...), body: m.Naive.Write(&v, nil)}
}

// generator makes the values of one frame.
type generator struct {
	r        *rand.Rand
	edits    *edits
	response bool
	special  float64 // the probability of a name with a rule of its own
	patterns map[string]pattern
	batches  int // so far

	firstOffset int64 // of batches and acquired ranges
}

func randomInput(r *rand.Rand, m *message, e *edits) *input {
	g := &generator{r: r, edits: e, response: m.response, special: testenv.Pick(r, 0, 0.1, 0.6), patterns: map[string]pattern{}}
	g.firstOffset = testenv.Pick(r, 0, 0, 1<<31-r.Int64N(10), 1<<32-r.Int64N(10), r.Int64N(1<<62))
	in := newInput(r, m, g.message(m))
	in.patterns = g.patterns
	in.body = append(in.body, sometimes(r, 0.05, "trailing")...)
	return in
}

func (g *generator) message(m *message) conform.Value {
	if g.r.IntN(2) == 0 { // this takes less time
		return g.structure(m.Naive, m.Naive.Random(g.r, false), nil)
	}
	return g.structure(m.Naive, m.Naive.Edge(g.r), nil)
}

// structure returns a copy of v with meaningful values.
func (g *generator) structure(s *conform.Struct, v conform.Value, outer *scope) conform.Value {
	v.Fields = slices.Clone(v.Fields)
	v.Known = slices.Clone(v.Known)
	in := &scope{s, &v, outer}
	for i, f := range s.Fields {
		v.Fields[i] = g.field(in, f, v.Fields[i])
	}
	for i, f := range s.Tags {
		if v.Known[i] != nil {
			v.Known[i] = new(g.field(in, f, *v.Known[i]))
		}
	}
	return v
}

func (g *generator) field(in *scope, f *conform.Field, v conform.Value) conform.Value {
	var k mark
	if marks := meanings[f].marks; len(marks) > 0 {
		k = testenv.Pick(g.r, marks...)
		g.meet(in, k)
	}
	switch {
	case v.Null:
		return v
	case !f.Array:
		return g.value(in, f, k, v)
	case k.Form == schema.Pattern && g.r.IntN(8) > 0: // any element is refused
		return conform.Value{}
	case len(v.Items) > 0 && len(v.Items) < 4 && g.r.IntN(12) == 0: // elements of one layout have a fast path
		v.Items = append(slices.Repeat(v.Items[:1], 2+g.r.IntN(5)), v.Items...)
	}
	v.Items = slices.Clone(v.Items)
	for i := range v.Items {
		v.Items[i] = g.value(in, f, k, v.Items[i])
		if f.Struct != nil && hasRecords(f.Struct) {
			v.Items[i].Fields[0].Number = int64(i) // the same partitions occur in several topics
		}
	}
	return v
}

// meet sets the fields on which a mark depends, mostly so that it applies.
func (g *generator) meet(in *scope, k mark) {
	if k.Field == "" {
		return
	}
	if v := in.get(k.Field); v != nil && !v.Null && g.r.IntN(8) > 0 {
		v.Bytes = []byte(sometimes(g.r, 0.95, k.Value))
		v.Number, _ = strconv.ParseInt(k.Value, 10, 8) // a string has no use for it
		if g.r.IntN(10) == 0 {
			v.Number = g.r.Int64N(7)
		}
	}
	if v := in.get(k.Arg); v != nil {
		v.Number = testenv.Pick(g.r, fastcodec.PatternLiteral, fastcodec.PatternLiteral, fastcodec.PatternPrefixed, g.r.Int64N(5))
	}
}

func (g *generator) value(in *scope, f *conform.Field, k mark, v conform.Value) conform.Value {
	r := g.r
	switch {
	case f.Struct != nil:
		v = g.structure(f.Struct, v, in)
		g.element(f.Name, v.Fields)
	case k.kind == "":
	case k.kind == "any":
		v.Bytes = sometimes(r, 0.7, v.Bytes)
	case f.Type == "records":
		v.Bytes = g.records()
		if g.response {
			in.get("ErrorCode").Number &= 1 // unlike any code that an edit gives
		}
	case k.Form == schema.EmbeddedForm:
		v.Bytes = g.embedded(byName[k.Arg])
	case f.Type == "string":
		v.Bytes = g.text(k, v.Bytes)
		v.Bytes = v.Bytes[:min(len(v.Bytes), fastcodec.MaxString)]
	default:
		v.Number = testenv.Pick(r, v.Number, r.Int64N(4)-1, r.Int64N(4), r.Int64N(70))
	}
	return v
}

// element sets the fields of array elements that have no marks, and yet are edited.
func (g *generator) element(array string, fields []conform.Value) {
	switch array {
	case "ApiKeys":
		fields[0].Number = int64(randomKey(g.r))
		fields[1].Number = sometimes(g.r, 0.5, g.r.Int64N(15))
		fields[2].Number = g.r.Int64N(22)
	case "SupportedFeatures", "FinalizedFeatures":
		fields[0].Bytes = testenv.Pick(g.r, fields[0].Bytes, []byte("transaction.version"))
		fields[1].Number = g.r.Int64N(5) - 1
		fields[2].Number = g.r.Int64N(5) - 1
	case "AcquiredRecords":
		fields[0].Number = g.firstOffset + g.r.Int64N(10)
		fields[1].Number = fields[0].Number + g.r.Int64N(6)
	}
}

var (
	specialNames = []string{"", "", ".", "..", "...", "-", " ", "\t ", "*", "*", "**", "_x", "__x", "__cluster_metadata", "~sealed~x"}
	oddNodeIDs   = []string{"", "0", "00", "07", "-1", "+1", "1/", "1:", "9", "999999999", "2147483647", "2147483648", "18446744073709551617"}
)

func (g *generator) text(k mark, name []byte) []byte {
	r := g.r
	if r.Float64() < g.special {
		name = []byte(testenv.Pick(r, specialNames...))
	}
	prefix := g.edits.prefixes[k.kind]
	if g.response && r.Float64() > 0.01+g.special/2 {
		name = append([]byte(prefix), name...)
	}
	switch k.Form {
	case schema.Decimal:
		return []byte(testenv.Pick(r, strconv.Itoa(r.IntN(1100)), testenv.Pick(r, oddNodeIDs...)))
	case schema.ShareKey:
		return slices.Concat(name, []byte(testenv.Pick(r, ":id:0", ":id:0", ":x:id:12", "::", ":0", "")))
	case schema.ConfigValue:
		return slices.Concat([]byte(sometimes(r, 0.3, " ")), name, []byte(sometimes(r, 0.3, "\t\n")))
	case schema.Pattern:
		p := randomPattern(r)
		g.patterns[p.text] = p
		if g.response {
			whole := p.after(prefix)
			return []byte(testenv.Pick(r, whole, whole, whole, whole+"x", p.after("other"), p.text))
		}
		return []byte(p.text)
	}
	return name
}

// embedded returns a message after its version. Sometimes the two don't agree.
func (g *generator) embedded(versions []*message) []byte {
	m := testenv.Pick(g.r, versions...)
	v := g.message(m)
	b := append([]byte{0, byte(m.Version)}, m.Naive.Write(&v, nil)...)
	if g.r.Float64() < g.special {
		binary.BigEndian.PutUint16(b, uint16(g.r.IntN(7)-1))
		return testenv.Pick(g.r, b, b, append(b, 0), b[:g.r.IntN(len(b))], b[:g.r.IntN(3)])
	}
	return b
}

// padded returns in with some varints longer than necessary.
func (in input) padded(r *rand.Rand) *input {
	v, _, _, _ := in.Naive.Read(in.body)
	in.body = in.Naive.Write(&v, func(_ int, s *conform.Site) ([]byte, bool) {
		if !s.Varint() || r.IntN(2) == 0 {
			return nil, false
		}
		n := uint32(s.N)
		if s.Kind == conform.Length || s.Kind == conform.Count {
			n++
		}
		return conform.Padded(uint64(n), 2+r.IntN(4)), false
	})
	return &in
}

// mutated returns in with a damaged body.
func (in input) mutated(r *rand.Rand) *input {
	u := conform.NewMutator(in.Message, r)
	u.Seed(in.body)
	in.body = u.Next()
	in.damaged = true
	return &in
}
