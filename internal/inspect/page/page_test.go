package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

var newPages = sync.OnceValues(New)

func pages(t *testing.T) *Pages {
	t.Helper()
	p, err := newPages()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var (
	links = regexp.MustCompile(`(?:href|src)="?([^" >]*)`)
	ids   = regexp.MustCompile(`id="([^"]*)"`)
)

// TestAtlasIsSmallAndWhole: the pages have the promised sizes, need no network, and all their
// links lead to a page of the atlas, and to a version that it has.
func TestAtlasIsSmallAndWhole(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, codecFile), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := pages(t).WriteAtlas(dir); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.html"))
	if err != nil || len(files) != len(slices.Collect(fastcodec.APIKeys()))+4 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	texts := map[string]string{}
	total := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name := filepath.Base(file)
		texts[name] = string(text)
		total += len(text)
		if len(text) >= 150_000 {
			t.Errorf("%s has %d bytes", name, len(text))
		}
		if !strings.Contains(string(text), `<dialog id="pasted">`) {
			t.Errorf("%s doesn't take pasted bytes", name)
		}
		// The command's standard output would escape other characters.
		if i := strings.IndexFunc(string(text), func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }); i >= 0 {
			t.Errorf("%s has %q", name, text[i:i+10])
		}
	}
	if total >= 15_000_000 {
		t.Errorf("%d bytes together", total)
	}
	for name, text := range texts {
		for _, m := range links.FindAllStringSubmatch(text, -1) {
			link := html.UnescapeString(m[1])
			if link == "data:," {
				continue
			}
			file, state, _ := strings.Cut(link, "#")
			if file == "" {
				file = name
			}
			if texts[file] == "" {
				t.Errorf("%s links to %s", name, link)
			}
			for part := range strings.SplitSeq(state, "&") {
				if _, version, ok := strings.Cut(part, "="); ok && !strings.Contains(texts[file], fmt.Sprintf(`<option value="%s">`, version)) {
					t.Errorf("%s links to %s, which lacks the version", name, link)
				}
			}
		}
		seen := map[string]bool{}
		for _, m := range ids.FindAllStringSubmatch(text, -1) {
			if seen[m[1]] {
				t.Errorf("%s has the id %s twice", name, m[1])
			}
			seen[m[1]] = true
		}
	}
}

// TestExamplesHaveEveryField: the example of each message and version is whole, and has every
// field that isn't tagged. Pages begin with recorded bytes if there are any.
func TestExamplesHaveEveryField(t *testing.T) {
	p := pages(t)
	recorded := 0
	for key := range fastcodec.APIKeys() {
		api, err := schema.ByKey(int16(key))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range api.Messages {
			for v := m.Valid.Min; v <= m.Valid.Max; v++ {
				data, origin, err := p.examples.frame(m, v)
				if err != nil {
					t.Errorf("%s v%d: %v", m.Name, v, err)
					continue
				}
				if v == p.examples.best(m) && strings.HasPrefix(origin, "recorded") {
					recorded++
				}
				nodes, cut, err := layout.Frame{Data: data, Response: m.Kind == schema.Response, Key: key, Version: v}.Nodes()
				last := nodes[len(nodes)-1]
				if err != nil || cut != nil || last.Kind == layout.Rest {
					t.Errorf("%s v%d, %s: %v %v %+v", m.Name, v, origin, cut, err, last)
				}
				for _, f := range schema.FieldsAt(m.Root, v) {
					if !f.Tagged.Has(v) && !slices.ContainsFunc(nodes, func(n layout.Node) bool { return n.Name == f.Name }) {
						t.Errorf("%s v%d lacks %s", m.Name, v, f.Name)
					}
				}
			}
		}
	}
	if recorded != 2*67 {
		t.Errorf("%d recorded messages, want those of the 67 APIs in testdata/captures", recorded)
	}
}

func TestEnumerationsAreShownByName(t *testing.T) {
	m, err := schema.ByName("CreateAclsRequest")
	if err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	if err := pages(t).Message(&page, m, 3); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"2","TOPIC"`, `"3","LITERAL"`, `"3","READ"`, `"3","ALLOW"`} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

// TestRecordsAreDescribed: records.txt has every field that layout shows in record batches.
func TestRecordsAreDescribed(t *testing.T) {
	fields := map[string]string{}
	for _, f := range recordFields() {
		fields[f.Name+" "+f.Type] = f.About
	}
	for magic := range records.Magic2 + 1 {
		batch, err := someRecords(magic, records.Gzip)
		if err != nil {
			t.Fatal(err)
		}
		nodes, err := recordNodes(batch)
		if err != nil || len(nodes) < 10 {
			t.Fatal(len(nodes), err)
		}
		for _, n := range nodes[1:] {
			if n.Kind == layout.Length || n.Kind == layout.Rest || n.Index >= 0 {
				continue
			}
			if fields[n.Name+" "+n.Type] == "" {
				t.Errorf("records.txt lacks %s %s", n.Name, n.Type)
			}
		}
	}
}

// TestInternalTopics: messages in the records of a frame are described, too.
func TestInternalTopics(t *testing.T) {
	const topic = "__consumer_offsets"
	segment, err := os.ReadFile("../../../testdata/segments/" + topic + "-0/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	m, err := schema.ByName("ProduceRequest")
	if err != nil {
		t.Fatal(err)
	}
	partition := map[string]any{"records": segment}
	body, err := encode(m, 8, map[string]any{"topicData": []any{map[string]any{"name": topic, "partitionData": []any{partition}}}})
	if err != nil {
		t.Fatal(err)
	}
	data, err := frameOf(m, 8, 7, nil, body)
	if err != nil {
		t.Fatal(err)
	}
	nodes, _, err := layout.Frame{Data: data}.Nodes()
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := Frames(&text, []Frame{{Data: data, Nodes: nodes}}, false); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"GroupMetadataKey", "OffsetCommitValue"} {
		if !strings.Contains(text.String(), `data-name="`+name+`"`) {
			t.Errorf("no table of %s", name)
		}
	}
}

// TestHistory: a new version is described by what it adds, drops and changes.
func TestHistory(t *testing.T) {
	for _, test := range []struct {
		api     string
		version int16
		want    string
	}{
		{"Fetch", 0, "until Kafka 3.9: []"},
		{"Fetch", 12, "Kafka 3.9 to 4.4: [~   compact lengths and tagged fields + FetchRequest.ClusterId  + FetchRequest.Topics.Partitions.LastFetchedEpoch "},
		{"Fetch", 13, "Kafka 3.9 to 4.4: [− FetchRequest.Topics.Topic  + FetchRequest.Topics.TopicId "},
		{"Metadata", 1, "Kafka 3.9 to 4.4: [~ MetadataRequest.Topics  can be null"},
		{"ShareFetch", 1, "since Kafka 4.1: ["},
		{"InitProducerId", 6, "no release, unless unstable versions are enabled: ["},
	} {
		m, err := schema.ByName(test.api + "Request")
		if err != nil {
			t.Fatal(err)
		}
		r := history(m.API)[test.version-m.Valid.Min]
		if got := fmt.Sprintf("%s: %s", r.releases, fmt.Sprint(r.changes)); !strings.HasPrefix(strings.NewReplacer("{", "", "}", "").Replace(got), test.want) {
			t.Errorf("%s v%d: %s\nwant %s", test.api, test.version, got, test.want)
		}
	}
}

// hostile is a client id that tries to end the element that it stands in.
const hostile = "</script><script>window.hostile=1</script><!--<script>\u2028\u202e\"'&<img src=x onerror=window.hostile=1>\xff\x00"

// TestHostileNames: a name in a frame stays text.
func TestHostileNames(t *testing.T) {
	var plain, text bytes.Buffer
	for _, c := range []struct {
		out  *bytes.Buffer
		name string
	}{{&plain, "client"}, {&text, hostile}} {
		m, err := layout.For(fastcodec.Heartbeat, false, 0)
		if err != nil {
			t.Fatal(err)
		}
		body, err := m.AppendFromJSON(nil, []byte(`{"groupId":"g","generationId":1,"memberId":"m"}`))
		if err != nil {
			t.Fatal(err)
		}
		s, err := schema.ByName(m.Name())
		if err != nil {
			t.Fatal(err)
		}
		data, err := frameOf(s, 0, 7, []byte(c.name), body)
		if err != nil {
			t.Fatal(err)
		}
		nodes, _, err := layout.Frame{Data: data}.Nodes()
		if err != nil {
			t.Fatal(err)
		}
		if err = Frames(c.out, []Frame{{Data: data, Nodes: nodes, Err: fmt.Errorf("bad %s", c.name)}}, false); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []string{"<", ">"} {
		if got, want := strings.Count(text.String(), c), strings.Count(plain.String(), c); got != want {
			t.Errorf("%d times %q, want %d", got, c, want)
		}
	}
	if strings.ContainsFunc(text.String(), func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
		t.Error("characters that can't be seen")
	}
	_, after, _ := strings.Cut(text.String(), `id="data">`)
	before, _, _ := strings.Cut(after, "</script>")
	var d data
	if err := json.Unmarshal([]byte(before), &d); err != nil || len(d.Frames) != 1 {
		t.Errorf("%v: %s", err, before)
	}
}

// TestTooManyFields: a way to read a frame is left out if it has too many fields to draw.
func TestTooManyFields(t *testing.T) {
	testenv.Load(t)
	const size = 3 << 20
	data := append([]byte("\x00\x30\x00\x00\x7f\x00\x00\x07\x00\x00\x00\x00\x00"), fastcodec.AppendUvarint(nil, size/4-5)...) // a count
	data = append(data, make([]byte, 4+size-len(data))...)
	r := identify.Reader{Known: identify.Known{Response: true, Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}}
	f, _ := r.Next(data)
	nodes, err := f.Nodes()
	if len(nodes) == 0 {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := Frames(&text, []Frame{{Data: data, Nodes: nodes, Err: err, Found: *f}}, false); err != nil {
		t.Fatal(err)
	}
	if ways := strings.Count(text.String(), `name="bytes"`); ways < 2 || ways >= maxGuesses {
		t.Errorf("%d ways to read it", ways)
	}
}
