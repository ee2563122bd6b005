package layout_test

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	. "github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// survivesJSON checks that a message has the values of Kafka's JSON and that it can be
// written again from its own.
func survivesJSON(t *testing.T, v *vector, m *Message, body, want []byte) {
	t.Helper()
	text, end, err := m.AppendJSON(nil, body)
	if err != nil || end != len(body) {
		t.Fatalf("%v: JSON: %v, ends at %d of %d", v, err, end, len(body))
	}
	sameJSON(t, text, want)
	again, err := m.AppendFromJSON(nil, text)
	if err != nil || !bytes.Equal(again, body) {
		t.Fatalf("%v: from JSON: %v\n%x, want\n%x", v, err, again, body)
	}
}

// TestVectors: every body that Kafka's codec wrote is read whole, has the values of
// Kafka's JSON, and comes out of that JSON byte for byte.
func TestVectors(t *testing.T) {
	for _, name := range []string{"vectors", "data", "topics"} {
		list := vectors(t, name)
		for i := range list {
			v := &list[i]
			m, body := v.m, v.body
			if end, err := m.Check(body); err != nil || end != len(body) {
				t.Fatalf("%v: %v, ends at %d of %d", v, err, end, len(body))
			}
			survivesJSON(t, v, m, body, v.BodyJSON)
			if v.Flavor != "unknown-tags" {
				again, err := m.AppendFromJSON(nil, v.BodyJSON)
				if err != nil || !bytes.Equal(again, body) {
					t.Fatalf("%v: from Kafka's JSON: %v\n%x, want\n%x", v, err, again, body)
				}
			}
			again, err := m.AppendCanonical(nil, body)
			if err != nil || !bytes.Equal(again, body) {
				t.Fatalf("%v: canonical: %v\n%x, want\n%x", v, err, again, body)
			}
			if v.Flavor == "smallest" {
				if small := m.AppendSmallest(nil); !bytes.Equal(small, body) {
					t.Fatalf("%v: smallest: %x, want %x", v, small, body)
				}
			}
		}
	}
}

// TestHeaders does the same with the headers of all vectors.
func TestHeaders(t *testing.T) {
	list := vectors(t, "vectors")
	for i := range list {
		v := &list[i]
		name := "RequestHeader"
		if v.Response() {
			name = "ResponseHeader"
		}
		if hv := v.m.HeaderVersion(); hv != v.HeaderVersion {
			t.Fatalf("%v: header version %d, want %d", v, hv, v.HeaderVersion)
		}
		m, err := Named(name, v.HeaderVersion)
		if err != nil {
			t.Fatal(err)
		}
		header := v.Frame[fastcodec.SizePrefix:v.BodyAt]
		if end, err := m.Check(header); err != nil || end != len(header) {
			t.Fatalf("%v: %v, ends at %d of %d", v, err, end, len(header))
		}
		survivesJSON(t, v, m, header, v.HeaderJSON)
	}
}

// TestCaptures: every frame of real conversations has nodes for all bytes, and survives JSON.
func TestCaptures(t *testing.T) {
	frames, err := conform.Captures()
	if err != nil {
		t.Fatal(err)
	}
	trailing := 0
	for i := range frames {
		c := &frames[i]
		nodes, cut, err := Frame{Data: c.Frame, Key: c.Key, Version: c.Version, Response: c.Response()}.Nodes()
		if err == nil && cut == nil {
			err = conform.Tile(nodes, c.Frame)
		}
		if cut != nil || err != nil {
			t.Fatalf("%v: %v v%d: %+v, %v", c, c.Key, c.Version, cut, err)
		}
		m, err := For(c.Key, c.Response(), c.Version)
		if err != nil {
			t.Fatal(err)
		}
		header := "RequestHeader"
		if c.Response() {
			header = "ResponseHeader"
		}
		h, err := Named(header, m.HeaderVersion())
		if err != nil {
			t.Fatal(err)
		}
		at, err := h.Walk(c.Frame[fastcodec.SizePrefix:], nil)
		if err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		body := c.Frame[fastcodec.SizePrefix+at:]
		text, end, err := m.AppendJSON(nil, body)
		if err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		if end < len(body) {
			trailing++
		}
		if again, err := m.AppendFromJSON(nil, text); err != nil || !bytes.Equal(again, body[:end]) {
			t.Fatalf("%v: %v\n%x, want\n%x", c, err, again, body[:end])
		}
	}
	if trailing != 2 {
		t.Errorf("%d of %d frames with trailing bytes, want 2", trailing, len(frames))
	}
}
