package main

// The generator of what fills a whole struct again: Reset, CopyTo and BorrowTo, and the
// memory that they reuse. Package encode describes its slabs.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// memoryType returns the name of the type that holds the memory of the message's struct.
func (g *writer) memoryType() string { return "memory" + g.m.Root.Schema.GoName }

// slab returns the name of the slab of an array or a nullable struct, else "".
func slab(f *schema.Field) string {
	switch {
	case f.Struct != nil && (f.Array || !f.Nullable.Empty()):
		return "slab" + f.Struct.GoName
	case !f.Array:
		return ""
	case f.Type == schema.String:
		return "slabString"
	}
	return "slab" + loadName(f)
}

// aliasesBody reports whether an element of f has strings or bytes outside of nested arrays.
// Strings that are usually null, such as error messages, don't count.
func aliasesBody(f *schema.Field) bool {
	if f.Struct == nil {
		return f.Type.FixedSize() <= 0 && (f.Array || f.Type != schema.String || f.Default != "null")
	}
	return slices.ContainsFunc(f.Struct.Fields, func(f *schema.Field) bool { return !f.Array && aliasesBody(f) })
}

// hasRoom reports whether Reset leaves capacity in a field of the message.
func hasRoom(f *schema.Field) bool { return f.Array && f.Default != "null" }

// memory writes the type of the struct's memory, and the method that resets it.
func (g *writer) memory() {
	root, typ := g.m.Root.Schema, g.memoryType()
	g.p("type %s struct {\ncommon encode.Memory\nowner *%s // a copy of the struct gets its own memory", typ, dataName(root))
	resets := []string{"mem.common.Reset()"}
	if g.addsPartitions(g.m.Root) {
		g.p("topics encode.Topics")
		resets = append(resets, "mem.topics.Reset()")
	}
	for _, s := range g.all() {
		for _, f := range s.Schema.Fields {
			reset := fmt.Sprintf("mem.%s = mem.%[1]s[:0]", slab(f))
			if aliasesBody(f) { // old elements would keep frames alive
				reset = fmt.Sprintf("clear(mem.%s)\n%s", slab(f), reset)
			}
			if slab(f) != "" && f.Type != schema.Int32 && !slices.Contains(resets, reset) {
				g.p("%s %s", slab(f), strings.Replace(dataType(f), "*", "[]", 1))
				resets = append(resets, reset)
			}
			if s == g.m.Root && hasRoom(f) {
				g.p("spare%s %s", f.GoName, dataType(f))
			}
		}
	}
	g.p("}\n")
	g.p("//go:noinline\nfunc (x *%s) resetMemory() *%s {\nif cap(x.mem) == 0 || x.mem[:1][0].owner != x {", dataName(root), typ)
	g.p("x.mem = []%s{{owner: x}}[:0]\n}\nmem := &x.mem[:1][0]\n%s\nreturn mem\n}\n", typ, strings.Join(resets, "\n"))
}

// reset writes the method Reset of the message's struct.
func (g *writer) reset() {
	root := g.m.Root.Schema
	g.comment("Reset gives x Kafka's defaults and keeps its memory for the next message. The arrays that x made are no longer valid; slices that were assigned to it are left alone.")
	g.p("func (x *%s) Reset() {", dataName(root))
	if slices.ContainsFunc(root.Fields, hasRoom) {
		g.WriteString("mem := ")
	}
	g.p("x.resetMemory()")
	for _, f := range root.Fields {
		if hasRoom(f) {
			g.p("old%s := len(x.%[1]s)", f.GoName)
		}
	}
	g.p("kept := x.mem")
	g.setDefaults("x", root)
	g.p("x.mem = kept")
	for _, f := range root.Fields {
		if hasRoom(f) {
			g.p("if room := encode.Room(&mem.spare%s, old%[1]s); room != nil {\nx.%[1]s = room\n}", f.GoName)
		}
	}
	g.p("}\n")
}

// setDefaults writes the statements that give *x Kafka's defaults. Unlike an assignment from
// the constructor, they build no temporary struct.
func (g *writer) setDefaults(x string, s *schema.Struct) {
	g.p("*%s = %s{}", x, dataName(s))
	for _, f := range s.Fields {
		if v := initial(f); v != "" {
			g.p("%s.%s = %s", x, f.GoName, v)
		}
	}
}

// copyTo writes the methods CopyTo and BorrowTo of a view, and what they call.
func (g *writer) copyTo() {
	root := g.m.Root.Schema
	g.comment("CopyTo copies the whole message into d, with its strings and bytes. It reuses the memory that d made, so what d had before is no longer valid; slices that were assigned to d are left alone.")
	g.p("func (m *%s) CopyTo(d *%s) {\nmem := d.resetMemory()", root.GoName, dataName(root))
	g.p("mem.common.Body, mem.common.Copied = append(mem.common.Body[:0], m.Body()...), true\nv := *m\nv.c.Rebase(mem.common.Body)\nv.copyTo(d, mem)\n}\n")
	g.comment("BorrowTo is like CopyTo, but strings, bytes and records alias the body: leave it unchanged until d is written. m may parse another body before that.")
	g.p("func (m *%s) BorrowTo(d *%s) {\nmem := d.resetMemory()\nmem.common.Borrow(m.Body())\nm.copyTo(d, mem)\n}\n", root.GoName, dataName(root))
	for _, s := range g.all() {
		view := s.Schema.GoName
		if s == g.m.Root {
			view = "*" + view
		}
		g.p("func (v %s) copyTo(d *%s, mem *%s) {", view, dataName(s.Schema), g.memoryType())
		g.copyFields(s, nil)
		g.p("}\n")
	}
}

// copyFields writes the statements that set the fields of d from the view v, except one.
func (g *writer) copyFields(s *slots.Struct, except *slots.Field) {
	for _, f := range s.Fields {
		if f != except {
			g.copyField(s, f)
		}
	}
	if !g.m.Schema.Flexible.Empty() {
		g.p("d.UnknownTags = nil\nif t := v.UnknownTags(); t.Len() > 0 {\nd.UnknownTags = mem.common.Tags(t)\n}")
	}
}

func (g *writer) copyField(s *slots.Struct, f *slots.Field) {
	sf, topic := f.Schema, g.topicOf(s)
	from, to := "v."+sf.GoName+"()", "d."+sf.GoName
	switch {
	case topic != nil && isTopicName(sf) && hasField(topic.Schema, sf.GoName):
		// Inside a topic, the accessor returns the name of the topic, which
		// isn't a field of the partition.
		g.p("if %s = nil; v.topic == nil {\n%[1]s = %s\n}", to, from)
		return
	case slab(sf) == "" && sf.Struct == nil:
		g.p("%s = %s", to, from)
		return
	case slab(sf) == "":
		g.p("%s.copyTo(&%s, mem)", from, to)
		return
	case !sf.Nullable.Empty():
		g.p("%s = nil\nif v := %s; !v.IsNull() {", to, from)
	case f.Layout == slots.Numbers:
		g.p("%s = nil\nif v := %s; v.Len() > 0 {", to, from)
	default:
		g.p("%s = %s{}\nif v := %s; v.Len() > 0 {", to, dataType(sf), from)
	}
	switch {
	case sf.Type == schema.Int32: // its slab is in encode.Memory
		g.p("%s = mem.common.Int32s(v)\n}", to)
	case !sf.Array:
		g.p("%s = &encode.Take(&mem.%s, 1)[0]\nv.copyTo(%[1]s, mem)\n}", to, slab(sf))
	case sf.Struct != nil:
		g.p("all := encode.Take(&mem.%s, v.Len())\nfor i := range all {\nv.At(i).copyTo(&all[i], mem)\n}\n%s = all\n}", slab(sf), to)
	default:
		g.p("all := encode.Take(&mem.%s, v.Len())\nfor i := range all {\nall[i] = v.At(i)\n}\n%s = all\n}", slab(sf), to)
	}
}
