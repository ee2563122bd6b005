package main

// The generator of what fills a struct partition by partition, the counterpart of a flat
// loop: AddPartition, AddPartitionOf and BorrowRecords.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/slots"
)

// addsPartitions reports whether s has an array of topics with arrays of partitions.
func (g *writer) addsPartitions(s *slots.Struct) bool {
	l := g.loops[s]
	return l != nil && l.other == nil && len(l.path) == 2
}

// topicKey has pieces of code for the name and the id of a topic; a topic may lack one. In
// them, @ stands for the topic's struct.
type topicKey struct {
	params, args, fields, reads, differs, identical []string
	pair, fieldPair                                 [2]string // with zeros for what the topic lacks
}

func keyOf(topic *schema.Struct) topicKey {
	zeros := [2]string{"nil", "fastcodec.UUID{}"}
	k := topicKey{pair: zeros, fieldPair: zeros}
	for _, f := range topic.Fields {
		i, arg, differs, identical := 0, "topic", "string(@.%s) != string(topic)", "encode.Identical(@.%s, topic)"
		if isTopicID(f) {
			i, arg, differs, identical = 1, "id", "@.%s != id", "@.%s == id"
		} else if !isTopicName(f) {
			continue
		}
		k.params, k.args = append(k.params, arg+" "+goType(f)), append(k.args, arg)
		k.fields, k.reads = append(k.fields, "@."+f.GoName), append(k.reads, "@."+f.GoName+"()")
		k.differs = append(k.differs, fmt.Sprintf(differs, f.GoName))
		k.identical = append(k.identical, fmt.Sprintf(identical, f.GoName))
		k.pair[i], k.fieldPair[i] = arg, "@."+f.GoName
	}
	return k
}

// joinFor joins pieces of a topicKey, for the topic x.
func joinFor(x string, pieces []string, separator string) string {
	return strings.ReplaceAll(strings.Join(pieces, separator), "@", x)
}

// addPartition writes the methods that add one partition, and its topic if need be.
func (g *writer) addPartition(s *slots.Struct) {
	if !g.addsPartitions(s) {
		return
	}
	topics, partitions := g.loops[s].path[0].Schema, g.loops[s].path[1].Schema
	number := partitions.Struct.Fields[slices.IndexFunc(partitions.Struct.Fields, isPartitionNumber)]
	typ, k, root := dataName(partitions.Struct), keyOf(topics.Struct), s == g.m.Root
	doc := fmt.Sprintf("AddPartition appends a %s with Kafka's defaults, and a %s before it unless the last one is of the same topic. The result is valid until the next call.", typ, dataName(topics.Struct))
	if root {
		doc += " After Reset or BorrowTo, it reuses the memory of x."
	}
	g.comment(doc)
	g.p("func (x *%s) AddPartition(%s, partition int32) *%s {", dataName(s.Schema), strings.Join(k.params, ", "), typ)
	if root {
		// The common case makes no call, so that the arguments stay in registers.
		g.p("var t *%s\nif n := len(x.%s); n > 0 && (cap(x.mem) == 0 || x.mem[:1][0].owner == x && !x.mem[:1][0].common.Copied) {\nt = &x.%[2]s[n-1]\n}", dataName(topics.Struct), topics.GoName)
		g.p("if t == nil || !(%s) || len(t.%s) == cap(t.%[2]s) {\nt = x.lastTopic(%s)\n}", joinFor("t", k.identical, " && "), partitions.GoName, strings.Join(k.args, ", "))
		g.p(nextPartition, partitions.GoName)
		g.setDefaults("p", partitions.Struct)
	} else {
		g.lastTopic(topics, k, fmt.Sprintf("x.%s = append(t, New%s())\nnext := &x.%[1]s[len(t)]", topics.GoName, dataName(topics.Struct)))
		g.p("t.%s = append(t.%[1]s, New%s())\np := &t.%[1]s[len(t.%[1]s)-1]", partitions.GoName, typ)
	}
	g.p("p.%s = partition\nreturn p\n}\n", number.GoName)
	if root {
		g.p("func (x *%s) lastTopic(%s) *%s {", dataName(s.Schema), strings.Join(k.params, ", "), dataName(topics.Struct))
		g.p("if cap(x.mem) > 0 && x.mem[:1][0].owner != x {\nx.detach()\n}")
		g.p("if cap(x.mem) > 0 && x.mem[:1][0].common.Copied {\nx.mem[:1][0].%s = nil // the array may lie there, and is now the caller's to keep\n}", slab(partitions))
		g.lastTopic(topics, k, "next := x.addTopic()")
		g.p(growIfFull+"\nreturn t\n}\n", partitions.GoName)
		g.addPartitionOf(k)
		g.growth(topics, partitions)
	}
}

// lastTopic writes the statements that make t the last topic. If that is another one, the
// statement add appends a topic called next.
func (g *writer) lastTopic(topics *schema.Field, k topicKey, add string) {
	g.p("if t := x.%s; len(t) == 0 || %s {\n%s", topics.GoName, joinFor("t[len(t)-1]", k.differs, " || "), add)
	g.p("%s = %s\n}\nt := &x.%s[len(x.%[3]s)-1]", joinFor("next", k.fields, ", "), strings.Join(k.args, ", "), topics.GoName)
}

// Statements that lengthen the topic t by a partition p.
const (
	growIfFull    = "if len(t.%[1]s) == cap(t.%[1]s) {\nx.grow(t)\n}"
	nextPartition = "n := len(t.%[1]s)\nt.%[1]s = t.%[1]s[:n+1]\np := &t.%[1]s[n]"
)

// addPartitionOf writes the method that adds a parsed partition.
func (g *writer) addPartitionOf(k topicKey) {
	path := g.loops[g.m.Root].path
	topics, partitions := path[0].Schema, path[1].Schema
	topic := "x." + topics.GoName + "[i]"
	g.comment("AddPartitionOf appends a parsed partition to its topic, with all fields and unknown tags. If x lacks the topic, it is added in the same way. " +
		"Strings, bytes and records alias the body of v: leave it unchanged until x is written. Rename or replace topics only after the last call. The result is valid until the next call.")
	g.p("func (x *%s) AddPartitionOf(v %s) *%s {", dataName(g.m.Root.Schema), partitions.Struct.GoName, dataName(partitions.Struct))
	g.p("if cap(x.mem) == 0 || x.mem[:1][0].owner != x {\nx.detach()\nx.resetMemory()\n}")
	g.p("mem := &x.mem[:1][0]\nmem.common.Copied = false\nmem.common.Borrow(v.m.Checked())")
	g.p("i, %s := mem.topics.Last, %s", strings.Join(k.args, ", "), joinFor("v", k.reads, ", "))
	differs := joinFor(topic, k.differs, " || ")
	g.p("if i >= len(x.%s) || %s {\nif len(x.%[1]s) <= encode.FewTopics {", topics.GoName, differs)
	g.p("for i = 0; i < len(x.%s) && %s; {\ni++\n}\nmem.topics.Forget()\n} else {\nmem.topics.From(v.m.Body)", topics.GoName, operand(differs))
	g.p("i = mem.topics.Find(%s, len(x.%s), func(i int) ([]byte, fastcodec.UUID) {\nreturn %s\n})\n}", strings.Join(k.pair[:], ", "), topics.GoName, joinFor(topic, k.fieldPair[:], ", "))
	g.p("if mem.topics.Last = i; i == len(x.%s) {\nv, d := %s{m: v.m, s: v.topic}, x.addTopic()", topics.GoName, topics.Struct.GoName)
	g.copyFields(path[0].Struct, path[1])
	room := "min(v.%s().Len(), 6)" // a request is usually split, and responses are merged
	if g.m.Schema.Kind == schema.Response {
		room = "min(4*v.%s().Len(), 16)"
	}
	g.p("d.%s = encode.Take(&mem.%s, %s)[:0]", partitions.GoName, slab(partitions), fmt.Sprintf(room, partitions.GoName))
	g.p("}\n}\nt := &%s", topic)
	g.p(growIfFull+"\n"+nextPartition, partitions.GoName)
	if len(partitions.Struct.Fields) <= 2 { // a call would cost as much as the copy
		g.p("d := p")
		g.copyFields(path[1].Struct, nil)
	} else {
		g.p("v.copyTo(p, mem)")
	}
	g.p("if mem.topics.Due() {\nx.dropWaste(mem)\n}\nreturn p\n}\n")
}

// growth writes the methods that make room for topics and partitions. detach keeps a copy of
// a struct from appending to the arrays of the original, in which Reset and Grow leave capacity.
func (g *writer) growth(topics, partitions *schema.Field) {
	g.p(`func (x *%[1]s) grow(t *%[2]s) {
if cap(x.mem) == 0 || x.mem[:1][0].common.Copied {
t.%[4]s = append(t.%[4]s, %[5]s{})[:len(t.%[4]s)]
return
}
mem := &x.mem[:1][0]
if t.%[4]s = encode.Grow(&mem.%[7]s, t.%[4]s); mem.topics.Due() {
x.dropWaste(mem)
}
}

//go:noinline
func (x *%[1]s) detach() {
x.mem, x.%[3]s = nil, append(x.%[3]s[:0:0], x.%[3]s...)
for i := range x.%[3]s {
p := x.%[3]s[i].%[4]s
x.%[3]s[i].%[4]s = p[:len(p):len(p)]
}
}

//go:noinline
func (x *%[1]s) dropWaste(mem *%[8]s) {
n := 0
for i := range x.%[3]s {
n += len(x.%[3]s[i].%[4]s)
}
if mem.topics.Wasted(n) {
x.mem = nil
}
}

func (x *%[1]s) addTopic() *%[2]s {
n := len(x.%[3]s)
if cap(x.mem) > 0 {
if mem := &x.mem[:1][0]; mem.common.Copied {
mem.%[6]s = nil // the array may lie there, and is now the caller's to keep
} else if n == cap(x.%[3]s) {
x.%[3]s = encode.Grow(&mem.%[6]s, x.%[3]s)
}
}
if n == cap(x.%[3]s) {
x.%[3]s = append(x.%[3]s, %[2]s{})
}
x.%[3]s = x.%[3]s[:n+1]
t := &x.%[3]s[n]`, dataName(g.m.Root.Schema), dataName(topics.Struct), topics.GoName, partitions.GoName, dataName(partitions.Struct), slab(topics), slab(partitions), g.memoryType())
	g.setDefaults("t", topics.Struct)
	g.p("return t\n}\n")
}

// hasBatches reports whether a field can be written from several stored batches.
func (g *writer) hasBatches(f *schema.Field) bool {
	return f.Type == schema.Records && g.m.Schema.Kind == schema.Response
}

// borrowRecords writes the method BorrowRecords, if s has a field for it.
func (g *writer) borrowRecords(s *schema.Struct) {
	if i := slices.IndexFunc(s.Fields, g.hasBatches); i >= 0 {
		name := s.Fields[i].GoName
		g.comment(fmt.Sprintf("BorrowRecords makes AppendTo write the batches, one after another, as %s. Leave the slice and its batches unchanged until then. For several batches, %[1]s holds a placeholder. Assign or truncate the field to replace them; if you extend the placeholder or assign it to another partition, AppendTo fails.", name))
		g.p("func (x *%s) BorrowRecords(batches [][]byte) {\nx.%s = x.batches.Borrow(batches)\n}\n", dataName(s), name)
	}
}
