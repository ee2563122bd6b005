package all_test

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// A partition without errors or tags is written by a fast path if dst has room. This test begins
// with such a partition in each layout, and sets one field at a time.
func TestPlainPartitionsKeepTheRulesOfTheirVersion(t *testing.T) {
	room, tested := make([]byte, 0, 1<<16), checkers{}
	isNumber := func(f *schema.Field) bool { return f.Role == schema.RolePartition && !f.Array }
	walkStructs(t, func(m *conform.Message, data fastcodec.Appender, s *schema.Struct, v reflect.Value, path string) {
		if path == "" || !slices.ContainsFunc(s.Fields, isNumber) {
			return
		}
		for _, f := range s.Fields {
			setDefault(f, structField(v, f.Name))
		}
		tags := v.FieldByName("UnknownTags")
		if tags.IsValid() {
			tags.SetZero()
		}
		plain := body(t, data, m.Version)
		for _, f := range s.Fields {
			value := structField(v, f.Name)
			value.SetZero()
			change(f, value)
			got, err := data.AppendTo(room, m.Version)
			switch there := f.Versions.Has(m.Version); {
			case !there && (!f.Ignorable || f.Kept):
				if !errors.Is(err, fastcodec.ErrNotInVersion) {
					t.Errorf("%v: %s%s, which the version lacks: error %v", m, path, f.Name, err)
				}
			case err != nil || bytes.Equal(got, plain) == there:
				t.Errorf("%v: %s%s: %v\n%x\nwith its default:\n%x", m, path, f.Name, err, got, plain)
			default:
				wantAccepted(t, tested.of(m), got, nil)
			}
			setDefault(f, value)
		}
		if tags.IsValid() && !m.Flexible() {
			tags.Set(reflect.ValueOf([]fastcodec.Tag{{Number: 99}}))
			if _, err := data.AppendTo(room, m.Version); !errors.Is(err, fastcodec.ErrTagsNotSupported) {
				t.Errorf("%v: %sUnknownTags: error %v", m, path, err)
			}
			tags.SetZero()
		}
	})
	if len(tested) < 100 {
		t.Errorf("only %d layouts have partitions", len(tested))
	}
}

// setStrings gives each string of a value n bytes of text. It removes the tagged fields, which would
// keep their struct from the fast path.
func setStrings(s *conform.Struct, v *conform.Value, text []byte, n int) {
	clear(v.Known)
	v.Tags = nil
	for i, f := range s.Fields {
		values := v.Fields[i : i+1]
		if f.Array {
			values = v.Fields[i].Items
		}
		for j := range values {
			if f.Struct != nil {
				setStrings(f.Struct, &values[j], text, n)
			} else if f.Type == "string" {
				values[j].Bytes = text[i : i+n]
			}
		}
	}
}

// The fast path copies a string by moves that depend on its length, and takes up to 64 bytes.
func TestStringsOfEachLengthAreWrittenWithAndWithoutRoom(t *testing.T) {
	text, room := make([]byte, 200), make([]byte, 0, 1<<16)
	for i := range text {
		text[i] = byte(i + 1)
	}
	for _, m := range everyLayout(t) {
		v, c := m.Naive.Small(), m.New()
		for n := range 71 {
			setStrings(m.Naive, &v, text, n)
			want := m.Naive.Write(&v, nil)
			mustParse(t, c.View, want, m.Version)
			c.Copy()
			clear(room[:len(want)])
			for _, dst := range [][]byte{room, nil} {
				if got, err := c.Data.AppendTo(dst, m.Version); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("%v, strings of %d bytes, room for %d: %v\ngot  %x\nwant %x", m, n, cap(dst), err, got, want)
				}
			}
		}
	}
}
