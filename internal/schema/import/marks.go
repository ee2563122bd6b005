package main

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// marksTable lists the marks that Kafka's schemas lack.
//
//go:embed marks.tsv
var marksTable string

// mark is a row of marks.tsv: the path of a field, and its marks in the form of the
// notation.
type mark struct {
	message, path string
	marks         []string
}

// Special cells of marks.tsv.
const (
	anyMessage   = "*"    // as the message: the path is the name and type of a field, wherever it occurs
	wholeMessage = "."    // as the path
	noMark       = "none" // as the marks: the field needs none
)

func readMarks(table string) []mark {
	var all []mark
	lines := strings.Split(strings.TrimSpace(table), "\n")
	for _, line := range lines[1:] {
		c := strings.Split(strings.TrimSuffix(line, "\r"), "\t")
		all = append(all, mark{c[0], c[1], strings.Split(c[2], ", ")})
	}
	return all
}

// fields returns the fields of m that the row is about.
func (row mark) fields(m *schema.Message) (found []*schema.Field) {
	switch row.message {
	case m.Name:
		if f := fieldAt(m.Root, row.path); f != nil {
			found = append(found, f)
		}
	case anyMessage:
		eachField(m.Root, "", func(f *schema.Field, _ string) {
			if step(f)+" "+f.Type.String() == row.path && !slices.Contains(found, f) {
				found = append(found, f)
			}
		})
	}
	return found
}

// addMarks adds the marks of marks.tsv to the message and its fields.
func (g *merger) addMarks() {
	for _, row := range readMarks(marksTable) {
		fields := row.fields(g.msg)
		for _, text := range row.marks {
			if row.message == g.msg.Name && fields == nil && (row.path != wholeMessage || !g.msg.Mark(text)) {
				g.problem("marks.tsv: unknown field %s for %q", row.path, text)
			}
			if text == noMark {
				continue
			}
			for _, f := range fields {
				if err := f.Mark(text); err != nil {
					g.problem("marks.tsv: %s: %v", row.path, err)
				}
			}
		}
	}
}

// step returns the field's part of a path.
func step(f *schema.Field) string {
	if f.Array {
		return f.Name + "[]"
	}
	return f.Name
}

// eachField calls visit for all fields within s, which can be nil, with their paths.
func eachField(s *schema.Struct, prefix string, visit func(f *schema.Field, path string)) {
	if s == nil {
		return
	}
	for _, f := range s.Fields {
		visit(f, prefix+step(f))
		eachField(f.Struct, prefix+step(f)+".", visit)
	}
}

// fieldAt returns the field at a path such as Topics[].Partitions[].LeaderId, or nil.
func fieldAt(s *schema.Struct, path string) *schema.Field {
	name, rest, deeper := strings.Cut(path, ".")
	plain, array := strings.CutSuffix(name, "[]")
	for _, f := range s.Fields {
		if f.Name != plain || f.Array != array {
			continue
		}
		if !deeper {
			return f
		}
		if f.Struct != nil {
			return fieldAt(f.Struct, rest)
		}
	}
	return nil
}
