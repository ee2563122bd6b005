package layout_test

import (
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// scan runs an iterator of a message to its end, and returns its last error.
type scan struct {
	name string
	last func(body []byte) error
}

func lastError[T any](all iter.Seq2[T, error]) (err error) {
	for _, err = range all {
	}
	return err
}

func scans(m *layout.Message) []scan {
	return []scan{
		{"Names", func(b []byte) error { return lastError(m.Names(b)) }},
		{"ErrorCodes", func(b []byte) error { return lastError(m.ErrorCodes(b)) }},
		{"Find", func(b []byte) error { return lastError(m.Find(b, layout.EntityPartition)) }},
	}
}

func TestScansTellCutFromMalformedAsWalkCutDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	damages := []string{"\x00", "\x01", "\x02", "\x7f", "\x80", "\xff", "\xff\xff", "\xff\xff\x03", "\x7f\xff\xff\xff", "\xff\xff\xff\xff\x07", "\xff\xff\xff\xff\xff"}
	var cuts, malformed int
	for _, v := range slices.Concat(vectors(t, "vectors"), vectors(t, "verdicts"), vectors(t, "topics")) {
		if len(v.body) == 0 {
			continue
		}
		for range testenv.Scale(1, 40) {
			body := slices.Clone(v.body[:1+random.IntN(min(len(v.body), 2000))])
			copy(body[random.IntN(len(body)):], damages[random.IntN(len(damages))])
			_, cut, want := v.m.WalkCut(body, message.MaxInput, nil)
			if cut != nil {
				cuts, want = cuts+1, fastcodec.ErrShort
			} else if want != nil {
				malformed++
				_, want = v.m.Check(body)
			}
			for _, scan := range scans(v.m) {
				if got := scan.last(body); got != want && (got == nil || want == nil || got.Error() != want.Error()) {
					t.Fatalf("%v: %s of %x ends with %v, want %v", &v, scan.name, body, got, want)
				}
			}
		}
	}
	if cuts == 0 || malformed == 0 {
		t.Errorf("%d cut and %d malformed bodies", cuts, malformed)
	}
}

func TestWalkCutAllocatesOnlyItsCut(t *testing.T) {
	if testenv.Race {
		t.Skip("the race detector empties pools")
	}
	visitor := leafFunc(func(*layout.Node) {})
	for _, v := range testenv.Sample(vectors(t, "vectors")) {
		for size, want := range map[int]int{len(v.body) / 2: 1, len(v.body): 0} {
			if got := testenv.Allocations(5, func() { v.m.WalkCut(v.body[:size], len(v.body), visitor) }); got > 5*want {
				t.Fatalf("%v: %v allocations in 5 walks of %d of %d bytes", &v, got, size, len(v.body))
			}
		}
	}
}

// Reading one such body element by element takes seconds, so a regression exceeds go test's timeout.
func TestHugeCountOfElementsWithoutBytesIsNotIterated(t *testing.T) {
	a, err := schema.ParseAPI("test", []byte("data D 0-1\n  Items  []Item\n    Later  int8 1+\n"))
	if err != nil {
		t.Fatal(err)
	}
	m, err := layout.Compile(a.Messages[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	for range 10_000 {
		if _, err := m.Check([]byte{0x40, 0, 0, 0}); !errors.Is(err, fastcodec.ErrCount) {
			t.Fatal(err)
		}
	}
}
