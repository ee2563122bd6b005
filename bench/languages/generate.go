package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	_ "github.com/segmentio/kafka-go" // registers its messages
	"github.com/segmentio/kafka-go/protocol"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// A message is a message at a version, as in the frames. The workers get a function for each
// that reads all of its fields, and only those: what codecs say about fields that the
// version lacks differs.
type message struct {
	*schema.Message
	version  int16
	key      fastcodec.APIKey
	response bool
}

// name names the message in the workers: "MetadataResponse 12".
func (m message) name() string { return fmt.Sprint(m.Name, " ", m.version) }

// function returns the name of the function that reads the message.
func (m message) function() string { return fmt.Sprint("read", m.Name, m.version) }

// dialect is the syntax of a codec's language, or of its types. The formats get the name of a
// new variable and what it stands for, and begin a block.
type dialect struct {
	structs  string // for each struct of an array
	values   string // for each value of an array
	nullable string // for a struct, unless it is null
	inner    string // for another struct
	uuid     string // the function for a UUID
	// field returns the format of a field: it gets the name of its struct.
	field func(*schema.Field) string
}

var (
	// Long functions don't inline the method All in nested loops, which then allocates.
	viewDialect = dialect{
		structs:  "for l%[1]s, i%[1]s := %[2]s, 0; i%[1]s < l%[1]s.Len(); i%[1]s++ { %[1]s := l%[1]s.At(i%[1]s)",
		values:   "for l%[1]s, i%[1]s := %[2]s, 0; i%[1]s < l%[1]s.Len(); i%[1]s++ { %[1]s := l%[1]s.At(i%[1]s)",
		nullable: "if %[1]s := %[2]s; !%[1]s.IsNull() {",
		inner:    "{ %s := %s",
		uuid:     "uuid",
	}
	structDialect = dialect{
		structs:  "for i%[1]s := range %[2]s { %[1]s := &%[2]s[i%[1]s]",
		values:   "for _, %s := range %s {",
		nullable: "if %[1]s := %[2]s; %[1]s != nil {",
		inner:    "{ %s := &%s",
		uuid:     "uuidBytes",
	}
	javaDialect = dialect{
		structs:  "for (var %s : all(%s)) {",
		values:   "for (var %s : all(%s)) {",
		nullable: "for (var %[1]s = %[2]s; %[1]s != null; %[1]s = null) {",
		inner:    "{ var %s = %s;",
		uuid:     "uuid",
		field:    func(f *schema.Field) string { return "%s." + schema.JSONName(f.Name) + "()" },
	}
	rustDialect = dialect{
		structs:  "for %s in all(%s) {",
		values:   "for %s in all(%s) {",
		nullable: "if let Some(%s) = %s {",
		inner:    "{ let %s = %s;",
		uuid:     "uuid",
	}
)

// read returns statements that add all fields of x, which is an s at version v, to a sum.
func (d dialect) read(s *schema.Struct, v int16, x string) string {
	var w strings.Builder
	for _, f := range schema.FieldsAt(s, v) {
		value, begin := fmt.Sprintf(d.field(f), x), ""
		switch {
		case f.Array && f.Struct != nil:
			begin = d.structs
		case f.Array:
			begin = d.values
		case f.Struct != nil && f.Nullable.Has(v):
			begin = d.nullable
		case f.Struct != nil:
			begin = d.inner
		}
		if begin != "" {
			fmt.Fprintf(&w, begin+"\n", x+"e", value)
			value = x + "e"
		}
		if f.Struct != nil {
			w.WriteString(d.read(f.Struct, v, value))
		} else {
			fmt.Fprintf(&w, "s += %s(%s);\n", d.function(f.Type), value)
		}
		if begin != "" {
			w.WriteString("}\n")
		}
	}
	return w.String()
}

// function returns the name of the function that turns a value into a number.
func (d dialect) function(t schema.Type) string {
	switch t {
	case schema.Bool:
		return "flag"
	case schema.String:
		return "text"
	case schema.Bytes, schema.Records:
		return "size"
	case schema.UUID:
		return d.uuid
	}
	return "number"
}

// snake returns a name in the form of Rust's fields.
func snake(name string) string {
	return strings.ToLower(regexp.MustCompile(`([a-z0-9])([A-Z])`).ReplaceAllString(name, "${1}_$2"))
}

// generateGo writes a file per codec for the worker in Go, and returns their paths.
func generateGo(dir string, messages []message) (files []string, err error) {
	for codec, generate := range map[string]func(message) (code string, imports []reflect.Type){
		"kafkawire": generateView, "kmsg": generateKmsg, "kafka-go": generateSegmentio,
	} {
		var body strings.Builder
		imports := []string{`"bytes"`, `"github.com/segmentio/kafka-go/protocol"`, `"github.com/twmb/franz-go/pkg/kmsg"`}
		for _, m := range messages {
			code, types := generate(m)
			body.WriteString(code)
			for _, t := range types {
				imports = append(imports, strconv.Quote(t.PkgPath()))
			}
		}
		slices.Sort(imports)
		text := fmt.Sprintf("package main\n\nimport (\n%s\n)\n\nvar _ bytes.Buffer\nvar _ protocol.Message\nvar _ kmsg.Request\n%s",
			strings.Join(slices.Compact(imports), "\n"), &body)
		file := filepath.Join(dir, codec+"_gen.go")
		if err := replace(file, text); err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// goReader returns a function that reads a message into a type of a codec in Go.
func goReader(codec string, m message, t reflect.Type, d dialect) string {
	return fmt.Sprintf("func %s_%s(m *%s) (s uint64) {\n%sreturn s\n}\n", codec, m.function(), t, d.read(m.Root, m.version, "m"))
}

func generateView(m message) (string, []reflect.Type) {
	c := all.Request(m.key)
	if m.response {
		c = all.Response(m.key)
	}
	view, data := reflect.TypeOf(c.View).Elem(), reflect.TypeOf(c.Data).Elem()
	newest, err := schema.ByName(m.Name) // a copy, since the other codecs have the shapes of the wire
	if err == nil {
		err = newest.Reshape()
	}
	if err != nil {
		panic(err)
	}
	m.Message = newest
	fields := goFields{}
	if !fields.match(m.Root, data, m.version) {
		panic(fmt.Sprintf("%s lacks fields of %s", data, m.name()))
	}
	d := viewDialect
	d.field = func(f *schema.Field) string {
		if f.Echo {
			return "echo(%s." + fields[f].Name + "())"
		}
		return "%s." + fields[f].Name + "()"
	}
	return goReader("view", m, view, d) + fmt.Sprintf(`
func init() {
	add("kafkawire", %q, func(b []byte) job {
		m, d := view[%s](), new(%s)
		must(m.Parse(b, %[4]d))
		m.BorrowTo(d)
		return job{func() uint64 { must(m.Parse(b, %[4]d)); return view_%[5]s(m) },
			func(to []byte) []byte { to, err := d.AppendTo(to, %[4]d); must(err); return to }, b}
	})
}
`, m.name(), view, data, m.version, m.function()), []reflect.Type{view}
}

func generateKmsg(m message) (string, []reflect.Type) {
	var x interface{ MaxVersion() int16 } = kmsg.RequestForKey(int16(m.key))
	if m.response {
		x = kmsg.ResponseForKey(int16(m.key))
	}
	if reflect.ValueOf(x).Kind() != reflect.Pointer || x.MaxVersion() < m.version {
		return "", nil
	}
	t := reflect.TypeOf(x).Elem()
	d, ok := structFields(m, t)
	if !ok {
		return "", nil
	}
	return goReader("kmsg", m, t, d) + fmt.Sprintf(`
func init() {
	add("kmsg", %q, func(b []byte) job {
		fresh := func() *%s { m := kmsg.NewPtr%s(); m.Version = %d; return m }
		m := fresh()
		must(m.ReadFrom(b))
		return job{func() uint64 { m := fresh(); must(m.UnsafeReadFrom(b)); return kmsg_%s(m) },
			m.AppendTo, b}
	})
}
`, m.name(), t, t.Name(), m.version, m.function()), nil
}

func generateSegmentio(m message) (string, []reflect.Type) {
	t := segmentioType(m)
	if t == nil {
		return "", nil
	}
	d, ok := structFields(m, t)
	if !ok {
		return "", nil
	}
	return goReader("segmentio", m, t, d) + fmt.Sprintf(`
func init() {
	add("kafka-go", %q, func(b []byte) job {
		return segmentio(%d, %v, %d, b, func(m protocol.Message) uint64 { return segmentio_%s(m.(*%s)) })
	})
}
`, m.name(), m.key, m.response, m.version, m.function(), t), []reflect.Type{t}
}

// segmentioType returns kafka-go's type for a message, or nil. It is exported nowhere, but comes
// with the error for a frame that ends after its header.
func segmentioType(m message) reflect.Type {
	defer func() { recover() }() // what kafka-go does for version 0 of an API that it lacks
	frame := binary.BigEndian.AppendUint32(nil, 4)
	read := func(r io.Reader) (any, error) {
		_, x, err := protocol.ReadResponse(r, protocol.ApiKey(m.key), m.version)
		return x, err
	}
	if !m.response {
		frame[3] = 10
		frame = binary.BigEndian.AppendUint16(frame, uint16(m.key))
		frame = binary.BigEndian.AppendUint16(frame, uint16(m.version))
		read = func(r io.Reader) (any, error) {
			_, _, _, x, err := protocol.ReadRequest(r)
			return x, err
		}
	}
	if x, _ := read(bytes.NewReader(append(frame, make([]byte, 6)...))); x != nil {
		return reflect.TypeOf(x).Elem()
	}
	return nil
}

// structFields returns a dialect for a type whose fields have names of their own.
func structFields(m message, t reflect.Type) (dialect, bool) {
	fields := goFields{}
	d := structDialect
	d.field = func(f *schema.Field) string {
		if t := fields[f].Type; t.Kind() == reflect.Pointer && f.Struct == nil {
			return "deref(%s." + fields[f].Name + ")"
		}
		return "%s." + fields[f].Name
	}
	return d, fields.match(m.Root, t, m.version)
}

// goFields has the fields of structs in Go by the schema's fields.
type goFields map[*schema.Field]reflect.StructField

// match finds the fields of t, which stands for s. Their order is that of the schema with few
// exceptions, so the first one with a fitting type is taken. It reports whether t has all
// fields of version v.
func (g goFields) match(s *schema.Struct, t reflect.Type, v int16) bool {
	left := slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return !f.IsExported() || f.Name == "UnknownTags" || f.Name == "Version" && f.Index[0] == 0
	})
	for _, f := range s.Fields {
		i := slices.IndexFunc(left, func(of reflect.StructField) bool { return g.fits(f, of, v) })
		if i >= 0 {
			g[f] = left[i]
			left = slices.Delete(left, i, i+1)
		} else if f.Versions.Has(v) {
			return false
		}
	}
	return true
}

// fits reports whether a field in Go can hold a field of the schema at version v.
func (g goFields) fits(f *schema.Field, of reflect.StructField, v int16) bool {
	if tag := of.Tag.Get("kafka"); strings.Contains(tag, "min=") && !(f.Versions.Has(v) && hasVersion(tag, v)) {
		return false
	}
	t := of.Type
	if f.Array {
		if t.Kind() != reflect.Slice {
			return false
		}
		t = t.Elem()
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	text := t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
	switch f.Type {
	case schema.StructType:
		return t.Kind() == reflect.Struct && g.match(f.Struct, t, max(v, f.Versions.Min))
	case schema.String:
		return t.Kind() == reflect.String || text
	case schema.Bytes, schema.Records:
		return text
	case schema.UUID:
		return t.Kind() == reflect.Array || t == reflect.TypeFor[fastcodec.UUID]()
	case schema.Bool:
		return t.Kind() == reflect.Bool
	}
	return t.Kind() != reflect.Bool && int(t.Size()) == f.Type.FixedSize()
}

// hasVersion reports whether a tag of kafka-go includes a version: "min=v0,max=v5|min=v6,max=v7,compact".
func hasVersion(tag string, v int16) bool {
	for part := range strings.SplitSeq(tag, "|") {
		var lowest, highest int16
		if n, _ := fmt.Sscanf(part, "min=v%d,max=v%d", &lowest, &highest); n == 2 && lowest <= v && v <= highest {
			return true
		}
	}
	return false
}

// generateJava writes the class Reads.
func generateJava(file string, messages []message) error {
	var cases, readers strings.Builder
	for _, m := range messages {
		fmt.Fprintf(&cases, "case %q: return new Job(() -> %s(new %sData(in(b), (short) %d)), new %[3]sData(in(b), (short) %[4]d), (short) %[4]d, b);\n", m.name(), m.function(), m.Name, m.version)
		fmt.Fprintf(&readers, "static long %s(%sData m) {\nlong s = 0;\n%sreturn s;\n}\n", m.function(), m.Name, javaDialect.read(m.Root, m.version, "m"))
	}
	return replace(file, fmt.Sprintf(`import org.apache.kafka.common.message.*;

class Reads extends Values {
static Job job(String message, byte[] b) {
switch (message) {
%s}
throw new IllegalArgumentException("unknown");
}
%s}
`, &cases, &readers))
}

// replace writes a file unless it has that text already: a build may take minutes.
func replace(file, text string) error {
	if old, err := os.ReadFile(file); err == nil && string(old) == text {
		return nil
	}
	return os.WriteFile(file, []byte(text), 0o644)
}
