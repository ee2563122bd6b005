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
			case !there && !f.Ignorable:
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
