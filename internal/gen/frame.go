package main

// The method AppendFrame. In general, it writes the header and calls AppendTo. But calls and checks
// would take most of the time of a small frame, which has one partition or no array. So at the
// flexible versions, such a frame has one window, which includes the header.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// The longest text and records in a small frame. Their compact lengths have one and two bytes.
const smallText, smallRecords = 126, 16382

// appendFrame writes the method AppendFrame of a request or response.
func (g *writer) appendFrame() {
	m, side := g.m.Schema, g.m.Root.Schema.GoName
	if m.Kind != schema.Request && m.Kind != schema.Response {
		return
	}
	g.comment(fmt.Sprintf("AppendFrame is like [fastcodec.Append%s] with x as the body. A local x stays on the stack, with its slice literals, and Go copies no []byte(s) in it.", side))
	g.p("func (x *%s) AppendFrame(dst []byte, h *fastcodec.%sHeaderData) ([]byte, error) {", dataName(g.m.Root.Schema), side)
	if small := g.smallFrame(); small != "" {
		g.p("%s", small)
	}
	g.p("b, err := encode.Begin%s(dst, h, fastcodec.%s)", side, schema.GoName(m.API.Name))
	g.p("if err == nil {\nb, err = x.AppendTo(b, h.Version)\n}")
	g.p("return encode.EndFrame(b, len(dst), err)\n}\n")
}

// A smallFrame is the window of a whole frame. Only records, and the empty tag sections that follow
// them, are appended after it.
type smallFrame struct {
	window
	opens   []string // the if statements that find the only elements
	records string
	tags    int // the number of sections after the records
}

// smallFrame returns the statement that writes a small frame and returns, or "" if the message has none.
func (g *writer) smallFrame() string {
	m := g.m.Schema
	f := &smallFrame{window: window{versions: g.encoding(m.Valid, true), flexible: true}}
	if _, tagged := m.UsualHeaders(); f.versions.Empty() || tagged != f.versions.Min {
		return ""
	}
	f.needs = []string{
		fmt.Sprintf("h.Key == fastcodec.%s && e.Version >= %d && e.Version <= %d", schema.GoName(m.API.Name), f.versions.Min, f.versions.Max),
		"!encode.Debug && (cap(x.mem) == 0 || !encode.Hidden(x.mem).common.Near(dst))", // else AppendTo has checks to make
	}
	f.skip(4) // for the size
	f.header(m)
	if !g.smallStruct(f, g.m.Root, "x") {
		return ""
	}
	size, end := f.index(-4), "\nreturn dst, nil"
	if f.records != "" {
		size = fmt.Sprintf("%s+len(%s)", f.index(f.tags-4), f.records)
		end = fmt.Sprintf("\ndst = append(dst, %s...)\nreturn append(dst%s), nil", f.records, strings.Repeat(", 0", f.tags))
	}
	f.p("binary.BigEndian.PutUint32(w, uint32(%s))", size)
	text := strings.Join(f.opens, "") + f.statement(end) + strings.Repeat("\n}", len(f.opens))
	return strings.ReplaceAll(text, "e.Version", "h.Version")
}

// header writes h.
func (f *smallFrame) header(m *schema.Message) {
	if m.Kind == schema.Response {
		f.needs = append(f.needs, "len(h.UnknownTags) == 0")
		f.p("binary.BigEndian.PutUint32(w[4:8], uint32(h.CorrelationID))")
		f.skip(4)
	} else {
		id := f.variable("h.ClientID")
		f.needs = append(f.needs, "encode.Untagged(h)")
		f.p("binary.BigEndian.PutUint32(w[4:8], %d<<16|uint32(e.Version))", m.API.Key)
		f.p("binary.BigEndian.PutUint32(w[8:12], uint32(h.CorrelationID))")
		f.p("binary.BigEndian.PutUint16(w[12:14], uint16(encode.Len(%s, true)))", id)
		f.skip(10)
		f.text("generated.PutClientID", id)
	}
	f.noTags()
}

// text writes the bytes of the variable x, by the function copier.
func (f *smallFrame) text(copier, x string) {
	f.needs = append(f.needs, fmt.Sprintf("len(%s) <= %d", x, smallText))
	f.p("%s(%s, %s)", copier, f.array(smallText), x)
	f.room += smallText
	f.settle(" + len(" + x + ")")
}

// noTags writes an empty tag section.
func (f *smallFrame) noTags() {
	f.when("")
	if f.records != "" {
		f.tags++
	} else {
		f.constant(0, "no tagged fields")
	}
}

var ownField = regexp.MustCompile(`\bx\.`)

// smallStruct writes the struct x. It reports false if a field doesn't suit a small frame.
func (g *writer) smallStruct(f *smallFrame, s *slots.Struct, x string) bool {
	for _, cond := range append(g.usual(s, f.versions), "len(x.UnknownTags) == 0") {
		if x != "x" && strings.Contains(cond, "func(x ") {
			return false // x means two things in there
		}
		f.needs = append(f.needs, ownField.ReplaceAllString(cond, x+"."))
	}
	for _, field := range s.Wire {
		cond := within("e.Version", field.Schema.Versions, f.versions)
		if cond == "false" || field.Schema.IsTagged() {
			continue
		}
		f.when(cond)
		if f.records != "" || !g.smallField(f, s, field, x+"."+field.Schema.GoName) {
			return false
		}
	}
	f.noTags()
	return true
}

// smallField is like smallStruct for x, a field of s.
func (g *writer) smallField(f *smallFrame, s *slots.Struct, field *slots.Field, x string) bool {
	sf, always, partitions := field.Schema, f.open == "", g.addsPartitions(g.m.Root)
	switch {
	case partitions && slices.Contains(g.loops[g.m.Root].path, field):
		element := fmt.Sprint("x", len(f.opens)+1)
		f.opens = append(f.opens, fmt.Sprintf("if len(%s) == 1 {\n%s := &%[1]s[0]\n", x, element))
		f.constant(2, "one element")
		return always && g.smallStruct(f, field.Struct, element)
	case g.isRare(s, field), isShort(field) && sf.HasNullDefault(), partitions && isStructs(field) && g.m.Schema.Kind == schema.Request:
		// These are usually empty. The last are arrays such as the forgotten topics of a Fetch request.
		f.needs = append(f.needs, fmt.Sprintf("len(%s) == 0", x))
		f.length(sf, x)
	case field.Layout == slots.Fixed:
		f.fixed(sf, x)
	case field.Layout == slots.Numbers && isShort(field):
		f.short(field, x)
	case field.Layout != slots.Span || sf.LegacyText:
		return false
	case sf.Type == schema.Records:
		f.needs, f.records = append(f.needs, fmt.Sprintf("len(%s) <= %d", x, smallRecords)), x
		f.room += 2
		f.settle(fmt.Sprintf(" + encode.PutLength(%s, %s)", f.array(2), f.lengthOf(sf, x)))
		return always
	default:
		x = f.variable(x)
		f.length(sf, x)
		f.text("encode.PutText", x)
	}
	return true
}
