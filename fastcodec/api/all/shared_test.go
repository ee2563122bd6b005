package all_test

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/fixtures"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// TestMain lets the heap grow up to a limit: the naive reader allocates a lot and keeps little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(400 << 20)
	os.Exit(m.Run())
}

// kafkas returns every version of Kafka's messages, shapes those of the test schemas.
var kafkas = sync.OnceValues(conform.Messages)
var shapes = sync.OnceValues(func() ([]*conform.Message, error) { return conform.Fixtures(fixtures.New) })

// messages returns both.
func messages(t testing.TB) []*conform.Message {
	t.Helper()
	a, err := kafkas()
	if err != nil {
		t.Fatal(err)
	}
	b, err := shapes()
	if err != nil {
		t.Fatal(err)
	}
	return append(a[:len(a):len(a)], b...)
}

// byName returns a function that finds messages by name and version.
func byName(t testing.TB) func(name string, version int16) *conform.Message {
	t.Helper()
	all := map[string]*conform.Message{}
	for _, m := range messages(t) {
		all[m.String()] = m
	}
	return func(name string, version int16) *conform.Message {
		m := all[fmt.Sprintf("%s v%d", name, version)]
		if m == nil {
			t.Fatalf("no %s v%d", name, version)
		}
		return m
	}
}

// input is a body from the reference data, and its message.
type input struct {
	*conform.Message
	conform.Vector
	body []byte
}

func (in *input) String() string { return in.Vector.String() }

// inputs returns a file of the reference data.
func inputs(t testing.TB, file string) []input {
	t.Helper()
	vectors, err := conform.Vectors(file)
	if err != nil {
		t.Fatal(err)
	}
	find := byName(t)
	all := make([]input, len(vectors))
	for i, v := range vectors {
		all[i] = input{find(v.MessageName(), v.Version), v, v.Body()}
	}
	return all
}

// checkers has a Checker per message, so that its view is used for many inputs.
type checkers map[*conform.Message]*conform.Checker

func (c checkers) of(m *conform.Message) *conform.Checker {
	if c[m] == nil {
		c[m] = m.Checker()
	}
	return c[m]
}

// guard is memory before a page that faults when it is read.
type guard struct {
	b    []byte
	free func()
}

func newGuard(size int) *guard {
	g := &guard{}
	g.b, g.free = pages.Guarded(make([]byte, size))
	return g
}

// end returns a copy of body that ends at that page. It is valid until the next call.
func (g *guard) end(body []byte) []byte {
	b := g.b[len(g.b)-len(body):]
	copy(b, body)
	return b
}
