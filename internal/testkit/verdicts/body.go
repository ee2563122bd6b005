package verdicts

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Body encodes a message from JSON objects that may be incomplete, or of other versions. Each field
// comes from the first object that has it, or else is its default.
func Body(m *layout.Message, objects ...json.RawMessage) ([]byte, error) {
	s, err := schema.ByName(m.Name())
	if err != nil {
		return nil, err
	}
	f := fitter{version: m.Version()}
	body, err := m.AppendFromJSON(nil, []byte(f.structure(s.Root, objects)))
	return body, cmp.Or(f.err, err)
}

type fitter struct {
	version int16
	err     error
}

func (t *fitter) structure(s *schema.Struct, objects []json.RawMessage) string {
	var members []string
	for _, f := range s.Fields {
		name := strings.ToLower(f.Name[:1]) + f.Name[1:]
		var values []json.RawMessage
		for _, text := range objects {
			var object map[string]json.RawMessage
			t.err = cmp.Or(t.err, json.Unmarshal(text, &object))
			if object[name] != nil {
				values = append(values, object[name])
			}
		}
		if f.Versions.Has(t.version) {
			members = append(members, `"`+name+`":`+t.field(f, values))
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

var zeros = map[schema.Type]string{schema.Bool: "false", schema.UUID: `"AAAAAAAAAAAAAAAAAAAAAA"`, schema.String: `""`, schema.Bytes: `""`, schema.Records: `""`}

func (t *fitter) field(f *schema.Field, values []json.RawMessage) string {
	switch {
	case values == nil && f.Default != "":
		return f.Default
	case values == nil && f.Array:
		return "[]"
	case values == nil && f.Struct == nil:
		return cmp.Or(zeros[f.Type], "0")
	case f.Struct == nil || values != nil && string(values[0]) == "null":
		return string(values[0])
	case !f.Array:
		return t.structure(f.Struct, values)
	}
	byIndex := map[int][]json.RawMessage{}
	for _, text := range values {
		var array []json.RawMessage
		t.err = cmp.Or(t.err, json.Unmarshal(text, &array))
		for i, element := range array {
			byIndex[i] = append(byIndex[i], element)
		}
	}
	elements := make([]string, len(byIndex))
	for i := range elements {
		elements[i] = t.structure(f.Struct, byIndex[i])
	}
	return "[" + strings.Join(elements, ",") + "]"
}
