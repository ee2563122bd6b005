package page

import "github.com/kafkawire/kafkawire/internal/schema"

// field is a row in the table of a message's fields. The script reads it from there, so
// that the page has the schema once. Versions are those of the API.
type field struct {
	Depth      int
	Name, Type string
	Versions   schema.Versions // those that have the field
	Null       schema.Versions // those in which it can be null
	Compact    schema.Versions // those in which its length is a uvarint, or a struct has tagged fields
	About      string
}

// fieldTable lists the fields of a message, structs as trees.
type fieldTable struct {
	api   schema.Versions                       // all versions
	of    func(schema.Versions) schema.Versions // from versions of the message to those of the API
	words schema.Descriptions
	rows  []field
}

// fieldsOf returns the fields of a message and of the header before it.
func fieldsOf(m *schema.Message, words schema.Descriptions) []field {
	t := fieldTable{api: m.Valid, words: words}
	if name := headerOf(m); name != "" {
		if h, err := schema.ByName(name); err == nil {
			t.of = func(header schema.Versions) schema.Versions {
				all := schema.None
				for v := m.Valid.Min; v <= m.Valid.Max; v++ {
					if header.Has(m.HeaderVersion(v)) {
						all, _ = all.Join(schema.Versions{Min: v, Max: v})
					}
				}
				return all
			}
			t.message(h)
		}
	}
	t.of = m.Valid.And
	t.message(m)
	return t.rows
}

// headerOf returns the name of the header before a message, or "".
func headerOf(m *schema.Message) string {
	switch m.Kind {
	case schema.Request:
		return "RequestHeader"
	case schema.Response:
		return "ResponseHeader"
	}
	return ""
}

func (t *fieldTable) message(m *schema.Message) {
	t.add(field{Name: m.Name, Type: "struct", Versions: m.Valid, Null: schema.None, Compact: m.Flexible, About: t.words.Message(m)})
	t.structure(m, m.Root, m.Valid, 1)
}

// structure adds the fields of a struct that exists in the versions within.
func (t *fieldTable) structure(m *schema.Message, s *schema.Struct, within schema.Versions, depth int) {
	for _, f := range s.Fields {
		versions := f.Versions.And(within)
		if versions.Empty() {
			continue
		}
		row := field{Depth: depth, Name: f.Name, Type: typeOf(f), Versions: versions, Null: f.Nullable.And(versions), Compact: schema.None, About: t.words.Field(m, s, f)}
		if (f.Array || f.Type.FixedSize() == 0) && !f.LegacyText {
			row.Compact = m.Flexible.And(versions)
		}
		t.add(row)
		if f.Struct != nil {
			t.structure(m, f.Struct, versions, depth+1)
		}
	}
}

// add adds a row, whose versions are those of the message.
func (t *fieldTable) add(row field) {
	for _, r := range []*schema.Versions{&row.Versions, &row.Null, &row.Compact} {
		*r = t.of(*r)
		if r.Max == t.api.Max {
			r.Max = schema.Forever
		}
	}
	t.rows = append(t.rows, row)
}

func typeOf(f *schema.Field) string {
	name := f.Type.String()
	if f.Struct != nil {
		name = f.Struct.Name
	}
	if f.Array {
		name = "[]" + name
	}
	return name
}
