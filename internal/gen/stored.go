package main

// The generator of the packages for the records of internal topics. Their keys and values are
// messages like any other. This file adds what finds them in a record, and writes their prefixes.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// storedTopic is an internal topic that has a package.
type storedTopic struct {
	name  string
	types []int16 // the record types that the package has
	// skipsVersions says that the topic's coordinator ignores a value of an unknown version.
	// Otherwise it refuses to load the partition.
	skipsVersions bool
}

var storedTopics = []storedTopic{
	{name: "__consumer_offsets", types: []int16{0, 1, 2, 3, 4, 5, 6, 7, 8, 16}}, // no share or streams groups
	{name: "__transaction_state", types: []int16{0}, skipsVersions: true},
}

// storedPackage returns the name of the package of an internal topic.
func storedPackage(topic string) string { return strings.ReplaceAll(topic, "_", "") }

// isStored reports whether a message is the key or the value of a record.
func isStored(m *schema.Message) bool {
	return m.Kind == schema.RecordKey || m.Kind == schema.RecordValue
}

// recordPart returns "key" or "value" for a message of a record.
func recordPart(m *schema.Message) string {
	if m.Kind == schema.RecordKey {
		return "key"
	}
	return "value"
}

// recordType is a key with its value.
type recordType struct {
	name       string // such as OffsetCommit
	key, value *schema.Message
}

// storedFiles adds the generated files of the topic's package.
func storedFiles(files map[string]string, t storedTopic, about schema.Descriptions) error {
	api, err := schema.Topic(t.name)
	if err != nil {
		return err
	}
	var types []recordType
	for _, number := range t.types {
		var pair []*schema.Message
		for _, kind := range []schema.Kind{schema.RecordKey, schema.RecordValue} {
			i := slices.IndexFunc(api.Messages, func(m *schema.Message) bool { return m.Kind == kind && m.Record == number })
			if i < 0 {
				return fmt.Errorf("%s: record type %d lacks a key or a value", t.name, number)
			}
			if err := messageFiles(files, api.Messages[i], about); err != nil {
				return err
			}
			pair = append(pair, api.Messages[i])
		}
		types = append(types, recordType{strings.TrimSuffix(pair[0].Root.GoName, "Key"), pair[0], pair[1]})
	}
	g := &writer{about: about}
	g.recordTypes(types)
	g.record(t, types)
	g.prefixes(t, types)
	pkg := storedPackage(t.name)
	files["fastcodec/api/"+pkg+"/record_gen.go"] = goFile(pkg, "", g.String())
	return nil
}

// recordTypes writes the type Type and its constants.
func (g *writer) recordTypes(types []recordType) {
	g.comment("Type is the type of a record, which determines the messages in its key and its value.")
	g.p("type Type int16\n")
	g.comment("These are the types of records, with Kafka's numbers. TypeUnknown stands for every record that this package doesn't read.")
	g.p("const (\nTypeUnknown Type = -1")
	for _, r := range types {
		g.p("Type%s Type = %d", r.name, r.key.Record)
	}
	g.p(")\n")
	g.comment(fmt.Sprintf("String returns the name of the type, such as %q.", types[len(types)-1].name))
	g.p("func (t Type) String() string {\nswitch t {")
	for _, r := range types {
		g.p("case Type%s:\nreturn %[1]q", r.name)
	}
	g.p("}\nreturn \"Unknown\"\n}\n")
}

// record writes the type Record and its methods.
func (g *writer) record(t storedTopic, types []recordType) {
	g.comment(fmt.Sprintf("Record reads the key and the value of a record of %s in place. The zero value is ready to use. Keep one per goroutine and reuse it: Parse then allocates nothing.", t.name))
	g.p("type Record struct {\nnumber Type // the type plus 1, so that the zero value is TypeUnknown\ntombstone bool\n")
	for _, r := range types {
		g.p("key%s %s\nvalue%[1]s %[3]s", r.name, r.key.Root.GoName, r.value.Root.GoName)
	}
	g.p("}\n")
	g.recordParse(t, types)
	g.recordReset(types)
	g.comment("Type returns the type of the record. It is TypeUnknown after Reset, and after a Parse that failed.")
	g.p("func (r *Record) Type() Type { return r.number - 1 }\n")
	for _, r := range types {
		g.comment(fmt.Sprintf("%s returns the key and the value of a record of Type%[1]s, and nil twice for any other. The value is nil for a tombstone. Both are valid until the next Parse or Reset.", r.name))
		g.p("func (r *Record) %s() (*%s, *%s) {", r.name, r.key.Root.GoName, r.value.Root.GoName)
		g.p("if r.Type() != Type%s {\nreturn nil, nil\n}", r.name)
		g.p("if r.tombstone {\nreturn &r.key%s, nil\n}\nreturn &r.key%[1]s, &r.value%[1]s\n}\n", r.name)
	}
}

// recordParse writes the method parse of Record. Parse is in the package's record.go.
func (g *writer) recordParse(t storedTopic, types []recordType) {
	g.p("// parse is Parse without fast paths.\nfunc (r *Record) parse(key, value []byte) error {")
	g.p("r.number, r.tombstone = 0, value == nil")
	g.p("if len(key) < prefixSize {\nreturn missing(\"a record type\")\n}")
	g.p("t := Type(binary.BigEndian.Uint16(key))\nswitch t {")
	for _, r := range types {
		g.p("case Type%s:", r.name)
		g.p("if err := r.key%s.Parse(key[prefixSize:], 0); err != nil {\nreturn err\n}", r.name)
		g.p("if value == nil {\nbreak\n}")
		g.p("if len(value) < prefixSize {\nreturn missing(\"a version\")\n}")
		g.p("version := int16(binary.BigEndian.Uint16(value))")
		if t.skipsVersions {
			g.p("if %s {\nreturn nil\n}", notIn("version", r.value.Valid))
		}
		g.p("if err := r.value%s.Parse(value[prefixSize:], version); err != nil {\nreturn err\n}", r.name)
	}
	g.p("default:\nreturn nil\n}\nr.number = t + 1\nreturn nil\n}\n")
}

// recordReset writes the method Reset of Record.
func (g *writer) recordReset(types []recordType) {
	g.comment("Reset forgets all keys and values that r has parsed, so that r doesn't keep them in memory. The indexes stay for the next Parse. Call no accessor until then.")
	g.p("func (r *Record) Reset() {\nr.number, r.tombstone = 0, false")
	for _, r := range types {
		g.p("r.key%s.Reset()\nr.value%[1]s.Reset()", r.name)
	}
	g.p("}\n")
}

// prefixes writes the methods that write whole keys and values, and what they share with Parse.
func (g *writer) prefixes(t storedTopic, types []recordType) {
	for _, r := range types {
		g.comment("AppendKey appends the key of a record to dst: its type, then the body. It fails as AppendTo does.")
		g.p("func (x *%s) AppendKey(dst []byte) ([]byte, error) {", dataName(r.key.Root))
		g.p("out, err := x.AppendTo(skipPrefix(dst), 0)\nreturn setPrefix(dst, out, int16(Type%s), err)\n}\n", r.name)
		g.comment("AppendValue appends the value of a record to dst: the version, then the body. It fails as AppendTo does.")
		g.p("func (x *%s) AppendValue(dst []byte, version int16) ([]byte, error) {", dataName(r.value.Root))
		g.p("out, err := x.AppendTo(skipPrefix(dst), version)\nreturn setPrefix(dst, out, version, err)\n}\n")
	}
	g.p(`// prefixSize is the size of the type that begins a key, and of the version that begins a value.
const prefixSize = 2

// missing returns the error for a key or value that is too short for its prefix.
//
//go:noinline
func missing(prefix string) error {
return &fastcodec.Error{Message: %q, Version: fastcodec.NoVersion, Offset: -1, Err: fastcodec.ErrShort, Want: prefix}
}

// skipPrefix lengthens dst by a prefix without writing it: the struct may borrow those bytes.
func skipPrefix(dst []byte) []byte { return slices.Grow(dst, prefixSize)[:len(dst)+prefixSize] }

// setPrefix writes the prefix after AppendTo has returned out and err.
func setPrefix(dst, out []byte, prefix int16, err error) ([]byte, error) {
if err != nil {
return dst, err
}
binary.BigEndian.PutUint16(out[len(dst):], uint16(prefix))
return out, nil
}`, "record of "+t.name)
}
