package all_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// everyLayout returns the messages for which cases are generated. In quick runs it has one version
// of each series with the same fields in the same encoding. Messages with array elements that
// have no bytes are left out: how many are legal depends on the trailing bytes (row L9).
func everyLayout(t *testing.T) []*conform.Message {
	t.Helper()
	all := slices.DeleteFunc(messages(t), func(m *conform.Message) bool { return m.Schema.Name == "ShapeEmpty" && m.Version < 2 })
	if testenv.Long() {
		return all
	}
	return slices.CompactFunc(all, func(a, b *conform.Message) bool {
		return a.Schema == b.Schema && a.Schema.Layout(a.Version, true) == b.Schema.Layout(b.Version, true)
	})
}

// sampledLayouts returns a testenv.Sample of everyLayout, and all fixtures: they have the rare forms.
func sampledLayouts(t *testing.T) []*conform.Message {
	t.Helper()
	all := everyLayout(t)
	sample := testenv.Sample(slices.Clone(all))
	return slices.DeleteFunc(all, func(m *conform.Message) bool {
		return !strings.HasPrefix(m.Schema.Name, "Shape") && !slices.Contains(sample, m)
	})
}

// site is a part of an encoded message in which every field is set. The tests of the fault rows
// replace it by something else.
type site struct {
	t *testing.T
	*conform.Checker
	value *conform.Value
	body  []byte // the valid message
	i     int
	conform.Site
}

// sites calls each for the sites of all messages that pick selects. The test fails if there are
// none.
func sites(t *testing.T, pick func(*conform.Site) bool, each func(p *site)) {
	t.Helper()
	n := 0
	for _, m := range sampledLayouts(t) {
		c, v := m.Checker(), m.Naive.Full()
		body, sites := m.Naive.Sites(&v, nil)
		for i, s := range sites {
			if pick(&s) {
				n++
				each(&site{t, c, &v, body, i, s})
			}
			if t.Failed() {
				return
			}
		}
	}
	if n == 0 {
		t.Error("no message has such a site")
	}
	t.Logf("%d sites", n)
}

// with returns the message with b in place of the site, and updates the site's Offset. If drop
// is true, what the site announces is left out; see conform.Edit.
func (p *site) with(b []byte, drop bool) []byte {
	edit := func(i int, s *conform.Site) ([]byte, bool) {
		if i == p.i {
			return b, drop
		}
		return nil, false
	}
	if !p.InTag {
		return p.Naive.Write(p.value, edit)
	}
	body, sites := p.Naive.Sites(p.value, edit)
	p.Offset = sites[p.i].Offset
	return body
}

// nested reports whether the site is inside an array or a tagged field. If the body ended there,
// their counts and sizes would be refused first.
func (p *site) nested() bool { return p.InTag || strings.Contains(p.Path, "[") }

// again returns an accepted body, re-encoded. odd has the oddities that it may have.
func (p *site) again(body []byte, odd conform.Oddity) []byte {
	p.t.Helper()
	v, err := p.Check(body)
	if err != nil || !v.Accepted || v.Odd&^odd != 0 {
		p.t.Errorf("%v: %s: %v, %v, odd %v\n%x", p.Message, p.Path, v.Err, err, v.Odd.Names(), body)
	}
	return bytes.Clone(p.Canonical())
}

// refused checks that all readers refuse a body because of the site.
func (p *site) refused(body []byte, want error) {
	p.t.Helper()
	p.refusedAt(body, want, p.Path, p.Offset)
}

func (p *site) refusedAt(body []byte, want error, path string, offset int) {
	p.t.Helper()
	wantRefused(p.t, p.Checker, body, want, path, offset)
}

func wantRefused(t *testing.T, c *conform.Checker, body []byte, want error, path string, offset int) {
	t.Helper()
	v, err := c.Check(body)
	switch {
	case err != nil:
		t.Error(err)
	case v.Accepted:
		t.Errorf("%v: %s at %d: accepted, want %v\n%x", c.Message, path, offset, want, body)
	case !errors.Is(v.Err, want) || v.Err.Path.String() != path || v.Err.Offset != offset:
		t.Errorf("%v: %v\nwant %s: offset %d: %v\n%x", c.Message, v.Err, path, offset, want, body)
	}
}

// accepted checks that all readers accept a body and that it is written as want. If want is nil,
// it is written as it is.
func (p *site) accepted(body, want []byte) conform.Verdict {
	p.t.Helper()
	return wantAccepted(p.t, p.Checker, body, want)
}

func wantAccepted(t *testing.T, c *conform.Checker, body, want []byte) conform.Verdict {
	t.Helper()
	v, err := c.Check(body)
	if want == nil {
		want = body
	}
	switch {
	case err != nil:
		t.Error(err)
	case !v.Accepted:
		t.Errorf("%v\n%x", v.Err, body)
	case string(c.Canonical()) != string(want):
		t.Errorf("%v: %x\nis written %x\nwant %x", c.Message, body, c.Canonical(), want)
	}
	return v
}

func isLength(s *conform.Site) bool { return s.Kind == conform.Length }
func isCount(s *conform.Site) bool  { return s.Kind == conform.Count }

func isString(s *conform.Site) bool { return isLength(s) && s.Field.Type == "string" }

// isNullableLength selects lengths and counts that can be those of null.
func isNullableLength(s *conform.Site) bool { return (isLength(s) || isCount(s)) && s.Nullable() }

func and(picks ...func(*conform.Site) bool) func(*conform.Site) bool {
	return func(s *conform.Site) bool {
		for _, pick := range picks {
			if !pick(s) {
				return false
			}
		}
		return true
	}
}

func not(pick func(*conform.Site) bool) func(*conform.Site) bool {
	return func(s *conform.Site) bool { return !pick(s) }
}

func isVarint(s *conform.Site) bool { return s.Varint() }

func kindIs(kinds ...conform.SiteKind) func(*conform.Site) bool {
	return func(s *conform.Site) bool {
		for _, k := range kinds {
			if s.Kind == k {
				return true
			}
		}
		return false
	}
}

// number returns a length or count in the encoding that the site has.
func (p *site) number(n int) []byte {
	return conform.LengthBytes(n, p.Varint(), isString(&p.Site))
}

// past returns the error for a length or count n that exceeds the remaining bytes.
func (p *site) past(n uint64) error {
	switch {
	case p.Kind == conform.Count || p.Kind == conform.TagCount:
		return fastcodec.ErrCount
	case p.Kind == conform.TagSize:
		return fastcodec.ErrTagSize
	case isString(&p.Site) && n > fastcodec.MaxString:
		return fastcodec.ErrTooLong
	}
	return fastcodec.ErrShort
}
