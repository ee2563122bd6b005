// The tests of the proxy's and a Link's deadlines are in package slowtest.

package rewrite

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/internal/rewriting"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// tooSlow takes longer for one record than a response may.
func tooSlow(records.Record, *records.Edit) { time.Sleep(3 * time.Second) }

// liveFetch returns the Context of a Fetch response in a Link.
func liveFetch() *Context {
	return withNotes(Context{Key: fastcodec.Fetch, Version: 12}, rewriting.Notes{Live: true})
}

// Nobody would fetch the rest of a stored response.
func TestTimeIsNoLimitOutsideOfALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := valuesFrom(t, 0, zeros(3, 10)...)
		r, frame := compiledByName(t, ofOrders(tooSlow)), withRecords(t, fastcodec.Fetch, 12, [][]byte{log, log}, nil)
		for _, when := range []string{"at first", "after a late response of a Link"} {
			if _, changed, err := r.Response(nil, frame, &Context{Key: fastcodec.Fetch, Version: 12}); changed || err != nil {
				t.Errorf("%s: changed %t, %v", when, changed, err)
			}
			if got := fetchWithin(t, r, 12, 50<<20, frame); !bytes.Equal(got, frame) {
				t.Errorf("%s, with a request: got %d of %d bytes", when, len(got), len(frame))
			}
			if _, changed, err := r.Response(nil, frame, liveFetch()); !changed || err != nil {
				t.Errorf("%s, in a Link: changed %t, %v", when, changed, err)
			}
		}
	})
}

// Some consumers don't get past a partition's empty batches alone.
func TestLateResponseKeepsABatchWithRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b records.Builder
		b.Begin(records.NewBatchHeader())
		empty, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		kept := append(bytes.Clone(empty), valuesFrom(t, 1, []byte("first"))...)
		log := append(bytes.Clone(kept), valuesFrom(t, 2, []byte("second"))...)
		r := compiledByName(t, Edits{Records: Records{Response: func(Topic) func(records.Record, *records.Edit) {
			time.Sleep(3 * time.Second)
			return onlyRead
		}}})
		out, _, err := r.Response(nil, withRecords(t, fastcodec.Fetch, 12, [][]byte{log, log}, nil), liveFetch())
		if err != nil {
			t.Fatal(err)
		}
		if got := fieldsOf(t, out, 12); !bytes.Equal(got[0], kept) || len(got[1]) > 0 {
			t.Errorf("got %x, want only %x", got, kept)
		}
	})
}

func TestLateResponsesAllocateNothing(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("the race detector drops from pools at random")
	}
	synctest.Test(t, func(t *testing.T) {
		log := valuesFrom(t, 0, zeros(2, 1000)...)
		r, frame := compiledByName(t, ofOrders(tooSlow)), withRecords(t, fastcodec.Fetch, 12, [][]byte{log, log, log}, nil)
		dst, ctx := make([]byte, 0, 2*len(frame)), liveFetch()
		cut := func() {
			if out, _, err := r.Response(dst, frame, ctx); err != nil || len(out) == 0 || len(out) > len(log) {
				t.Fatalf("%d bytes, %v", len(out), err)
			}
		}
		if n := testenv.Allocations(20, cut); n > 0 {
			t.Errorf("%v allocations", n)
		}
	})
}
