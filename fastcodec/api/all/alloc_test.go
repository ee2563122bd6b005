package all_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/unsafeio"
)

// buildAllocates reports whether the race detector or a build tag makes the code allocate.
const buildAllocates = testenv.Race || life.Debug || unsafeio.Safe

// TestNoAllocations: parsing a message, filling its struct by BorrowTo and writing that allocates nothing
// once the buffers have grown, for every version of every message.
func TestNoAllocations(t *testing.T) {
	if buildAllocates {
		t.Skip("the race detector and the build tags allocate themselves: run the plain build")
	}
	seen := map[*conform.Message]bool{}
	run := func(m *conform.Message, body []byte) {
		seen[m] = true
		c := m.New()
		wantNone := func(what string, f func()) {
			t.Helper()
			if n := testenv.Allocations(1, f); n != 0 {
				t.Errorf("%v, %d bytes: %s: %v allocations", m, len(body), what, n)
			}
		}
		parse := func() {
			if err := c.View.Parse(body, m.Version); err != nil {
				t.Fatal(err)
			}
		}
		wantNone("parse", parse)
		var out []byte
		wantNone("parse, borrow and append", func() {
			err := c.View.Parse(body, m.Version)
			if err == nil {
				c.Borrow()
				out, err = c.Data.AppendTo(out[:0], m.Version)
			}
			if err != nil {
				t.Fatalf("%v: %v", m, err)
			}
		})
	}
	for _, file := range []string{"vectors", "data"} {
		for _, in := range inputs(t, file) {
			run(in.Message, in.body)
		}
	}
	for _, m := range everyLayout(t) {
		v := m.Naive.Full()
		run(m, m.Naive.Write(&v, nil))
	}
	all, err := kafkas()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range all {
		if !seen[m] {
			t.Errorf("%v has no input", m)
		}
	}
}
