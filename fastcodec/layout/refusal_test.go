package layout_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/refusal"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// failures lists the codes of a response other than 0, each with what it belongs to.
func failures(t *testing.T, m *layout.Message, body []byte) (list []string) {
	t.Helper()
	if end, err := m.Check(body); err != nil || end != len(body) {
		t.Fatalf("%s v%d: %x ends at %d: %v", m.Name(), m.Version(), body, end, err)
	}
	for r := range m.ErrorCodes(body) {
		if r.Code != 0 {
			list = append(list, strings.TrimSpace(fmt.Sprintf("%d %v %d %s", r.Code, r.Name, r.Partition, r.Message)))
		}
	}
	return list
}

// valuesOf lists all values of a response except for error messages. Null is like empty.
func valuesOf(m *layout.Message, body []byte) (list []string) {
	m.Walk(body, leafFunc(func(n *layout.Node) {
		// Kafka forgets the names of the users.
		if n.Entity() != layout.EntityErrorMessage && (n.Name != "User" || m.Name() != "DescribeUserScramCredentialsResponse") {
			list = append(list, fmt.Sprintf("%s=%x/%d", n.Name, n.Content, max(n.Value, 0)))
		}
	}))
	return list
}

func TestRefusalsEqualKafkas(t *testing.T) {
	compared, identical, total := map[fastcodec.APIKey]bool{}, 0, 0
	err := conform.EachLine("vectors/refusals.jsonl.gz", func(line []byte) error {
		var v struct {
			Code              fastcodec.ErrorCode
			Request, Response verify.Hex
			Stage             string
		}
		if err := json.Unmarshal(line, &v); err != nil {
			return err
		}
		h, request, err := fastcodec.ParseRequest(v.Request[fastcodec.SizePrefix:])
		if err != nil {
			return err
		}
		key, version := h.Key(), h.Version()
		m, err := layout.For(key, true, version)
		if err != nil {
			return err
		}
		out, err := layout.AppendRefusal([]byte("x"), key, version, request, v.Code, "")
		if err != nil && (err != layout.ErrNoRefusal || len(out) != 1) || out[0] != 'x' {
			return fmt.Errorf("%x: %v", out, err)
		}
		ours := out[1:]
		var got, want []string
		if err == nil {
			if got = failures(t, m, ours); got == nil {
				t.Errorf("looks like success: %s", m.Show(ours))
			}
		}
		var kafkas []byte
		if len(v.Response) > 0 {
			if _, kafkas, err = fastcodec.ParseResponse(v.Response[fastcodec.SizePrefix:], key, version); err != nil {
				return err
			}
			want = failures(t, m, kafkas)
			total++
		}
		switch {
		case v.Stage != "": // Kafka throws an exception
			return nil
		case got == nil || want == nil:
		case key == fastcodec.Fetch && version >= 13:
			if partitions := fetchedPartitions(request, version, v.Code); partitions != nil {
				want = partitions
			}
		case bytes.Equal(ours, kafkas):
			identical++
		case key == fastcodec.Metadata && version >= 13: // without the outer code
			got, want = valuesOf(m, ours[:len(ours)-3]), valuesOf(m, kafkas[:len(kafkas)-3])
		case key == fastcodec.Produce, key == fastcodec.OffsetFetch, key == fastcodec.StopReplica, key == fastcodec.WriteTxnMarkers:
			// Kafka puts the elements into a hash map.
			got, want = slices.Compact(slices.Sorted(slices.Values(got))), slices.Compact(slices.Sorted(slices.Values(want)))
		default:
			got, want = valuesOf(m, ours), valuesOf(m, kafkas)
		}
		if compared[key] = true; !slices.Equal(got, want) {
			t.Errorf("ours:  %.600s\nKafka: %.600s", m.Show(ours), m.Show(kafkas))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for key := fastcodec.Produce; key.Known(); key++ {
		if !compared[key] {
			t.Errorf("no refusal of %v", key)
		}
	}
	t.Logf("%d of %d refusals have Kafka's bytes", identical, total)
}

// fetchedPartitions returns the failures of all partitions in a Fetch request with topic ids.
func fetchedPartitions(request []byte, version int16, code fastcodec.ErrorCode) (list []string) {
	m, _ := layout.For(fastcodec.Fetch, false, version)
	var id fastcodec.UUID
	m.Walk(request, leafFunc(func(n *layout.Node) {
		switch n.Name {
		case "TopicId":
			id, _ = fastcodec.ConsumeUUID(n.Content)
		case "Partition":
			list = append(list, fmt.Sprintf("%d topic id %v %d", code, id, n.Value))
		}
	}))
	return list
}

func TestRefusalHasItsCodeWhereClientsLook(t *testing.T) {
	const (
		outer     = "29 no name -1"
		partition = "29 topic id " + idText + " 7"
		none      = "no refusal"
	)
	for _, c := range []struct {
		key                   fastcodec.APIKey
		version               int16
		json, whole, elements string
	}{
		{fastcodec.Fetch, 13, `{"topics":[{"topicId":` + idJSON + `,"partitions":[{"partition":7}]}]}`, partition, partition},
		{fastcodec.Fetch, 13, `{}`, outer, none},
		{fastcodec.Metadata, 13, `{"topics":[{"name":"a"}]}`, `29 topic "a" -1`, `29 topic "a" -1`},
		{fastcodec.Metadata, 13, `{"topics":null}`, outer, none},
		{fastcodec.Metadata, 12, `{"topics":null}`, none, none},
		{fastcodec.DescribeLogDirs, 2, `{}`, none, none},
		{fastcodec.Produce, 9, `{"acks":0,"topicData":[{"partitionData":[{}]}]}`, none, none},
		{fastcodec.DeleteTopics, 5, `{"topicNames":["a"]}`, `29 topic "a" -1 why`, `29 topic "a" -1 why`},
		{fastcodec.ShareFetch, 1, `{"topics":[{"topicId":` + idJSON + `,"partitions":[{"partitionIndex":7}]}]}`, outer + " why", partition + " why"},
		{fastcodec.OffsetFetch, 8, `{"groups":[{"groupId":"g","topics":[{"name":"a","partitionIndexes":[7]}]}]}`, `29 group "g" -1`, `29 topic "a" 7`},
	} {
		_, request := bodyOf(t, c.key.String()+"Request", c.version, c.json)
		m, _ := layout.For(c.key, true, c.version)
		text := func(body []byte, err error) string {
			if err == layout.ErrNoRefusal {
				return none
			}
			if strings.Contains(m.Show(body), "Records: null") {
				t.Errorf("librdkafka can't read %s", m.Show(body))
			}
			return strings.Join(failures(t, m, body), ", ")
		}
		whole := text(layout.AppendRefusal(nil, c.key, c.version, request, 29, "why"))
		elements := text(refusal.AppendElements(nil, c.key, c.version, request, 29, "why"))
		if whole != c.whole || elements != c.elements {
			t.Errorf("%v v%d %s: got %q and %q, want %q and %q", c.key, c.version, c.json, whole, elements, c.whole, c.elements)
		}
	}
}

func TestBadArgumentsOfARefusalAreErrors(t *testing.T) {
	_, request := bodyOf(t, "DeleteTopicsRequest", 5, `{"topicNames":[""`+strings.Repeat(`,""`, 99)+`]}`)
	defer func(was fastcodec.Limits) { fastcodec.DefaultLimits = was }(fastcodec.DefaultLimits)
	fastcodec.DefaultLimits.Frame = 1000
	for _, c := range []struct {
		key     fastcodec.APIKey
		version int16
		request []byte
		code    fastcodec.ErrorCode
		want    error
	}{
		{999, 0, request, 29, fastcodec.ErrUnknownAPI},
		{fastcodec.DeleteTopics, 99, request, 29, fastcodec.ErrVersion},
		{fastcodec.DeleteTopics, 5, request[:len(request)-2], 29, fastcodec.ErrShort},
		{fastcodec.DeleteTopics, 5, request, 0, layout.ErrNoRefusal},
		{fastcodec.DeleteTopics, 5, request, 29, fastcodec.ErrFrameSize},
	} {
		if out, err := layout.AppendRefusal([]byte("x"), c.key, c.version, c.request, c.code, "not allowed"); !errors.Is(err, c.want) || string(out) != "x" {
			t.Errorf("got %q, %v, want %v", out, err, c.want)
		}
	}
}

func TestLongMessageOfARefusalIsCutBetweenCharacters(t *testing.T) {
	_, request := bodyOf(t, "SaslAuthenticateRequest", 0, `{}`)
	body, err := layout.AppendRefusal(nil, fastcodec.SaslAuthenticate, 0, request, 58, strings.Repeat("é", 20000))
	m, _ := layout.For(fastcodec.SaslAuthenticate, true, 0)
	if got := failures(t, m, body); err != nil || got[0] != "58 no name -1 "+strings.Repeat("é", 16383) {
		t.Errorf("%d bytes, %v", len(body), err)
	}
}

func TestRefusalHasNoEmptyNameForATopicID(t *testing.T) {
	for _, c := range []struct {
		key         fastcodec.APIKey
		version     int16
		topic, want string
	}{
		{fastcodec.Metadata, 12, `{"name":"","topicId":` + idJSON + `}`, `null`},
		{fastcodec.Metadata, 12, `{"name":null,"topicId":` + idJSON + `}`, `null`},
		{fastcodec.Metadata, 12, `{"name":"a","topicId":` + idJSON + `}`, `"a"`},
		{fastcodec.Metadata, 12, `{"name":""}`, `""`},
		{fastcodec.Metadata, 11, `{"name":"","topicId":` + idJSON + `}`, `""`},
		{fastcodec.DeleteTopics, 6, `{"name":"","topicId":` + idJSON + `}`, `null`},
		{fastcodec.DeleteTopics, 6, `{"name":""}`, `""`},
	} {
		_, request := bodyOf(t, c.key.String()+"Request", c.version, `{"topics":[`+c.topic+`]}`)
		body, err := layout.AppendRefusal(nil, c.key, c.version, request, 29, "")
		if err != nil {
			t.Fatal(err)
		}
		m, _ := layout.For(c.key, true, c.version)
		if got, _, err := m.AppendJSON(nil, body); !bytes.Contains(got, []byte(`"name":`+c.want)) {
			t.Errorf("%v v%d %s: got %s, %v, want the name %s", c.key, c.version, c.topic, got, err, c.want)
		}
	}
}
