package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// definition is the definition of a message in one release.
type definition struct {
	release  string
	order    int    // the position of the release, the oldest first
	topic    string // the internal topic that contains the message, or ""
	key      int16  // the API key or the number of the record type, or -1
	kind     schema.Kind
	name     string
	valid    schema.Versions // None if the release has removed the message
	flexible schema.Versions
	headers  []schema.HeaderRange
	fields   []*fieldDef
	structs  map[string]*structDef

	listeners []string
	unstable  bool
}

type structDef struct {
	versions schema.Versions
	fields   []*fieldDef
}

// fieldDef is the definition of a field in one release. Its ranges are not yet limited to
// those of the enclosing struct.
type fieldDef struct {
	schema.Field
	structName string
	entity     string
	fields     []*fieldDef
}

// jarReader reads one schema. It collects all problems, instead of stopping at the first.
//
// Kafka's generator accepts more than plain JSON, and so does this reader: comments,
// numbers and booleans as strings, and a single value in place of a list.
type jarReader struct {
	file     string // the release and the name of the file
	problems []string
}

func (r *jarReader) problem(where, format string, args ...any) {
	r.problems = append(r.problems, r.file+": "+where+": "+fmt.Sprintf(format, args...))
}

// readJar reads all schemas in a jar. Its file name contains the artifact and the release.
func readJar(name string, order int) ([]*definition, error) {
	jar, err := zip.OpenReader(name)
	if err != nil {
		return nil, err
	}
	defer jar.Close()
	artifact := strings.TrimSuffix(filepath.Base(name), ".jar")
	release := artifact[strings.LastIndex(artifact, "-")+1:]
	all, err := readSchemas(&jar.Reader, release, order)
	for _, d := range all {
		d.topic = topics[strings.TrimSuffix(artifact, "-"+release)]
		if d.topic == "" && d.kind >= schema.RecordKey {
			return nil, fmt.Errorf("%s: add the topic of its records to decided.go", name)
		}
	}
	// The jar of a topic can also describe files, such as ProducerSnapshot.
	return slices.DeleteFunc(all, func(d *definition) bool { return d.topic != "" && d.kind == schema.Data }), err
}

func readSchemas(jar *zip.Reader, release string, order int) ([]*definition, error) {
	var all []*definition
	var problems []string
	for _, f := range jar.File {
		if dir, file := path.Split(f.Name); !slices.Contains(schemaFolders, dir) || path.Ext(file) != ".json" {
			continue
		}
		text, err := readFile(f)
		if err != nil {
			return nil, err
		}
		r := &jarReader{file: release + ": " + path.Base(f.Name)}
		d := r.definition(stripComments(text))
		d.release, d.order = release, order
		all = append(all, d)
		problems = append(problems, r.problems...)
	}
	if len(all) == 0 {
		problems = append(problems, release+": the jar contains no schemas")
	}
	if problems != nil {
		return nil, fmt.Errorf("%s", strings.Join(problems, "\n"))
	}
	return all, nil
}

func readFile(f *zip.File) ([]byte, error) {
	r, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// stripComments replaces comments by spaces.
func stripComments(text []byte) []byte {
	out := slices.Clone(text)
	blank := func(from, to int) int {
		for i := from; i < to; i++ {
			if out[i] != '\n' {
				out[i] = ' '
			}
		}
		return to
	}
	until := func(from int, end string) int {
		if n := bytes.Index(text[from:], []byte(end)); n >= 0 {
			return from + n
		}
		return len(text)
	}
	for i := 0; i < len(text); {
		switch {
		case text[i] == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			i++
		case bytes.HasPrefix(text[i:], []byte("//")):
			i = blank(i, until(i, "\n"))
		case bytes.HasPrefix(text[i:], []byte("/*")):
			i = blank(i, min(until(i+2, "*/")+2, len(text)))
		default:
			i++
		}
	}
	return out
}

// object is a JSON object. Its methods remove the members that they read, so that only
// unknown ones remain.
type object struct {
	*jarReader
	where   string // the position in the schema, for error messages
	members map[string]json.RawMessage
}

func (r *jarReader) object(raw []byte, where string) object {
	o := object{jarReader: r, where: where}
	if err := json.Unmarshal(raw, &o.members); err != nil {
		r.problem(where, "%v", err)
	}
	return o
}

func (o object) take(key string) json.RawMessage {
	raw := o.members[key]
	delete(o.members, key)
	return raw
}

// text reads a string, a number or a boolean as text. It returns "" if the value is null
// or missing.
func (o object) text(key string) string {
	raw := o.take(key)
	switch {
	case raw == nil || string(raw) == "null":
		return ""
	case raw[0] == '"':
		var text string
		if err := json.Unmarshal(raw, &text); err != nil {
			o.problem(o.where, "%s: %v", key, err)
		}
		return text
	case raw[0] == '{' || raw[0] == '[':
		o.problem(o.where, "%s: expected a single value", key)
		return ""
	}
	return string(raw)
}

func (o object) bool(key string) bool {
	text := o.text(key)
	if text != "" && text != "true" && text != "false" {
		o.problem(o.where, "%s: expected true or false, found %q", key, text)
	}
	return text == "true"
}

func (o object) versions(key string, missing schema.Versions) schema.Versions {
	text := strings.TrimSpace(o.text(key))
	if text == "" {
		return missing
	}
	v, err := schema.ParseVersions(text)
	if err != nil {
		o.problem(o.where, "%s: %v", key, err)
	}
	return v
}

// list reads an array. A single value counts as an array with one element.
func (o object) list(key string) []json.RawMessage {
	raw := o.take(key)
	if raw == nil || string(raw) == "null" {
		return nil
	}
	if raw[0] != '[' {
		return []json.RawMessage{raw}
	}
	var items []json.RawMessage
	if err := json.Unmarshal(raw, &items); err != nil {
		o.problem(o.where, "%s: %v", key, err)
	}
	return items
}

// done reports all members that were not read.
func (o object) done() {
	for _, key := range slices.Sorted(maps.Keys(o.members)) {
		if !slices.Contains(ignoredKeywords, key) {
			o.problem(o.where, "unknown keyword %q", key)
		}
	}
}

var messageKinds = map[string]schema.Kind{
	"request": schema.Request, "response": schema.Response, "header": schema.Header, "data": schema.Data,
	"coordinator-key": schema.RecordKey, "coordinator-value": schema.RecordValue, "metadata": schema.RecordValue,
}

func (r *jarReader) definition(text []byte) *definition {
	o := r.object(text, "message")
	d := &definition{key: -1, name: o.text("name"), structs: map[string]*structDef{}}
	kind, ok := messageKinds[o.text("type")]
	if !ok {
		o.problem(o.where, "unknown message type")
	}
	d.kind = kind
	if kind != schema.Header && kind != schema.Data {
		key, err := strconv.ParseUint(o.text("apiKey"), 10, 15)
		if err != nil {
			o.problem(o.where, "apiKey: %v", err)
		}
		d.key = int16(key)
	}
	d.valid = o.versions("validVersions", schema.None)
	d.flexible = o.versions("flexibleVersions", schema.None)
	if d.valid.Max == schema.Forever || !d.flexible.Empty() && d.flexible.Max != schema.Forever {
		o.problem(o.where, "validVersions must have a highest version, and flexibleVersions must not")
	}
	if kind == schema.Request {
		d.unstable = o.bool("latestVersionUnstable")
		for _, raw := range o.list("listeners") {
			d.listeners = append(d.listeners, strings.Trim(string(raw), `"`))
		}
		slices.Sort(d.listeners)
	}
	if raw := o.take("headerVersions"); raw != nil {
		h := r.object(raw, "headerVersions")
		for _, key := range slices.Sorted(maps.Keys(h.members)) {
			versions, err := schema.ParseVersions(strings.TrimSpace(key))
			header, err2 := strconv.ParseUint(h.text(key), 10, 15)
			if err != nil || err2 != nil {
				o.problem(h.where, "invalid entry %q", key)
			}
			d.headers = append(d.headers, schema.HeaderRange{Versions: versions, Header: int16(header)})
		}
	}
	for _, raw := range o.list("commonStructs") {
		s := r.object(raw, "commonStructs")
		name := s.text("name")
		s.where = name
		d.structs[name] = &structDef{s.versions("versions", schema.Versions{Max: schema.Forever}), r.fields(s)}
		s.done()
	}
	d.fields = r.fields(o)
	o.done()
	return d
}

func (r *jarReader) fields(parent object) []*fieldDef {
	var fields []*fieldDef
	for _, raw := range parent.list("fields") {
		fields = append(fields, r.field(raw, parent.where))
	}
	return fields
}

func (r *jarReader) field(raw json.RawMessage, in string) *fieldDef {
	o := r.object(raw, in)
	f := &fieldDef{}
	f.Name = o.text("name")
	o.where += "." + f.Name
	typeName, array := strings.CutPrefix(o.text("type"), "[]")
	f.Array = array
	if t, ok := schema.ParseType(typeName); ok {
		f.Type = t
	} else if typeName != "" && 'A' <= typeName[0] && typeName[0] <= 'Z' {
		f.Type, f.structName = schema.StructType, typeName
	} else {
		o.problem(o.where, "unknown type %q", typeName)
	}
	f.Tagged = o.versions("taggedVersions", schema.None)
	f.Versions = o.versions("versions", f.Tagged)
	if f.Versions.Empty() {
		o.problem(o.where, "missing versions")
	}
	f.Nullable = o.versions("nullableVersions", schema.None)
	f.Tag = -1
	if text := o.text("tag"); text != "" {
		tag, err := strconv.ParseUint(text, 10, 15)
		if err != nil {
			o.problem(o.where, "tag: %v", err)
		}
		f.Tag = int(tag)
	}
	if (f.Tag >= 0) == f.Tagged.Empty() {
		o.problem(o.where, "tag and taggedVersions must be set together")
	}
	f.Ignorable = o.bool("ignorable")
	f.MapKey = o.bool("mapKey")
	if text := o.text("flexibleVersions"); text == "none" && f.Type == schema.String && !f.Array {
		f.LegacyText = true
	} else if text != "" {
		o.problem(o.where, "unsupported flexibleVersions %q: only none is supported, for a string", text)
	}
	if e := o.text("entityType"); e != "" && e != "unknown" {
		if f.entity = entityKinds[e]; f.entity == "" {
			o.problem(o.where, "unknown entity type %q", e)
		}
	}
	var err error
	if f.Default, err = canonicalDefault(o.text("default"), f.Type, f.Array); err != nil {
		o.problem(o.where, "default: %v", err)
	}
	f.fields = r.fields(o)
	o.done()
	return f
}

// canonicalDefault converts a default to the form of the notation: "" for the zero value,
// and decimal numbers. Schemas also contain hexadecimal numbers.
func canonicalDefault(text string, t schema.Type, array bool) (string, error) {
	switch {
	case text == "" || text == "null":
		return text, nil
	case array || t >= schema.UUID:
		return "", fmt.Errorf("unsupported value %q: only null is supported for this type", text)
	case t == schema.Bool:
		if text != "true" && text != "false" {
			return "", fmt.Errorf("expected true or false, found %q", text)
		}
		return strings.TrimPrefix(text, "false"), nil
	case t == schema.Float64:
		n, err := strconv.ParseFloat(text, 64)
		if n == 0 {
			return "", err
		}
		return text, err
	}
	base := 10
	digits, hex := strings.CutPrefix(text, "0x")
	if hex {
		base = 16
	}
	n, err := strconv.ParseInt(digits, base, 64)
	if n == 0 {
		return "", err
	}
	return strconv.FormatInt(n, 10), err
}
