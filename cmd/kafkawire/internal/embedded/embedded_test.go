package embedded

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumeroffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

var consumer = []byte("consumer")

// subscription and assignment return bytes of version 0 with one topic.
func subscription(topic string) []byte {
	return append(fastcodec.AppendString([]byte{0, 0, 0, 0, 0, 1}, []byte(topic)), 0, 0, 0, 0)
}

func assignment(topic string) []byte { return append(subscription(topic), 0, 0, 0, 0) }

func request(t *testing.T, version int16, body fastcodec.Appender) layout.Frame {
	t.Helper()
	data, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: body.APIKey(), Version: version}, body)
	if err != nil {
		t.Fatal(err)
	}
	return layout.Frame{Data: data}
}

func response(t *testing.T, version int16, body fastcodec.Appender) layout.Frame {
	t.Helper()
	data, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: body.APIKey(), Version: version}, body)
	if err != nil {
		t.Fatal(err)
	}
	return layout.Frame{Data: data, Response: true, Key: body.APIKey(), Version: version}
}

func group(protocol string, subscription, assignment []byte) describegroups.ResponseGroupData {
	g := describegroups.NewResponseGroupData()
	g.ProtocolType = []byte(protocol)
	g.Members = []describegroups.ResponseMemberData{{MemberMetadata: subscription, MemberAssignment: assignment}}
	return g
}

func described(t *testing.T, version int16, groups ...describegroups.ResponseGroupData) layout.Frame {
	t.Helper()
	return response(t, version, &describegroups.ResponseData{Groups: groups})
}

// stored returns a frame with a group's record of __consumer_offsets.
func stored(t *testing.T, codec records.Codec) layout.Frame {
	t.Helper()
	key, err := new(consumeroffsets.GroupMetadataKeyData).AppendKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	value, err := (&consumeroffsets.GroupMetadataValueData{ProtocolType: consumer, Members: []consumeroffsets.GroupMetadataValueMemberData{
		{ClientID: make([]byte, 500), Subscription: subscription("a"), Assignment: assignment("b")}, // worth compressing
	}}).AppendValue(nil, 3)
	if err != nil {
		t.Fatal(err)
	}
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes = records.Attributes(codec)
	b.Begin(h)
	b.Append(1, key, value)
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return request(t, 7, &produce.RequestData{Topics: []produce.RequestTopicData{
		{Topic: []byte("__consumer_offsets"), Partitions: []produce.RequestPartitionData{{Records: batch}}},
	}})
}

// addedTopics returns the strings that Expand adds to the nodes of f. It checks that the other
// nodes stay, and that each added one is where it says in its field.
func addedTopics(t *testing.T, f layout.Frame) (topics []string) {
	t.Helper()
	plain, _, err := f.Nodes()
	if err != nil {
		t.Fatal(err)
	}
	var field layout.Node
	for _, n := range Expand(slices.Clone(plain)) {
		if len(plain) > 0 && reflect.DeepEqual(n, plain[0]) {
			field, plain = n, plain[1:]
			continue
		}
		end := n.Offset + n.Size - field.Offset - field.LengthSize
		if n.Depth <= field.Depth || n.Unpacked != field.Unpacked || end > len(field.Content) || !bytes.HasSuffix(field.Content[:end], n.Content) {
			t.Fatalf("%s isn't in %s", n.Name, field.Name)
		}
		if n.Kind == layout.String {
			topics = append(topics, string(n.Content))
		}
	}
	if len(plain) > 0 {
		t.Fatalf("%s is missing", plain[0].Name)
	}
	return topics
}

func TestMessageMustNameTheProtocol(t *testing.T) {
	join := func(protocol string) *joingroup.RequestData {
		return &joingroup.RequestData{ProtocolType: []byte(protocol), Protocols: []joingroup.RequestProtocolData{
			{Name: consumer, Metadata: subscription("a")}, {Metadata: subscription("b")},
		}}
	}
	joined := func(protocol []byte) *joingroup.ResponseData {
		return &joingroup.ResponseData{ProtocolType: protocol, ProtocolName: consumer, Members: []joingroup.ResponseMemberData{{Metadata: subscription("a")}}}
	}
	sync := &syncgroup.RequestData{ProtocolType: consumer, Assignments: []syncgroup.RequestAssignmentData{{Assignment: assignment("a")}}}
	synced := &syncgroup.ResponseData{ProtocolType: consumer, Assignment: assignment("a")}
	mixed := []describegroups.ResponseGroupData{
		group("consumer", subscription("a"), assignment("b")),
		group("connect", subscription("c"), assignment("d")),
		group("consumer", nil, assignment("e")),
	}
	for i, c := range []struct {
		frame layout.Frame
		want  string
	}{
		{request(t, 0, join("consumer")), "[a b]"},
		{request(t, 9, join("consumer")), "[a b]"},
		{request(t, 9, join("connect")), "[]"},
		{response(t, 7, joined(consumer)), "[a]"},
		{response(t, 7, joined(nil)), "[]"},
		{response(t, 6, joined(consumer)), "[]"},
		{request(t, 5, sync), "[a]"},
		{request(t, 4, sync), "[]"},
		{response(t, 5, synced), "[a]"},
		{response(t, 4, synced), "[]"},
		{described(t, 0, mixed...), "[a b e]"},
		{described(t, 6, mixed...), "[a b e]"},
		{stored(t, records.None), "[a b]"},
		{stored(t, records.Gzip), "[a b]"},
	} {
		if got := fmt.Sprint(addedTopics(t, c.frame)); got != c.want {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestUnreadableBytesStay(t *testing.T) {
	whole := subscription("a")
	for _, b := range [][]byte{
		{0}, whole[:len(whole)-1], slices.Concat([]byte{0xff, 0xff}, whole[2:]), slices.Concat([]byte{0, 1}, whole[2:], []byte{0}),
	} {
		if got := fmt.Sprint(addedTopics(t, described(t, 5, group("consumer", b, assignment("b"))))); got != "[b]" {
			t.Errorf("%x: got %s, want [b]", b, got)
		}
	}
}

// TestCutFieldStays: the start of a field can look like a whole message of a lower version.
func TestCutFieldStays(t *testing.T) {
	b := slices.Concat([]byte{0, 1}, subscription("a")[2:], []byte{0, 0, 0, 0})
	f := described(t, 0, group("consumer", b, nil))
	whole, fieldEnd := f.Data, len(f.Data)-4
	for size := range len(whole) {
		f.Data = whole[:size]
		if got := addedTopics(t, f); (len(got) > 0) != (size >= fieldEnd) {
			t.Errorf("%d of %d bytes: got %q", size, len(whole), got)
		}
	}
}

func TestNamesAreEscaped(t *testing.T) {
	nodes, _, err := described(t, 5, group("consumer", subscription("\x1b[2J\n\xff"), nil)).Nodes()
	if tree := string(layout.AppendTree(nil, Expand(nodes))); err != nil || !strings.Contains(tree, `= "\x1b[2J\n\xff"`) {
		t.Errorf("%v\n%q", err, tree)
	}
}

func TestMessagesShareTheLimitOfNodes(t *testing.T) {
	const topics = 40
	b := append(binary.BigEndian.AppendUint32([]byte{0, 0}, topics), make([]byte, 2*topics+4)...)
	large := group("consumer", b, nil)
	nodes, _, err := described(t, 5, large, large, large).Nodes()
	if err != nil {
		t.Fatal(err)
	}
	e := expander{room: 2*topics + 20}
	shown := 0
	for i := range nodes {
		if e.visit(&nodes[i]) != nil {
			shown++
		}
	}
	if shown != 2 {
		t.Errorf("%d subscriptions are shown, want 2", shown)
	}
}
