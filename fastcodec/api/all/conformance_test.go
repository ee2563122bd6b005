package all_test

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	byKey "github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const guardSize = 1 << 17

// TestVectors: every body that Kafka's codec wrote is accepted whole.
func TestVectors(t *testing.T) {
	g := newGuard(guardSize)
	defer g.free()
	seen := map[*conform.Message]bool{}
	for _, file := range []string{"vectors", "data"} {
		all, c := inputs(t, file), checkers{}
		for i := range all {
			in := &all[i]
			seen[in.Message] = true
			v, err := c.of(in.Message).Check(g.end(in.body))
			if err != nil || !v.Accepted || v.End != len(in.body) || v.Odd != 0 {
				t.Fatalf("%v: accepted %v, ends at %d of %d, odd %v, %v", in, v.Accepted, v.End, len(in.body), v.Odd.Names(), err)
			}
		}
		t.Logf("%s: %d bodies", file, len(all))
	}
	all, err := kafkas()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range all {
		if !seen[m] && m.Schema.API.Key >= 0 {
			t.Errorf("%v has no vector", m)
		}
	}
}

// TestVerdicts: a damaged body is accepted if Kafka accepts it, except for rules D1 to D4.
func TestVerdicts(t *testing.T) {
	g := newGuard(guardSize)
	defer g.free()
	all, c := inputs(t, "verdicts"), checkers{}
	rules := [verify.Rules]int{}
	for i := range all {
		in := &all[i]
		v, err := c.of(in.Message).Check(g.end(in.body))
		if err != nil {
			t.Fatalf("%v: %v", in, err)
		}
		rule := verify.NoRule
		switch {
		case v.Accepted && in.Accepted:
			if left := len(in.body) - v.End; left != in.Left {
				t.Errorf("%v: %d trailing bytes, Kafka leaves %d", in, left, in.Left)
			}
		case v.Accepted:
			if rule = verify.AcceptanceRule(in.Schema, in.Message.Layout, in.body); rule == verify.NoRule {
				t.Errorf("%v: accepted, but Kafka refuses it: %s", in, in.Error)
			}
		case in.Accepted:
			if rule = verify.RefusalRule(in.Schema, in.Message.Layout, in.body, v.Err); rule == verify.NoRule {
				t.Errorf("%v: %v, but Kafka accepts it", in, v.Err)
			}
		}
		rules[rule]++
	}
	t.Logf("by rule: %v", rules)
}

// TestCaptures: recorded traffic is accepted. Only the two known requests have trailing bytes.
func TestCaptures(t *testing.T) {
	frames, err := conform.Captures()
	if err != nil {
		t.Fatal(err)
	}
	g := newGuard(guardSize)
	defer g.free()
	find, c, trailing := byName(t), checkers{}, 0
	for _, f := range frames {
		payload := f.Frame[fastcodec.SizePrefix:]
		var body []byte
		var m fastcodec.Message
		version := f.Version
		if !f.Response() {
			_, body, err = fastcodec.ParseRequest(payload)
			m = byKey.Request(f.Key).View
		} else {
			_, body, err = fastcodec.ParseResponse(payload, f.Key, f.Version)
			m = byKey.Response(f.Key).View
			version = fastcodec.ResponseBodyVersion(f.Key, version, body, func(b []byte, v int16) bool {
				return m.Parse(b, v) == nil && len(m.Trailing()) == 0
			})
		}
		if err != nil {
			t.Fatalf("%v: %v", &f, err)
		}
		name := f.Key.String() + "Request"
		if f.Response() {
			name = f.Key.String() + "Response"
		}
		v, err := c.of(find(name, version)).Check(g.end(body))
		if err != nil || !v.Accepted || v.Odd != 0 {
			t.Fatalf("%v: accepted %v, odd %v, %v", &f, v.Accepted, v.Odd.Names(), err)
		}
		if v.End < len(body) {
			trailing++
		}
	}
	if trailing != 2 {
		t.Errorf("%d bodies with trailing bytes, want 2", trailing)
	}
	t.Logf("%d frames", len(frames))
}

// TestPrefixes: no strict prefix of a body is accepted, and the error says that something is
// missing, or that a count or size exceeds the remaining bytes. All readers read the prefixes that end near the end of a field; of more than 256 bytes, those of every eighth
// body. The views also read the others, but only one in 16 of those that end far inside a
// long value.
func TestPrefixes(t *testing.T) {
	g := newGuard(guardSize)
	defer g.free()
	c, all := checkers{}, testenv.Sample(append(inputs(t, "vectors"), inputs(t, "data")...))
	prefixes, checked, long := 0, 0, testenv.Long()
	for i := range all {
		in := &all[i]
		ends := in.Ends(in.body)
		m := c.of(in.Message)
		for n := range in.body {
			near := ends[n-2] || ends[n-1] || ends[n] || ends[n+1] || ends[n+2]
			if n > 256 && !near && (n+i)%16 != 0 && !long {
				continue // inside a long value, like the prefixes next to it
			}
			prefixes++
			prefix := g.end(in.body[:n])
			if n > 256 && (!near || i%8 != 0) || !near && !long {
				if m.View.Parse(prefix, in.Message.Version) == nil {
					t.Fatalf("%v: a prefix of %d of %d bytes is accepted", in, n, len(in.body))
				}
				continue
			}
			checked++
			v, err := m.Check(prefix)
			if err != nil || v.Accepted {
				t.Fatalf("%v: a prefix of %d of %d bytes is accepted: %v", in, n, len(in.body), err)
			}
			if !errors.Is(v.Err, fastcodec.ErrShort) && !errors.Is(v.Err, fastcodec.ErrCount) && !errors.Is(v.Err, fastcodec.ErrTagSize) {
				t.Fatalf("%v: a prefix of %d of %d bytes: %v", in, n, len(in.body), v.Err)
			}
		}
	}
	t.Logf("%d prefixes, %d of them with all readers", prefixes, checked)
}
