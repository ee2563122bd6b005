package main

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// jar returns a jar that contains the given schemas.
func jar(t *testing.T, schemas ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for i, text := range append(schemas, "no JSON") {
		name := fmt.Sprintf("common/message/S%d.json", i)
		if i == len(schemas) {
			name = "common/message/README.md"
		}
		f, err := w.Create(name)
		if err == nil {
			_, err = f.Write([]byte(text))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// importTexts imports releases with the names 1.0, 2.0 and so on, each from its schemas. It
// returns the notation, the notes and the error.
func importTexts(t *testing.T, releases ...[]string) (notation, notes string, err error) {
	t.Helper()
	var defs []*definition
	for i, schemas := range releases {
		b := jar(t, schemas...)
		r, err := zip.NewReader(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			t.Fatal(err)
		}
		d, err := readSchemas(r, fmt.Sprintf("%d.0", i+1), i)
		if err != nil {
			return "", "", err
		}
		defs = append(defs, d...)
	}
	apis, err := importAll(defs, "", func(format string, args ...any) { notes += fmt.Sprintf(format+"\n", args...) })
	for _, a := range apis {
		notation += string(schema.Format(a))
	}
	return notation, notes, err
}

// data returns the schema of a data message D with the given versions and fields.
func data(versions, flexible, fields string) string {
	return fmt.Sprintf(`{"type": "data", "name": "D", "validVersions": %q, "flexibleVersions": %q, "fields": [%s]}`, versions, flexible, fields)
}

func TestJSONOddities(t *testing.T) {
	for name, c := range map[string]struct{ schema, want string }{
		"comments, also in strings": {`// first
{ /* one
   more "*/ "type": "data", "name": "D", // "name": "E",
  "validVersions": "0", "flexibleVersions": "none",
  "fields": [ { "name": "X", "type": "int8", "versions": "0+", "about": "see http://x/*\"//" } ] } /* last`,
			"data D 0\n  X  int8\n"},
		"scalars of any kind": {data("0", "0+", `
  {"name": "A", "type": "int8", "versions": "0+", "default": -1, "tag": "0", "taggedVersions": "0+", "ignorable": "true"},
  {"name": "B", "type": "bool", "versions": "0+", "default": true, "ignorable": "false"},
  {"name": "C", "type": "int32", "versions": "0+", "default": "0x7fffffff", "tag": 1, "taggedVersions": "0+"},
  {"name": "E", "type": "int64", "versions": 0, "default": "0xcafcacafcacafca"},
  {"name": "F", "type": "int32", "versions": "0+", "default": "010"},
  {"name": "G", "type": "bool", "versions": "0+", "default": "false"},
  {"name": "H", "type": "int16", "versions": "0+", "default": "0"},
  {"name": "I", "type": "float64", "versions": "0+", "default": "0.0"}`),
			`data D 0, flexible 0+
  A  int8 = -1                   tag 0, ignorable
  B  bool = true
  C  int32 = 2147483647          tag 1
  E  int64 = 914172222550880202
  F  int32 = 10
  G  bool
  H  int16
  I  float64
`},
		"null is no default, \"null\" is one": {data("0", "none", `
  {"name": "A", "type": "string", "versions": "0+", "nullableVersions": "0+", "default": null},
  {"name": "B", "type": "string", "versions": "0+", "nullableVersions": "0+", "default": "null"},
  {"name": "C", "type": "string", "versions": "0+", "default": ""}`),
			"data D 0\n  A  string?\n  B  string? = null\n  C  string\n"},
		"single values for lists": {`{"type": "data", "name": "D", "validVersions": "0", "flexibleVersions": "none",
  "fields": {"name": "A", "type": "[]int8", "versions": "0"}}`,
			"data D 0\n  A  []int8\n"},
		"versions from taggedVersions, spaces around": {data(" 0-1 ", "1+", `
  {"name": "A", "type": "int8", "taggedVersions": " 1+ ", "tag": 0}`),
			"data D 0-1, flexible 1+\n  A  int8 1+  tag 0\n"},
		"cluster ids and entities are marked": {data("0", "none", `
  {"name": "ClusterId", "type": "string", "versions": "0+", "zeroCopy": true},
  {"name": "Isr", "type": "[]int32", "versions": "0+", "entityType": "brokerId"}`),
			"data D 0\n  ClusterId  string   cluster\n  Isr        []int32  broker\n"},
		"ranges are cut to those around, fields without a version go": {data("2-5", "none", `
  {"name": "A", "type": "[]S", "versions": "0-4", "fields": [
    {"name": "B", "type": "int8", "versions": "3+"},
    {"name": "C", "type": "int8", "versions": "5+"},
    {"name": "E", "type": "string", "versions": "1+", "nullableVersions": "0-3"}]},
  {"name": "F", "type": "int8", "versions": "0-1"}`),
			"data D 2-5\n  A    []S 2-4\n    B  int8 3-4\n    E  string null 2-3\n"},
	} {
		got, _, err := importTexts(t, []string{c.schema})
		if err != nil || got != c.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

func TestSchemasThatFail(t *testing.T) {
	for name, c := range map[string]struct{ schema, want string }{
		"unknown keyword": {`{"type": "data", "name": "D", "validVersions": "0", "colour": 1, "taste": 2, "fields": [
  {"name": "A", "type": "int8", "versions": "0", "shape": {}}]}`,
			"1.0: S0.json: message.A: unknown keyword \"shape\"\n1.0: S0.json: message: unknown keyword \"colour\"\n" +
				"1.0: S0.json: message: unknown keyword \"taste\""},
		"trailing tokens":  {data("0", "none", "") + " {}", json.Unmarshal([]byte("{} {}"), new(struct{})).Error()},
		"no JSON":          {"{", json.Unmarshal([]byte("{"), new(struct{})).Error()},
		"unknown type":     {strings.Replace(data("0", "none", ""), `"data"`, `"rumour"`, 1), "unknown message type"},
		"unknown field":    {data("0", "none", `{"name": "A", "type": "int7", "versions": "0"}`), `message.A: unknown type "int7"`},
		"unknown entity":   {data("0", "none", `{"name": "A", "type": "int8", "versions": "0", "entityType": "hat"}`), `unknown entity type "hat"`},
		"open versions":    {data("0+", "none", ""), "validVersions must have a highest version"},
		"closed flexible":  {data("0-2", "0-1", ""), "and flexibleVersions must not"},
		"bad versions":     {data("0", "none", `{"name": "A", "type": "int8", "versions": "3-1"}`), `invalid versions "3-1"`},
		"no versions":      {data("0", "none", `{"name": "A", "type": "int8"}`), "message.A: missing versions"},
		"flexible field":   {data("0", "0+", `{"name": "A", "type": "string", "versions": "0", "flexibleVersions": "1+"}`), "only none is supported"},
		"bad bool":         {data("0", "none", `{"name": "A", "type": "int8", "versions": "0", "mapKey": "yes"}`), "expected true or false"},
		"bad default":      {data("0", "none", `{"name": "A", "type": "int8", "versions": "0", "default": "x"}`), "default: "},
		"text default":     {data("0", "none", `{"name": "A", "type": "string", "versions": "0", "default": "x"}`), "only null is supported"},
		"default too big":  {data("0", "none", `{"name": "A", "type": "int8", "versions": "0", "default": "200"}`), `invalid default "200"`},
		"tag alone":        {data("0", "0+", `{"name": "A", "type": "int8", "versions": "0", "tag": 0}`), "must be set together"},
		"list for scalar":  {data("0", "none", `{"name": ["A"], "type": "int8", "versions": "0"}`), "name: expected a single value"},
		"struct undefined": {data("0", "none", `{"name": "A", "type": "S", "versions": "0"}`), "struct S has no fields"},
		"no key":           {`{"type": "request", "name": "DRequest", "validVersions": "0", "fields": []}`, "apiKey: "},
	} {
		_, _, err := importTexts(t, []string{c.schema})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
	if _, _, err := importTexts(t, []string{}); err == nil {
		t.Error("a jar without schemas was accepted")
	}
}

func TestNewestReleaseDefines(t *testing.T) {
	older := data("0-3", "2+", `
  {"name": "Old", "type": "int8", "versions": "0-1"},
  {"name": "A", "type": "string", "versions": "0+", "nullableVersions": "0+", "ignorable": true, "default": "null"},
  {"name": "Middle", "type": "int8", "versions": "1", "default": "7"},
  {"name": "S", "type": "[]S", "versions": "0+", "fields": [
    {"name": "X", "type": "int8", "versions": "0-2"},
    {"name": "Y", "type": "int8", "versions": "0+"}]}`)
	newer := data("2-4", "2+", `
  {"name": "A", "type": "string", "versions": "2+", "nullableVersions": "2-3", "entityType": "topicName"},
  {"name": "S", "type": "[]Renamed", "versions": "2+", "fields": [
    {"name": "X", "type": "int8", "versions": "2", "default": "1"},
    {"name": "Y", "type": "int8", "versions": "2+"},
    {"name": "Z", "type": "int8", "versions": "4+"}]}`)
	want := `data D 0-4, flexible 2+
  Old     int8 0-1
  A       string null 0-3  topic
  Middle  int8 1 = 7
  S       []Renamed
    X     int8 0-2 = 1
    Y     int8
    Z     int8 4+
`
	got, notes, err := importTexts(t, []string{older}, []string{newer})
	if err != nil || got != want || notes != "" {
		t.Errorf("%v\n%s%s", err, got, notes)
	}
	// A removed message stays as the last release had it.
	got, _, err = importTexts(t, []string{older}, []string{newer}, []string{`{"type": "data", "name": "D", "validVersions": "none"}`})
	if err != nil || got != want {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestAPIFromTheNewestReleaseThatServesIt(t *testing.T) {
	api := func(valid, listeners, more string) []string {
		return []string{
			fmt.Sprintf(`{"type": "request", "apiKey": 900, "name": "TRequest", "validVersions": %q, "flexibleVersions": "1+",
  "listeners": %s, %s "fields": []}`, valid, listeners, more),
			fmt.Sprintf(`{"type": "response", "apiKey": 900, "name": "TResponse", "validVersions": %q, "flexibleVersions": "1+", "fields": []}`, valid),
		}
	}
	gone := []string{
		`{"type": "request", "apiKey": 900, "name": "TRequest", "validVersions": "none"}`,
		`{"type": "response", "apiKey": 900, "name": "TResponse", "validVersions": "none"}`,
	}
	got, _, err := importTexts(t, api("0-1", `["broker"]`, ""),
		api("1-2", `["zkBroker", "controller"]`, `"latestVersionUnstable": true, "headerVersions": {"0": 1, "1": 2, "2+": "3"},`), gone)
	want := "api 900 T  controller, zkBroker, unstable\n\nrequest 0-2, flexible 1+, header 3 for 2+\n\nresponse 0-2, flexible 1+\n"
	if err != nil || got != want {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestReleasesThatDisagree(t *testing.T) {
	field := func(name, typ, versions, more string) string {
		return fmt.Sprintf(`{"name": %q, "type": %q, "versions": %q%s}`, name, typ, versions, more)
	}
	base := field("A", "int8", "0+", "") + "," + field("B", "string", "0+", "")
	for name, c := range map[string]struct{ older, newer, want string }{
		"another type": {data("0", "none", field("A", "int16", "0+", "")), data("0", "none", field("A", "int8", "0+", "")),
			"D: v0: conflict: {int16} in 1.0, {int8} in a later release"},
		"another order": {data("0", "none", field("B", "string", "0+", "")+","+field("A", "int8", "0+", "")), data("0", "none", base),
			"D: v0: conflict"},
		"another null": {data("0", "none", base), data("0", "none", field("A", "int8", "0+", "")+","+field("B", "string", "0+", `, "nullableVersions": "0+"`)),
			"D: v0: conflict: {int8 str} in 1.0, {int8 str?} in a later release"},
		"flexible since": {data("0", "none", base), data("0", "0+", base), "D: v0: conflict"},
		"a field less":   {data("0", "none", base), data("0", "none", field("A", "int8", "0+", "")), "D: v0: conflict"},
		"renamed": {data("0", "none", base), data("0", "none", field("A", "int8", "0+", "")+","+field("C", "string", "0+", "")),
			`D: "C" is B in 1.0: add the rename to decided.go`},
		"type of a lost version": {data("0", "none", field("A", "int16", "0+", "")), data("1", "none", field("A", "int8", "0+", "")),
			"D: A has a different type or tag in 1.0"},
		"order of a lost version": {data("0", "none", field("B", "string", "0+", "")+","+field("A", "int8", "0+", "")), data("1", "none", base),
			"D: v0: merged to"},
		"gap in the versions": {data("0", "none", base), data("2", "none", base), "D: validVersions: versions 0-2 have a gap"},
		"gap in a field": {data("0", "none", base), data("1-2", "none", field("A", "int8", "2+", "")+","+field("B", "string", "0+", "")),
			"D: A: versions 0-2 have a gap"},
	} {
		_, _, err := importTexts(t, []string{c.older}, []string{c.newer})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func TestDecidedRenameKeepsTheGoName(t *testing.T) {
	defer func(was []rename, conflicts []conflict) { decidedRenames, decidedConflicts = was, conflicts }(decidedRenames, decidedConflicts)
	decidedRenames = []rename{{"D", "S[].C", "AId", true}, {"D", "S[].C", "B", true}, {"D", "X", "Y", false}}
	decidedConflicts = []conflict{{"D", 1}}
	s := func(name, top, at1 string) []string {
		return []string{data("0-1", "none", fmt.Sprintf(`{"name": "S", "type": "[]S", "versions": "0+", "fields": [
  {"name": %q, "type": "int8", "versions": "0+"}]}, {"name": %q, "type": "int8", "versions": "0"}%s`, name, top, at1))}
	}
	got, notes, err := importTexts(t, s("AId", "Y", `, {"name": "Z", "type": "int8", "versions": "1"}`), s("B", "X", ""), s("C", "X", ""))
	want := "data D 0-1\n  S    []S\n    C  int8    go AID\n  X    int8 0\n"
	wantNotes := `decided rename: D S[].C was AId in 1.0
decided rename: D X was Y in 1.0
decided conflict: D v1 differs in 1.0
decided rename: D S[].C was B in 2.0
`
	if err != nil || got != want || notes != wantNotes {
		t.Errorf("%v\n%s%s", err, got, notes)
	}
}

// described returns the content of all files that the importer has written.
func described(t *testing.T) []*schema.API {
	t.Helper()
	apis, err := schema.Load()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range schema.Topics() {
		a, err := schema.Topic(name)
		if err != nil {
			t.Fatal(err)
		}
		apis = append(apis, a)
	}
	return apis
}

// TestMarksAreInTheNotation compares marks.tsv with the files in internal/schema/apis.
func TestMarksAreInTheNotation(t *testing.T) {
	apis := described(t)
	rows := readMarks(marksTable)
	if len(rows) < 100 {
		t.Errorf("%d rows", len(rows))
	}
	for _, row := range rows {
		used := false
		for _, a := range apis {
			for _, m := range a.Messages {
				used = used || row.message == m.Name && row.path == wholeMessage && strings.Contains(string(schema.Format(a)), strings.Join(row.marks, ", "))
				for _, f := range row.fields(m) {
					used = true
					for _, text := range row.marks {
						if text != noMark && !slices.Contains(f.Marks(), text) {
							t.Errorf("%s %s isn't marked %s", m.Name, row.path, text)
						}
					}
				}
			}
		}
		if !used {
			t.Errorf("%s has no field %s", row.message, row.path)
		}
	}
	if err := askForMarks(apis); err != nil {
		t.Error(err)
	}
}

// The next import would delete a mark that comes neither from Kafka's schema nor from marks.tsv.
func TestEveryMarkHasASource(t *testing.T) {
	rows, added := readMarks(marksTable), addedEntities(t)
	for _, a := range described(t) {
		for _, m := range a.Messages {
			whole, listed := 0, map[*schema.Field][]string{}
			for _, row := range rows {
				if row.message == m.Name && row.path == wholeMessage {
					whole += len(row.marks)
				}
				for _, f := range row.fields(m) {
					listed[f] = append(listed[f], row.marks...)
				}
			}
			if n := len(m.Lists) + len(m.Needs); n != whole {
				t.Errorf("%s has %d marks, but marks.tsv has %d for it", m.Name, n, whole)
			}
			eachField(m.Root, "", func(f *schema.Field, path string) {
				sourced := slices.Concat(listed[f], kafkasMarks(f, !added[m.Name+" "+path]))
				for _, text := range f.Marks() {
					if !slices.Contains(sourced, text) {
						t.Errorf("marks.tsv lacks the row: %s\t%s\t%s", m.Name, path, text)
					}
				}
			})
		}
	}
}

// kafkasMarks returns the marks of f that the importer can have from Kafka's schema and decided.go.
// Only the jars can confirm them.
func kafkasMarks(f *schema.Field, mayHaveEntityType bool) []string {
	bare := *f
	bare.Entities, bare.Endpoint, bare.Meaning = nil, schema.NotEndpoint, schema.Meaning{}
	marks := bare.Marks()
	if f.Name == "ClusterId" {
		marks = append(marks, "cluster")
	}
	if mayHaveEntityType {
		marks = slices.AppendSeq(marks, maps.Values(entityKinds))
	}
	return marks
}

// addedEntities returns the fields that the reference data lists as names or ids, although they have
// no entityType in Kafka's schema. A key is the message and the path.
func addedEntities(t *testing.T) map[string]bool {
	t.Helper()
	file, err := os.Open("../../../testdata/entities.tsv.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	table, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	const message, path, mark = 1, 3, 11 // columns
	added := map[string]bool{}
	for line := range strings.Lines(string(table)) {
		if cells := strings.Split(line, "\t"); cells[mark] == "unmarked" {
			added[cells[message]+" "+cells[path]] = true
		}
	}
	if len(added) == 0 {
		t.Fatal("entities.tsv.gz has no unmarked fields")
	}
	return added
}

func TestNewFieldsThatMayNeedAMarkAreAskedFor(t *testing.T) {
	a, err := schema.ParseAPI("new", []byte(`api 999 New
request 0
  SourceId  uuid
  TopicId   uuid       topic-id
  Groups    []string?  group
  Proof     bytes
  Count     int32
  Filter    string?
response 0
  ThrottleMs   int32
  MirrorError  int16
  Results      []Result
    ErrorCode  int16  error-code
`))
	if err != nil {
		t.Fatal(err)
	}
	const want = `for:
NewRequest	.	needs cluster CLUSTER_ACTION?
NewRequest	SourceId	topic-id?
NewRequest	Groups[]	all-if-null?
NewRequest	Proof	secret?
NewRequest	Filter	usual?
NewResponse	ThrottleMs	throttle-time?
NewResponse	MirrorError	error-code?
NewResponse	Results[]	answers?`
	if err := askForMarks([]*schema.API{a}); err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

// TestTopicFromItsJars: the name of a jar determines the topic, and keys and values come in
// the order of their record types.
func TestTopicFromItsJars(t *testing.T) {
	message := func(kind, name string, record int) string {
		return fmt.Sprintf(`{"type": %q, "apiKey": %d, "name": %q, "validVersions": "0", "flexibleVersions": "none",
  "fields": [{"name": "A", "type": "int8", "versions": "0"}]}`, kind, record, name)
	}
	defer func(was schema.Descriptions) { glossary = was }(glossary)
	glossary = schema.Descriptions{"A": "the number"}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "topics"), 0o755); err != nil {
		t.Fatal(err)
	}
	var jars []string
	for name, schemas := range map[string][]string{
		"kafka-share-coordinator": {message("coordinator-value", "BValue", 1), message("coordinator-key", "BKey", 1),
			message("coordinator-value", "AValue", 0), message("coordinator-key", "AKey", 0)},
		"kafka-metadata": {message("metadata", "CRecord", 0)},
	} {
		path := filepath.Join(dir, name+"-1.0.jar")
		jars = append(jars, path)
		if err := os.WriteFile(path, jar(t, schemas...), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, topic := range []string{topics[name], "AKey", "AValue", "BKey", "BValue", "CRecord"} {
			glossary[topic] = "is described"
		}
	}
	if err := run(&strings.Builder{}, "", false, dir, jars); err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]string{
		"__share_group_state": "topic __share_group_state\n\nkey 0 AKey 0\n  A  int8\n\nvalue 0 AValue 0\n  A  int8\n\n" +
			"key 1 BKey 0\n  A  int8\n\nvalue 1 BValue 0\n  A  int8\n",
		"__cluster_metadata": "topic __cluster_metadata\n\nvalue 0 CRecord 0\n  A  int8\n",
	} {
		if got, err := os.ReadFile(filepath.Join(dir, "topics", topic+".txt")); err != nil || string(got) != want {
			t.Errorf("%s: %v\n%s", topic, err, got)
		}
	}
}

func TestWriteAndCheck(t *testing.T) {
	defer func(was schema.Descriptions) { glossary = was }(glossary)
	glossary = schema.Descriptions{"D": "is a message", "E": "is a message", "E.A": "the number"}
	dir := t.TempDir()
	apis := filepath.Join(dir, "apis")
	if err := os.Mkdir(apis, 0o755); err != nil {
		t.Fatal(err)
	}
	other := strings.Replace(data("0", "none", `{"name": "A", "type": "int8", "versions": "0"}`), `"D"`, `"E"`, 1)
	path := filepath.Join(dir, "kafka-clients-1.0.jar")
	if err := os.WriteFile(path, jar(t, data("0", "none", ""), other), 0o644); err != nil {
		t.Fatal(err)
	}
	try := func(only string, check bool, want string, fails bool) {
		t.Helper()
		var out strings.Builder
		err := run(&out, only, check, dir, []string{path})
		if (err != nil) != fails || !strings.Contains(out.String(), want) {
			t.Errorf("got %v\n%s\nwant %s", err, out.String(), want)
		}
	}
	stale := filepath.Join(apis, "data-Stale.txt")
	if err := os.WriteFile(stale, []byte("data Stale 0\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	try("D", false, "1 files, 1 differ", false)
	try("", true, "apis/data-E.txt, from line 1:\n+ data E 0\n+   A  int8\n", true)
	try("", false, "removed "+stale, false)
	try("", true, "1.0: 2 schemas\n2 files, 0 differ", false)
	if err := os.WriteFile(filepath.Join(apis, "data-E.txt"), []byte("data E 0\n  A  int16\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	try("", true, "data-E.txt, from line 2:\n-   A  int16\n+   A  int8\n2 files, 1 differ", true)
	try("D", true, "1 files, 0 differ", false)
	try("D,F", true, "", true)
	delete(glossary, "E.A")
	err := run(&strings.Builder{}, "", false, dir, []string{path})
	if err == nil || !strings.HasSuffix(err.Error(), "glossary.txt, which explains their form, for:\n\tE.A") {
		t.Errorf("E.A has no description: got %v", err)
	}
	if err := run(&strings.Builder{}, "", false, dir, nil); err == nil {
		t.Error("no jars, no error")
	}
}
