package schema

import (
	"bytes"
	"fmt"
	"strings"
)

// Format returns an API in the notation that ParseAPI reads.
func Format(a *API) []byte {
	var b bytes.Buffer
	if a.Key >= 0 {
		fmt.Fprintf(&b, "api %d %s", a.Key, a.Name)
		words := a.Listeners
		if a.Unstable {
			words = append(words[:len(words):len(words)], "unstable")
		}
		if len(words) > 0 {
			fmt.Fprintf(&b, "  %s", strings.Join(words, ", "))
		}
		b.WriteString("\n\n")
	} else if a.isTopic() {
		fmt.Fprintf(&b, "topic %s\n\n", a.Name)
	}
	for i, m := range a.Messages {
		if i > 0 {
			b.WriteByte('\n')
		}
		m.format(&b)
	}
	return b.Bytes()
}

// FileName returns the path of the file that describes the API, from the folder of this
// package.
func (a *API) FileName() string {
	switch {
	case a.isTopic():
		return fmt.Sprintf("topics/%s.txt", a.Name)
	case a.Key < 0:
		return fmt.Sprintf("apis/%s-%s.txt", kindNames[a.Messages[0].Kind], a.Name)
	}
	return fmt.Sprintf("apis/%03d-%s.txt", a.Key, a.Name)
}

// isTopic reports whether the API is an internal topic.
func (a *API) isTopic() bool { return a.Messages[0].Kind >= RecordKey }

func (m *Message) format(b *bytes.Buffer) {
	b.WriteString(kindNames[m.Kind])
	if m.Kind >= RecordKey {
		fmt.Fprintf(b, " %d", m.Record)
	}
	if m.Kind >= Header {
		b.WriteString(" " + m.Name)
	}
	b.WriteString(" " + m.Valid.String())
	if !m.Flexible.Empty() {
		b.WriteString(", flexible " + m.Flexible.String())
	}
	for _, h := range m.HeaderVersions {
		fmt.Fprintf(b, ", header %d for %s", h.Header, h.Versions)
	}
	for _, e := range m.Lists {
		fmt.Fprintf(b, ", lists %s %s", e.Kind, e.Versions)
	}
	for _, n := range m.Needs {
		b.WriteString(", " + n.mark)
	}
	b.WriteByte('\n')

	sections := m.sections()
	table(b, rows(nil, m.Root, sections, "  "))
	for _, s := range sections {
		b.WriteString("\nstruct " + s.Name)
		if s.Versions != m.open() {
			b.WriteString(" " + s.Versions.String())
		}
		b.WriteByte('\n')
		table(b, rows(nil, s, sections, "  "))
	}
}

// sections returns the structs that several fields use, in order of first use.
func (m *Message) sections() (shared []*Struct) {
	uses := map[*Struct]int{}
	var order []*Struct
	var walk func(s *Struct)
	walk = func(s *Struct) {
		for _, f := range s.Fields {
			if f.Struct == nil {
				continue
			}
			if uses[f.Struct]++; uses[f.Struct] == 1 {
				order = append(order, f.Struct)
				walk(f.Struct)
			}
		}
	}
	walk(m.Root)
	for _, s := range order {
		if uses[s] > 1 {
			shared = append(shared, s)
		}
	}
	return shared
}

// rows appends a row of three columns for each field of s, and for the fields of its
// nested structs unless they are in sections.
func rows(to [][3]string, s *Struct, sections []*Struct, indent string) [][3]string {
	for _, f := range s.Fields {
		to = append(to, [3]string{indent + f.Name, f.typeColumn(s), strings.Join(f.Marks(), ", ")})
		if f.Struct == nil {
			continue
		}
		shared := false
		for _, section := range sections {
			shared = shared || section == f.Struct
		}
		if !shared {
			to = rows(to, f.Struct, sections, indent+"  ")
		}
	}
	return to
}

// table writes rows with aligned columns.
func table(b *bytes.Buffer, rows [][3]string) {
	var width [2]int
	for _, row := range rows {
		width[0], width[1] = max(width[0], len(row[0])), max(width[1], len(row[1]))
	}
	for _, row := range rows {
		line := fmt.Sprintf("%-*s  %-*s  %s", width[0], row[0], width[1], row[1], row[2])
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}

// typeName returns the type of the field, such as []int32 or []TopicData.
func (f *Field) typeName() string {
	name := ""
	if f.Type == StructType {
		name = f.Struct.Name
	} else {
		name = typeNames[f.Type]
	}
	if f.Array {
		name = "[]" + name
	}
	return name
}

func (f *Field) typeColumn(in *Struct) string {
	text := f.typeName()
	always := !f.Nullable.Empty() && f.Nullable == f.Versions
	if always {
		text += "?"
	}
	if f.Versions != in.Versions {
		text += " " + f.Versions.String()
	}
	if !always && !f.Nullable.Empty() {
		text += " null " + f.Nullable.String()
	}
	if f.Default != "" {
		text += " = " + f.Default
	}
	return text
}

// Marks returns the marks of the field in a fixed order.
func (f *Field) Marks() []string {
	var marks []string
	within := func(r Versions) string {
		if r == f.Versions {
			return ""
		}
		return " " + r.String()
	}
	for _, e := range f.Entities {
		mark := e.Kind + within(e.Versions)
		if e.Condition != "" {
			mark += " " + e.Condition
		}
		marks = append(marks, mark)
	}
	if f.Endpoint != NotEndpoint {
		marks = append(marks, "endpoint "+endpointNames[f.Endpoint])
	}
	marks = append(marks, f.meaningMarks()...)
	if f.MapKey {
		marks = append(marks, "key")
	}
	if f.IsTagged() {
		marks = append(marks, fmt.Sprintf("tag %d%s", f.Tag, within(f.Tagged)))
	}
	if f.Ignorable {
		marks = append(marks, "ignorable")
	}
	if f.LegacyText {
		marks = append(marks, "never compact")
	}
	if f.GoName != GoName(f.Name) {
		marks = append(marks, "go "+f.GoName)
	}
	return marks
}
