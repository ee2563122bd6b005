package layout_test

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/fixtures"
	. "github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// vector is a body of the reference data.
type vector struct {
	conform.Vector
	m    *Message
	body []byte
}

// vectors returns a file of the reference data.
func vectors(t testing.TB, name string) []vector {
	t.Helper()
	if list := loaded[name]; list != nil {
		return list
	}
	all, err := conform.Vectors(name)
	if err != nil {
		t.Fatal(err)
	}
	list := make([]vector, len(all))
	for i, v := range all {
		m, err := v.Layout()
		if err != nil {
			t.Fatalf("%v: %v", &v, err)
		}
		list[i] = vector{v, m, v.Body()}
	}
	loaded[name] = list
	return list
}

var loaded = map[string][]vector{}

// allMessages returns every message at every version: Kafka's, then those of the tests.
func allMessages(t testing.TB) []*conform.Message {
	t.Helper()
	all, err := conform.Messages()
	if err != nil {
		t.Fatal(err)
	}
	own, err := conform.Fixtures(fixtures.New)
	if err != nil {
		t.Fatal(err)
	}
	return append(all, own...)
}

// agree returns the result of Check, which has to be that of Walk, too.
func agree(t testing.TB, m *Message, body []byte) (end int, err error) {
	t.Helper()
	end, err = m.Check(body)
	at, werr := m.Walk(body, nil)
	if (err == nil) != (werr == nil) || at != end || err != nil && err.Error() != werr.Error() {
		t.Fatalf("%s v%d: Check %d, %v; Walk %d, %v; body %x", m.Name(), m.Version(), end, err, at, werr, body)
	}
	return end, err
}

// sameJSON checks that two JSON texts have the same values.
func sameJSON(t testing.TB, got, want []byte) {
	t.Helper()
	a, err := verify.ParseJSON(got)
	if err != nil {
		t.Fatalf("%v in %.200s", err, got)
	}
	b, err := verify.ParseJSON(want)
	if err != nil {
		t.Fatalf("%v in %.200s", err, want)
	}
	if d := verify.CompareJSON(a, b); d != nil {
		t.Fatal(d)
	}
}

// raceEnabled reports whether the race detector is on: it makes pools drop what they
// are given now and then.
const raceEnabled = testenv.Race

// hasOddNaN reports whether a body has a NaN other than the one that JSON stands for.
func hasOddNaN(m *Message, body []byte) (odd bool) {
	m.Walk(body, leafFunc(func(n *Node) {
		if n.Kind == Float64 {
			bits := binary.BigEndian.Uint64(n.Content)
			odd = odd || math.IsNaN(math.Float64frombits(bits)) && bits != JavaNaN
		}
	}))
	return odd
}

// leafFunc is a visitor that is called for leaves only.
type leafFunc func(n *Node)

func (f leafFunc) Open(*Node)   {}
func (f leafFunc) Close(*Node)  {}
func (f leafFunc) Leaf(n *Node) { f(n) }
