package all_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// nullAndEmpty relies on Check, which compares IsNull and nil with the naive reader.
func nullAndEmpty(t *testing.T) {
	sites(t, and(isVarint, isNullableLength), func(p *site) {
		// A tagged field is left out if this is its default.
		null, empty := p.again(p.with([]byte{0}, true), conform.OddDefault), p.again(p.with([]byte{1}, true), conform.OddDefault)
		if bytes.Equal(null, empty) {
			t.Errorf("%v: %s: null is empty: %x", p.Message, p.Path, null)
		}
		p.accepted(p.with([]byte{0x80, 0}, true), null)
		p.accepted(p.with([]byte{0x80, 0x80, 0x80, 0x80, 0}, true), null)
		p.accepted(p.with([]byte{0x81, 0}, true), empty)
		p.accepted(p.with([]byte{0x81, 0x80, 0x80, 0x80, 0}, true), empty)
	})
}

func nullWhereNoneIsLegal(t *testing.T) {
	sites(t, and(kindIs(conform.Length, conform.Count), not(isNullableLength)), func(p *site) {
		p.refused(p.with(p.number(-1), true), fastcodec.ErrNull)
		if p.Varint() {
			p.refused(p.with([]byte{0x80, 0}, true), fastcodec.ErrNull)
		}
	})
}

// nullAndEmptyApart checks that null and empty are read and written as different values.
func nullAndEmptyApart(t *testing.T) {
	sites(t, isNullableLength, func(p *site) {
		null, empty := p.again(p.with(p.number(-1), true), conform.OddDefault), p.again(p.with(p.number(0), true), conform.OddDefault)
		if bytes.Equal(null, empty) {
			t.Errorf("%v: %s: null is empty: %x", p.Message, p.Path, null)
		}
	})
	find := byName(t)
	for version := int16(1); version <= 13; version++ {
		m := find("MetadataRequest", version)
		for _, null := range []bool{true, false} {
			v := m.Naive.Small()
			v.Fields[0] = conform.Value{Null: null}
			var view metadata.Request
			if err := view.Parse(m.Naive.Write(&v, nil), version); err != nil {
				t.Fatal(err)
			}
			if topics := view.Topics(); topics.Len() != 0 || topics.IsNull() != null {
				t.Errorf("v%d: want null %v: %d topics, null %v", version, null, topics.Len(), topics.IsNull())
			}
		}
	}
}

func metadataWithoutTopics(t *testing.T) {
	var view metadata.Request
	if err := view.Parse([]byte{0, 0, 0, 0}, 0); err != nil {
		t.Fatal(err)
	}
	if topics := view.Topics(); topics.Len() != 0 || topics.IsNull() {
		t.Errorf("%d topics, null %v", topics.Len(), topics.IsNull())
	}
	wantRefused(t, byName(t)("MetadataRequest", 0).Checker(), []byte{0xff, 0xff, 0xff, 0xff}, fastcodec.ErrNull, "Topics", 0)
}

func recordsNullAndEmpty(t *testing.T) {
	sites(t, func(s *conform.Site) bool { return isNullableLength(s) && s.Field.Type == "records" }, func(p *site) {
		p.accepted(p.with(p.number(-1), true), nil)
		p.accepted(p.with(p.number(0), true), nil)
	})
	m := byName(t)("FetchResponse", 4)
	for _, null := range []bool{true, false} {
		v := m.Naive.Small()
		m.Naive.Each(&v, func(f *conform.Field, s *conform.Struct, leaf *conform.Value) {
			if s == nil && f.Type == "records" {
				leaf.Null = null
			}
		})
		var view fetch.Response
		if err := view.Parse(m.Naive.Write(&v, nil), 4); err != nil {
			t.Fatal(err)
		}
		if records := view.Topics().At(0).Partitions().At(0).Records(); (records == nil) != null || len(records) != 0 {
			t.Errorf("null %v: %v", null, records)
		}
	}
}

func markers(t *testing.T) {
	var last *schema.Message
	sites(t, kindIs(conform.Marker), func(p *site) {
		null, there := p.with([]byte{0xff}, true), p.with([]byte{1}, false)
		for b := range 256 {
			if last == p.Schema && (b+2)&0x7f > 3 && !testenv.Long() {
				continue // the values next to 0 and 0x80 are enough
			}
			want, odd := there, conform.OddMarker
			if b >= 0x80 {
				want = null
			}
			if b == 1 || b == 0xff {
				odd = 0
			}
			if v := p.accepted(p.with([]byte{byte(b)}, b >= 0x80), want); v.Odd != odd {
				t.Errorf("%v: %s: marker %#x: odd %v", p.Message, p.Path, b, v.Odd.Names())
			}
		}
		last = p.Schema
		if !p.nested() {
			p.refused(null[:p.Offset], fastcodec.ErrShort)
		}
	})
}

func tagMarkers(t *testing.T) {
	sites(t, kindIs(conform.TagMarker), func(p *site) {
		p.accepted(p.with([]byte{1}, false), p.body)
		for _, marker := range [][]byte{{2}, {0x7f}, {0x81, 0}, {0xff, 0xff, 0xff, 0xff, 0x0f}} {
			p.accepted(p.with(marker, false), p.body)
		}
		for _, marker := range [][]byte{{0}, {0x80, 0}} {
			v, err := p.Check(p.with(marker, true))
			if err != nil || !v.Accepted {
				t.Errorf("%v: %s: null: %v, %v", p.Message, p.Path, v.Err, err)
			}
			// If null is the default, a writer leaves the field out.
			if null := p.Field.Default == "null"; null != (v.Odd&conform.OddDefault != 0) {
				t.Errorf("%v: %s: null: odd %v", p.Message, p.Path, v.Odd.Names())
			}
		}
		p.refused(p.with([]byte{0x80, 0x80, 0x80, 0x80, 0x10}, false), fastcodec.ErrVarint)
	})
}

// defaults relies on Check, which compares the fields that a version lacks with their defaults.
func defaults(t *testing.T) {
	absent, other := 0, 0
	for _, m := range everyLayout(t) {
		c, v := m.Checker(), m.Naive.Full()
		wantAccepted(t, c, m.Naive.Write(&v, nil), nil)
		wantAccepted(t, c, m.Layout.AppendSmallest(nil), nil)
		for _, s := range append([]*schema.Struct{m.Schema.Root}, m.Schema.Structs...) {
			for _, f := range s.Fields {
				if s.Versions.Has(m.Version) && !f.Versions.Has(m.Version) {
					absent++
					if f.Default != "" {
						other++
					}
				}
			}
		}
	}
	if absent == 0 || other == 0 {
		t.Errorf("%d absent fields, %d with a default of their own", absent, other)
	}
	t.Logf("%d absent fields, %d with a default of their own", absent, other)
	for version := int16(0); version <= 3; version++ {
		var view metadata.Request
		if err := view.Parse([]byte{0, 0, 0, 0}, version); err != nil || !view.AllowAutoTopicCreation() {
			t.Errorf("Metadata v%d: AllowAutoTopicCreation is false, %v", version, err)
		}
	}
	m := byName(t)("DescribeQuorumResponse", 0)
	var view describequorum.Response
	if err := view.Parse(m.Layout.AppendSmallest(nil), 0); err != nil {
		t.Fatal(err)
	}
	if v := view.Topics().At(0).Partitions().At(0).CurrentVoters().At(0); v.LastFetchTimestamp() != -1 || v.LastCaughtUpTimestamp() != -1 {
		t.Errorf("DescribeQuorum v0: %d, %d, want -1", v.LastFetchTimestamp(), v.LastCaughtUpTimestamp())
	}
}

func notInVersion(t *testing.T) {
	dropped, refused := 0, 0
	structFields(t, func(f *field) {
		if f.there || len(f.schema.Twins) > 0 { // TestKeptValueNeedsItsTwin has those
			return
		}
		before := f.encode()
		f.value.Set(f.other())
		if f.schema.Ignorable && !f.schema.Kept {
			dropped++
			if after := f.encode(); !bytes.Equal(before, after) {
				t.Errorf("%v: %s: ignorable, but %x becomes %x", f.Message, f.path, before, after)
			}
			return
		}
		refused++
		f.fails(fastcodec.ErrNotInVersion, f.path)
		// If the default is empty, null is another value.
		if nullable := !f.schema.Nullable.Empty(); nullable && f.schema.Default != "null" && f.schema.Type != schema.Records {
			f.value.Set(reflect.Zero(f.value.Type()))
			f.fails(fastcodec.ErrNotInVersion, f.path)
		}
	})
	if dropped == 0 || refused == 0 {
		t.Errorf("%d fields dropped, %d refused", dropped, refused)
	}
	t.Logf("%d fields dropped, %d refused", dropped, refused)
}
