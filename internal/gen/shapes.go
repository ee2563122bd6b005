package main

// The code for the versions of a message that have another shape than the newest. Package schema has the rules.

import (
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// An era is a part of a struct's versions. The bare ones get their own parsers and writers, so that
// they cost the later ones nothing. For a struct without bare versions, each era has all versions.
type era int

const (
	allEras era = iota
	bareEra     // see schema.Struct.IsBare
	ownEra      // the later versions
)

// bareSuffix follows the struct's name in the names of its parsers for the bare era.
const bareSuffix = "Bare"

// of returns the versions of s in the era.
func (e era) of(s *slots.Struct) schema.Versions {
	versions := s.Schema.Versions
	switch first := s.Schema.BareBefore; {
	case first > 0 && e == bareEra:
		versions.Max = first - 1
	case first > 0 && e == ownEra:
		versions.Min = first
	}
	return versions
}

// during calls write, which then writes code for the versions of an era.
func (g *writer) during(e era, write func()) {
	before := g.era
	g.era = e
	write()
	g.era = before
}

// isBare reports whether the code for the bare versions of s is being written.
func (g *writer) isBare(s *slots.Struct) bool { return g.era == bareEra && s.Schema.BareBefore > 0 }

// withOldName returns f under its name at the bare versions, which the errors of Parse use.
func withOldName(f *slots.Field) *slots.Field {
	if f.Schema.OldName == "" {
		return f
	}
	renamed := *f
	renamed.Schema = new(*f.Schema)
	renamed.Schema.Name = f.Schema.OldName
	return &renamed
}

// oldArray writes the parsing of an array of the message at the versions that have something else in
// its place: one string, the fields of one element, or an array of the elements' names.
func (p *parser) oldArray(f *slots.Field, all schema.Versions, failed string) {
	name := f.Schema.Name
	if f.Struct == nil {
		p.reserveOne(name, wordsPerString, failed)
		p.f("if off = m.Span((*[2]uint32)(m.Index[base:]), off, %s, %q, -1)%s", p.kind("String", false), name, failed)
		return
	}
	parse := "parse" + f.Struct.Schema.GoName + bareSuffix + encodingName(p.flexible)
	if f.Schema.SingleBefore > 0 {
		p.reserveOne(name, f.Struct.Words, failed)
		p.f("if off = %s(m, off, count, base)%s", parse, failed)
		return
	}
	p.array(f, f.Struct.Words, p.m.MinSize(f.Struct, all.Min), false, failed)
	p.f("m.Cost += int64(count) * %s", cost(f.Struct))
	p.f("if off = %s(m, off, count, base); off < 0 {", parse)
	p.f("return m.InStrings(-1)")
	p.f("}")
}

// reserveOne writes the statements that take the index words of an array's only element.
func (p *parser) reserveOne(name string, words int, failed string) {
	p.f("count, base = 1, uint32(m.Next)")
	p.f("if m.Next+%d <= len(m.Index) {", words)
	p.f("m.Next += %d", words)
	p.f("} else if off, base = m.One(off, %d, %q, -1)%s", words, name, failed)
}

// eitherPosition writes the body of the accessor of a field that has two positions. lacked is the
// condition that the version has neither, or "".
func (g *writer) eitherPosition(s *slots.Struct, f *slots.Field, lacked string) {
	g.p("if %s {", within(g.core(s)+"Version", f.Later.Schema.Versions, g.versions(s)))
	g.load(s, f.Later)
	g.p("}")
	if lacked != "" {
		g.p("if %s {", lacked)
		g.p("return %s", g.absent(s, f))
		g.p("}")
	}
	g.load(s, f.Earlier)
}

// load writes the statements that return the value at one of a field's two positions.
func (g *writer) load(s *slots.Struct, f *slots.Field) {
	if f.Layout != slots.Fixed {
		g.p("return %s", g.result(s, f, g.words(s), f.Word))
		return
	}
	distances := steps(f.Schema.Versions.And(g.versions(s)), f.Distance)
	d := g.number("d", "uint32", g.core(s)+"Version", distances)
	g.p("return %s%s(%s)", g.core(s), loadName(f.Schema), g.at(s, f.Base, d))
}

// onlyError writes the accessor of the message's error code, if that has moved into the elements of f.
func (g *writer) onlyError(s *slots.Struct, f *slots.Field) {
	if f.Schema.SingleBefore == 0 || f.Struct == nil {
		return
	}
	for _, code := range f.Struct.Schema.Fields {
		if code.Role != schema.RoleErrorCode || code.OldName == "" {
			continue
		}
		g.comment(fmt.Sprintf("%s returns the error code in %s if that has exactly one element, and otherwise 0. With several, read each element.",
			code.GoName, f.Schema.GoName))
		g.p("func (%s) %s() fastcodec.ErrorCode {", g.receiver(s), code.GoName)
		g.p("if l := m.%s(); l.Len() == 1 {", f.Schema.GoName)
		g.p("return l.At(0).%s()", code.GoName)
		g.p("}")
		g.p("return 0")
		g.p("}\n")
	}
}

// echoAccessor writes the accessor of a name that the bare versions lack. lacked is the condition for those.
func (g *writer) echoAccessor(s *slots.Struct, f *slots.Field, lacked string) {
	g.p("func (%s) %s() (name []byte, ok bool) {", g.receiver(s), f.Schema.GoName)
	g.checkWords(s)
	g.p("if %s {", lacked)
	g.p("return v.m.Echo()")
	g.p("}")
	g.p("return %s, true", g.result(s, f, g.words(s), f.Word))
	g.p("}\n")
}

// echo returns the name that old versions of the message lack, and the array whose elements have it. Usually both are nil.
func (g *writer) echo() (name, array *schema.Field) {
	for _, array := range g.m.Root.Schema.Fields {
		if array.Struct == nil {
			continue
		}
		if i := slices.IndexFunc(array.Struct.Fields, func(f *schema.Field) bool { return f.Echo }); i >= 0 {
			return array.Struct.Fields[i], array
		}
	}
	return nil, nil
}

// nameEcho writes the response's view.Echo, and the view's method for it.
func (g *writer) nameEcho() {
	name, array := g.echo()
	if name == nil {
		return
	}
	g.p("func init() {")
	g.p("view.Echoes[fastcodec.%s] = view.Echo{", schema.GoName(g.m.Schema.API.Name))
	g.p("Before: %d,", array.SingleBefore)
	g.p("Name: func(m fastcodec.Message, names *view.Names) {")
	g.p("if m, ok := m.(interface{ nameEcho(*view.Names) }); ok {")
	g.p("m.nameEcho(names)")
	g.p("}")
	g.p("},")
	g.p("In: func(x fastcodec.Appender) []byte {")
	g.p("if x, ok := x.(interface{ echo() []byte }); ok {")
	g.p("return x.echo()")
	g.p("}")
	g.p("return nil")
	g.p("},")
	g.p("}")
	g.p("}\n")
	g.p("func (m *Response) nameEcho(names *view.Names) { m.c.SetNames(names) }\n")
	g.p("func (x *ResponseData) echo() []byte {")
	g.p("if len(x.%s) != 1 {", array.GoName)
	g.p("return nil")
	g.p("}")
	g.p("return x.%s[0].%s", array.GoName, name.GoName)
	g.p("}\n")
}

// shapeFacts returns the words for the struct tag of f that follow from its message's shapes.
func shapeFacts(f *schema.Field, all schema.Versions) []string {
	before := func(first int16) string { return schema.Versions{Min: all.Min, Max: first - 1}.String() }
	switch {
	case f.SingleBefore > 0:
		return []string{"one", before(f.SingleBefore)}
	case f.FoldedBefore > 0:
		return []string{"at-most-one", before(f.FoldedBefore)}
	case f.Echo:
		return []string{"echo"}
	}
	return nil
}

// unknownTagsTag returns the struct tag for the UnknownTags of s, or "".
func unknownTagsTag(s *slots.Struct) string {
	if s.Schema.BareBefore == 0 {
		return ""
	}
	return fmt.Sprintf(" `kafka:\"UnknownTags %v\"`", ownEra.of(s))
}

// appendBareElements writes the loop that appends the elements of f at their bare versions.
func (g *writer) appendBareElements(f *slots.Field) {
	g.p("for i := range x.%s {", f.Schema.GoName)
	g.p("x := &x.%s[i]", f.Schema.GoName)
	g.during(bareEra, func() { g.appendFields(f.Struct) })
	g.p("}")
}

// written returns the expression for the value that is written for a field of x.
func written(f *schema.Field) string {
	if f.Folds != "" {
		return "x.folded" + f.GoName + "(e.Version)"
	}
	return "x." + f.GoName
}

// foldedError writes the method that returns the value to write for an error code with the mark folds.
func (g *writer) foldedError() {
	root := g.m.Root.Schema
	for _, f := range root.Fields {
		path := root.Path(f.Folds)
		if path == nil {
			continue
		}
		array, code := path[0], path[1]
		g.p("func (x *%s) folded%s(version int16) fastcodec.ErrorCode {", dataName(root), f.GoName)
		g.p("if version < %d && x.%s == 0 && len(x.%s) > 0 {", array.FoldedBefore, f.GoName, array.GoName)
		g.p("return x.%s[0].%s", array.GoName, code.GoName)
		g.p("}")
		g.p("return x.%s", f.GoName)
		g.p("}\n")
	}
}
