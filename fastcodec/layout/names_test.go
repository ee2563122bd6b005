package layout_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	messages "github.com/kafkawire/kafkawire/internal/testkit/sample"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// One topic id, as JSON has it and as it is printed.
const (
	idJSON = `"AAAAAAAAAAAAAAAAAAAAAQ"`
	idText = "00000000-0000-0000-0000-000000000001"
)

// withZeros adds the missing fields to the JSON of a struct, as null or zero.
func withZeros(s *schema.Struct, version int16, text json.RawMessage) json.RawMessage {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return text
	}
	zeros := map[schema.Type]string{schema.Bool: "false", schema.String: `""`, schema.Bytes: `""`, schema.UUID: `"AAAAAAAAAAAAAAAAAAAAAA"`}
	for _, f := range schema.FieldsAt(s, version) {
		var items []json.RawMessage
		switch name := schema.JSONName(f.Name); {
		case f.Struct != nil && json.Unmarshal(members[name], &items) == nil:
			for i := range items {
				items[i] = withZeros(f.Struct, version, items[i])
			}
			members[name], _ = json.Marshal(items)
		case members[name] != nil || f.IsTagged():
		case f.Nullable.Has(version):
			members[name] = []byte("null")
		case f.Array:
			members[name] = []byte("[]")
		default:
			members[name] = []byte(cmp.Or(zeros[f.Type], "0"))
		}
	}
	text, _ = json.Marshal(members)
	return text
}

// bodyOf returns a message with the fields in some JSON.
func bodyOf(t testing.TB, name string, version int16, fields string) (*layout.Message, []byte) {
	t.Helper()
	m, err := layout.Named(name, version)
	if err != nil {
		t.Fatal(err)
	}
	s, _ := schema.ByName(name)
	body, err := m.AppendFromJSON(nil, withZeros(s.Root, version, []byte(fields)))
	if err != nil {
		t.Fatalf("%s %s: %v", name, fields, err)
	}
	return m, body
}

func TestNamesAndCodesEqualThoseOfTheNaiveReader(t *testing.T) {
	all, err := conform.Messages()
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]*conform.Message{}
	for _, m := range all {
		byName[m.String()] = m
	}
	check := func(l *layout.Message, body []byte) {
		m := byName[fmt.Sprintf("%s v%d", l.Name(), l.Version())]
		if err := m.CheckNames(body); err != nil {
			t.Fatalf("%v: %.100x: %.1500v", m, body, err)
		}
	}
	for _, v := range slices.Concat(vectors(t, "vectors"), vectors(t, "verdicts"), vectors(t, "data")) {
		check(v.m, v.body)
	}
	for _, m := range all { // elements with the same layout and other names, which scans guess
		v, serial := m.Naive.Small(), byte(0)
		m.Naive.Each(&v, func(f *conform.Field, _ *conform.Struct, v *conform.Value) {
			if f != nil && f.Type == "string" {
				v.Bytes = []byte("name")
			}
			if len(v.Items) == 1 {
				v.Items = slices.Repeat(v.Items, 5)
			}
		})
		body := m.Naive.Write(&v, nil)
		m.Layout.Walk(body, leafFunc(func(n *layout.Node) {
			if serial++; len(n.Content) > 0 {
				n.Content[0] = serial % 7
			}
		}))
		check(m.Layout, body)
	}
	recorded, err := messages.Recorded()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range recorded {
		m, err := layout.For(f.Key, f.Response, f.Version)
		if err != nil {
			t.Fatal(err)
		}
		check(m, f.Body)
	}
}

func TestNamesOfEachForm(t *testing.T) {
	const everything = "any topic, any group, any transaction, any resource"
	acl := func(typ int, name string, pattern int) string {
		return fmt.Sprintf(`{"filters":[{"resourceTypeFilter":%d,"resourceNameFilter":%s,"patternTypeFilter":%d}]}`, typ, name, pattern)
	}
	for _, c := range []struct {
		message    string
		version    int16
		json, want string
	}{
		{"ProduceRequest", 9, `{"transactionalId":"t","topicData":[{"name":"a"},{"name":"b"}]}`, `transaction "t", topic "a", topic "b"`},
		{"ProduceRequest", 13, `{"topicData":[{"topicId":` + idJSON + `}]}`, "topic id " + idText},
		{"MetadataRequest", 0, `{"topics":[]}`, "any topic"},
		{"MetadataRequest", 1, `{"topics":[]}`, ""},
		{"MetadataRequest", 1, `{"topics":null}`, "any topic"},
		{"MetadataRequest", 12, `{"topics":[{"name":"a","topicId":` + idJSON + `}]}`, "topic id " + idText + `, topic "a"`},
		{"MetadataRequest", 12, `{"topics":[{"name":"","topicId":` + idJSON + `}]}`, "topic id " + idText},
		{"DescribeTopicPartitionsRequest", 0, `{}`, "any topic"},
		{"OffsetFetchRequest", 10, `{"groups":[{"groupId":"g","topics":null}]}`, `group "g", any topic`},
		{"ElectLeadersRequest", 2, `{"topicPartitions":null}`, "any topic"},
		{"ListGroupsRequest", 0, `{}`, "any group"},
		{"ListTransactionsRequest", 1, `{}`, "any transaction"},
		{"ListTransactionsRequest", 2, `{"transactionalIdPattern":""}`, "any transaction"},
		{"ListTransactionsRequest", 2, `{"transactionalIdPattern":"a.*"}`, `transaction pattern "a.*"`},
		{"ConsumerGroupHeartbeatRequest", 1, `{"groupId":"g","subscribedTopicRegex":""}`, `group "g"`},
		{"ConsumerGroupHeartbeatRequest", 1, `{"groupId":"g","subscribedTopicRegex":".*"}`, `group "g", topic pattern ".*"`},
		{"FindCoordinatorRequest", 0, `{"key":"g"}`, `group "g"`},
		{"FindCoordinatorRequest", 3, `{"key":"t","keyType":1}`, `transaction "t"`},
		{"FindCoordinatorRequest", 6, `{"keyType":2,"coordinatorKeys":["a:b:AAAAAAAAAAAAAAAAAAAAAQ:0","c"]}`, `group "a:b", topic id ` + idText + `, group "c"`},
		{"DescribeConfigsRequest", 4, `{"resources":[{"resourceType":2,"resourceName":"a"},{"resourceType":4,"resourceName":"1"},{"resourceType":4},{"resourceType":16,"resourceName":"m"}]}`,
			`topic "a", broker "1", any broker, resource "m"`},
		{"DeleteAclsRequest", 3, acl(2, `"a"`, 3), `topic "a"`},
		{"DeleteAclsRequest", 3, acl(3, `"a"`, 4), `group prefix "a"`},
		{"DeleteAclsRequest", 3, acl(5, `"a"`, 1), `transaction prefix "a"`},
		{"DeleteAclsRequest", 3, acl(2, `"a"`, 2), "any topic"},
		{"DeleteAclsRequest", 3, acl(2, `"*"`, 3), "any topic"},
		{"DeleteAclsRequest", 3, acl(1, `null`, 3), everything},
		{"CreateAclsRequest", 0, `{"creations":[{"resourceType":2,"resourceName":"a"}]}`, `topic "a"`},
		{"EnvelopeRequest", 0, `{}`, everything},
		{"OffsetCommitKey", 0, `{"group":"g","topic":"a"}`, `group "g", topic "a"`},
		{"OffsetCommitValue", 4, `{"topicId":` + idJSON + `}`, "topic id " + idText},
	} {
		m, body := bodyOf(t, c.message, c.version, c.json)
		var names []string
		for n, err := range m.Names(body) {
			if names = append(names, n.String()); err != nil {
				t.Error(err)
			}
		}
		if got := strings.Join(names, ", "); got != c.want {
			t.Errorf("%s v%d %s: got %s, want %s", c.message, c.version, c.json, got, c.want)
		}
		for stop := range names { // the runtime panics if an iterator goes on after a break
			for range m.Names(body) {
				if stop--; stop < 0 {
					break
				}
			}
		}
	}
}

func TestCutBodyYieldsItsFirstNamesThenErrShort(t *testing.T) {
	for _, v := range slices.Concat(vectors(t, "vectors"), vectors(t, "topics")) {
		var whole []layout.Name
		for n := range v.m.Names(v.body) {
			whole = append(whole, n)
		}
		for size := len(v.body) % 5; size < min(len(v.body), 200); size += 5 {
			var last error
			rest := whole
			for n, err := range v.m.Names(v.body[:size:size]) {
				if last = err; err != nil {
					break
				}
				if len(rest) == 0 || n.Offset != rest[0].Offset || !bytes.Equal(n.Text, rest[0].Text) || n.ID != rest[0].ID {
					t.Fatalf("%v, %d bytes: got %v, want %v", &v, size, n, rest)
				}
				rest = rest[1:]
			}
			if last != fastcodec.ErrShort {
				t.Fatalf("%v, %d bytes: ends with %v", &v, size, last)
			}
		}
	}
}

func TestCutWithinANameYieldsItsStart(t *testing.T) {
	for _, version := range []int16{3, 9} {
		m, body := bodyOf(t, "ProduceRequest", version, `{"topicData":[{"name":"orders"}`+strings.Repeat(`,{"name":"payments"}`, 100)+`]}`)
		got := ""
		for n, err := range m.Names(body[:bytes.Index(body, []byte("ments"))]) {
			got += fmt.Sprintln(n, err == fastcodec.ErrShort)
		}
		if want := "topic \"orders\" false\ntopic prefix \"pay\" true\n"; got != want {
			t.Errorf("v%d: got %s, want %s", version, got, want)
		}
	}
}

func TestMalformedBodyIsNotCalledCut(t *testing.T) {
	m, _ := bodyOf(t, "HeartbeatRequest", 0, `{}`)
	var last error
	for _, last = range m.Names([]byte{0xff, 0xff}) {
	}
	if !errors.Is(last, fastcodec.ErrNull) {
		t.Errorf("a null group: %v", last)
	}
}

func TestFindOverwritesTaggedAndNestedTopicIDs(t *testing.T) {
	a, err := schema.ParseAPI("test", []byte(`data D 0, flexible 0+
  TopicId  uuid
  Plain    uuid    topic-id
  List     []uuid  topic-id, tag 0
  Inner    Inner? = null  tag 1
    Id     uuid    topic-id, tag 0
`))
	if err != nil {
		t.Fatal(err)
	}
	m, err := layout.Compile(a.Messages[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	const form = `{"topicId":` + idJSON + `,"plain":ID,"list":[ID,ID],"inner":{"id":ID}}`
	body, err := m.AppendFromJSON(nil, []byte(strings.ReplaceAll(form, "ID", idJSON)))
	if err != nil {
		t.Fatal(err)
	}
	for id, err := range m.Find(body, layout.EntityTopicID) {
		if err != nil {
			t.Fatal(err)
		}
		id[15]++
	}
	got, _, _ := m.AppendJSON(nil, body)
	if want := strings.ReplaceAll(form, "ID", `"AAAAAAAAAAAAAAAAAAAAAg"`); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFindYieldsTheNodesWithAnEntity(t *testing.T) {
	for _, v := range slices.Concat(vectors(t, "vectors"), vectors(t, "topics")) {
		var want [layout.EntitySecret + 1][][]byte
		v.m.Walk(v.body, leafFunc(func(n *layout.Node) {
			want[n.Entity()] = append(want[n.Entity()], n.Content)
			if (n.Name == "ThrottleTimeMs") != (n.Entity() == layout.EntityThrottleTime) {
				t.Fatalf("%v: %s is %v", &v, n.Name, n.Entity())
			}
		}))
		for e := layout.EntityTopic; e <= layout.EntitySecret; e++ {
			var got [][]byte
			for b := range v.m.Find(v.body, e) {
				got = append(got, b)
			}
			if !slices.EqualFunc(got, want[e], bytes.Equal) || got != nil && !v.m.Has(e) {
				t.Fatalf("%v: %v: got %x, want %x", &v, e, got, want[e])
			}
		}
	}
	if m, _ := bodyOf(t, "ProduceRequest", 12, `{}`); m.Has(layout.EntityTopicID) || m.Has(200) {
		t.Error("Produce v12 has topic ids, or an unknown entity")
	}
}

func TestNamesCodesAndRefusalsAllocateNothing(t *testing.T) {
	if testenv.Race {
		t.Skip("the race detector empties pools")
	}
	dst := make([]byte, 0, 4<<20)
	for _, v := range vectors(t, "vectors") {
		found := 0
		if n := testenv.Allocations(5, func() {
			for range v.m.Names(v.body) {
				found++
			}
			for range v.m.Names(v.body[:min(len(v.body)/2, 256)]) {
				found++
			}
			for range v.m.ErrorCodes(v.body) {
				found++
			}
			for range v.m.Find(v.body, layout.EntityTopicID) {
				found++
			}
			if !v.Response() {
				dst, _ = layout.AppendRefusal(dst[:0], v.API, v.Version, v.body, fastcodec.CodePolicyViolation, "no")
			}
		}); n > 0 {
			t.Fatalf("%v: %v allocations", &v, n)
		}
	}
}
