package layout_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	. "github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// TestEveryPrefixIsRefused: no strict prefix of a body that ends where its fields
// do is accepted. Check and Walk say the same for prefixes of up to 256 bytes and, in
// bodies of up to 2 KB, around the ends of fields.
func TestEveryPrefixIsRefused(t *testing.T) {
	for _, name := range []string{"vectors", "data", "topics"} {
		list := testenv.Sample(vectors(t, name))
		for i := range list {
			v := &list[i]
			m, body := v.m, v.body
			ends := fieldEnds{at: map[int]bool{}}
			if _, err := m.Walk(body, &ends); err != nil {
				t.Fatal(err)
			}
			for n := range body {
				// Without the capacity, too, so that nothing after the prefix can be read.
				prefix := body[:n:n]
				if n > 256 && (len(body) > 2048 || !ends.near(n)) {
					if m.End(prefix) >= 0 {
						t.Fatalf("%v: prefix of %d accepted", v, n)
					}
					continue
				}
				_, err := agree(t, m, prefix)
				var e *fastcodec.Error
				if !errors.As(err, &e) || e.Offset > n {
					t.Fatalf("%v: prefix of %d: %v", v, n, err)
				}
			}
		}
	}
}

// fieldEnds notes where fields end.
type fieldEnds struct{ at map[int]bool }

func (f *fieldEnds) Open(*Node)    {}
func (f *fieldEnds) Close(n *Node) {}
func (f *fieldEnds) Leaf(n *Node)  { f.at[n.Offset+n.Size] = true }

func (f *fieldEnds) near(n int) bool {
	for d := -2; d <= 2; d++ {
		if f.at[n+d] {
			return true
		}
	}
	return false
}

// FuzzReaders: Check and Walk say the same of any bytes as any message, and JSON keeps
// the values.
func FuzzReaders(f *testing.F) {
	list := vectors(f, "vectors")
	for i := range list {
		// Small ones: executions count, not bytes.
		if v := &list[i]; (v.Flavor == "smallest" || i%8 == 0) && len(v.body) <= 256 {
			f.Add(int16(v.API), v.Kind == "response", v.Version, v.body)
		}
	}
	f.Fuzz(func(t *testing.T, key int16, response bool, version int16, body []byte) {
		m, err := For(fastcodec.APIKey(key), response, version)
		if err != nil {
			m = fixture(t, version&3)
		}
		end, err := agree(t, m, body)
		if err != nil {
			return
		}
		// How many elements without bytes are legal depends on the trailing bytes.
		canonical, err := m.AppendCanonical(nil, body)
		if err != nil {
			t.Fatal(err)
		}
		canonical = canonical[:len(canonical)-(len(body)-end)]
		text, _, err := m.AppendJSON(nil, body)
		if err != nil {
			t.Fatal(err)
		}
		if verify.TextRule(m, body) == verify.NoRule && !hasOddNaN(m, body) {
			back, err := m.AppendFromJSON(nil, text)
			if err != nil || !bytes.Equal(back, canonical) {
				t.Fatalf("%v: %x from %s, canonical %x", err, back, text, canonical)
			}
		}
	})
}

// FuzzFromJSON: no text makes AppendFromJSON panic, and what it writes is read whole.
func FuzzFromJSON(f *testing.F) {
	list := vectors(f, "vectors")
	for i := range list {
		if v := &list[i]; v.Flavor == "smallest" || i%16 == 0 {
			text, _, err := v.m.AppendJSON(nil, v.body)
			if err != nil {
				f.Fatal(err)
			}
			if len(text) <= 1024 {
				f.Add(int16(v.API), v.Kind == "response", v.Version, text)
			}
		}
	}
	f.Fuzz(func(t *testing.T, key int16, response bool, version int16, text []byte) {
		m, err := For(fastcodec.APIKey(key), response, version)
		if err != nil {
			return
		}
		body, err := m.AppendFromJSON(nil, text)
		if err != nil {
			return
		}
		if end, err := m.Check(body); err != nil || end != len(body) {
			t.Fatalf("%x from %s: %v, ends at %d", body, text, err, end)
		}
	})
}

// TestSizesAtInt32Boundaries: lengths, counts and sizes next to 2^31 and 2^32 are
// refused, also where int has 32 bits.
func TestSizesAtInt32Boundaries(t *testing.T) {
	tried := 0
	for version := int16(0); version <= 3; version++ {
		m := fixture(t, version)
		body := m.AppendSmallest(nil)
		if version == 3 {
			var err error
			if body, err = m.AppendFromJSON(nil, []byte(fullFixture)); err != nil {
				t.Fatal(err)
			}
		}
		m.Walk(body, leafFunc(func(n *Node) {
			size := len(body[n.Offset:n.Offset+n.Size]) - len(n.Content) // of the length
			compact := n.Compact || n.Kind == TagSize
			if n.Kind < String || n.Kind == UnknownTag || n.Kind == TagNumber || n.Kind == Marker || size == 2 {
				return
			}
			for _, v := range []uint32{1 << 30, 1<<31 - 1<<16, 1<<31 - 2, 1<<31 - 1, 1 << 31, 1<<31 + 1, 1<<32 - 2, 1<<32 - 1} {
				length := fastcodec.AppendUvarint(nil, v)
				if !compact {
					if v >= 1<<31 {
						continue // null
					}
					length = binary.BigEndian.AppendUint32(nil, v)
				}
				tried++
				if _, err := agree(t, m, slices.Concat(body[:n.Offset], length, body[n.Offset+size:])); err == nil {
					t.Errorf("v%d: %s at %d: %d accepted", version, n.Kind, n.Offset, v)
				}
			}
		}))
	}
	if tried < 300 {
		t.Errorf("%d tried", tried)
	}
	for _, size := range []string{"7fffffff", "7ffffffc", "7ffffffb", "40000000"} {
		frame := conform.Unhex(size + "0003" + "0001" + "00000007" + "0001" + "63" + "00000000" + "010203")
		if _, cut, err := (Frame{Data: frame}).Nodes(); cut != nil || err != nil {
			t.Errorf("frame of size %s: %+v, %v", size, cut, err)
		}
	}
}

// TestHugeInput: what an offset of 32 bits can't reach is refused.
func TestHugeInput(t *testing.T) {
	if raceEnabled || math.MaxInt == math.MaxInt32 || !pages.Guards {
		t.Skip("needs a slice of 2^31 bytes that takes no memory, and no race detector")
	}
	n := math.MaxInt32
	huge, free := pages.Reserved(n + 1)
	defer free()
	m, err := For(fastcodec.Metadata, false, 1)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Check(huge[:message.MaxInput+1]); !errors.Is(err, fastcodec.ErrFrameSize) {
		t.Error(err)
	}
	if _, err := m.AppendFromJSON(nil, huge); !errors.Is(err, fastcodec.ErrTooLong) {
		t.Error(err)
	}
}

// TestCheckAllocatesNothing: no message at any version makes Check allocate; a body
// that is refused costs the error. Looking up a message costs nothing.
func TestCheckAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("under the race detector pools drop what they are given now and then")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
	list := vectors(t, "vectors")
	for i := range list {
		v := &list[i]
		m, body := v.m, v.body
		if n := testenv.Allocations(1, func() {
			if _, err := m.Check(body); err != nil {
				t.Fatal(err)
			}
		}); n != 0 {
			t.Errorf("%v: %v allocations", v, n)
		}
		if len(body) == 0 || v.Flavor != "random" {
			continue
		}
		short := body[:len(body)-1]
		if n := testenv.Allocations(1, func() {
			if _, err := m.Check(short); err == nil {
				t.Fatal("accepted")
			}
		}); n != 1 {
			t.Errorf("%v: %v allocations for an error", v, n)
		}
	}
	if n := testenv.Allocations(10, func() {
		if _, err := For(fastcodec.Fetch, true, 12); err != nil {
			t.Fatal(err)
		}
		if _, err := Named("RequestHeader", 2); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations to find a message", n)
	}
}

// TestRandomBodies: whatever a message can say is read, and comes out of JSON and of
// the canonical form byte for byte.
func TestRandomBodies(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	rounds := testenv.Scale(1, 6)
	for _, message := range allMessages(t) {
		if hasNoBytes(message) {
			continue
		}
		m := message.Layout
		for range rounds {
			value := message.Naive.Random(r, r.IntN(16) == 0)
			body := message.Naive.Write(&value, nil)
			if end, err := agree(t, m, body); err != nil || end != len(body) {
				t.Fatalf("%v: %v, ends at %d of %d", message, err, end, len(body))
			}
			text, _, err := m.AppendJSON(nil, body)
			if err != nil {
				t.Fatal(err)
			}
			again, err := m.AppendFromJSON(nil, text)
			if err != nil || !bytes.Equal(again, body) && !hasOddNaN(m, body) {
				t.Fatalf("%v: %v\n%x from %s, want\n%x", message, err, again, text, body)
			}
			again, err = m.AppendCanonical(nil, body)
			if err != nil || !bytes.Equal(again, body) {
				t.Fatalf("%v: %v\n%x, want\n%x", message, err, again, body)
			}
		}
	}
}

// hasNoBytes reports whether a message has arrays whose elements have no bytes. How many
// elements are legal depends on the trailing bytes then.
func hasNoBytes(m *conform.Message) bool { return m.Schema.Name == "ShapeEmpty" && m.Version < 2 }

// TestSmallestIsWhole: the smallest body of every message is read whole, and every
// prefix of it is refused.
func TestSmallestIsWhole(t *testing.T) {
	for _, message := range allMessages(t) {
		if hasNoBytes(message) {
			continue
		}
		m := message.Layout
		body := m.AppendSmallest(nil)
		if end, err := agree(t, m, body); err != nil || end != len(body) {
			t.Fatalf("%v: %v, ends at %d of %d", message, err, end, len(body))
		}
		for n := range body {
			if _, err := agree(t, m, body[:n:n]); err == nil {
				t.Fatalf("%v: prefix of %d accepted", message, n)
			}
		}
	}
}
