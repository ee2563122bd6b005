package layout_test

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A record of __consumer_offsets has a message as its key and one as its value.
func ExampleInternalTopic() {
	key := []byte("\x00\x01\x00\x04shop\x00\x06orders\x00\x00\x00\x02")
	value := []byte("\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0c\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")

	topic := layout.InternalTopic("__consumer_offsets")
	show := func(m *layout.Message, body []byte, err error) {
		if err != nil || m == nil {
			fmt.Println("only bytes:", err)
			return
		}
		text, _, err := m.AppendJSON(nil, body)
		fmt.Printf("%s v%d %s %v\n", m.Name(), m.Version(), text, err)
	}
	show(topic.Key(key))
	show(topic.Value(key, value))
	// Output:
	// OffsetCommitKey v0 {"group":"shop","topic":"orders","partition":2} <nil>
	// OffsetCommitValue v0 {"offset":12,"metadata":"","commitTimestamp":0} <nil>
}

func TestInternalTopic(t *testing.T) {
	for _, name := range []string{"", "orders", "__consumer_offsets-1", "../apis/003-Metadata"} {
		if topic := layout.InternalTopic(name); topic != nil {
			t.Errorf("%q is internal", name)
		}
	}
	long := strings.Repeat("\xff", 30_000) // hostile frames have such a name for each of many partitions
	if n := testenv.Allocations(10, func() { layout.InternalTopic(long) }); n > 0 {
		t.Errorf("%v allocations for a long name", n)
	}
	offsets, metadata := layout.InternalTopic("__consumer_offsets"), layout.InternalTopic("__cluster_metadata")
	for _, c := range []struct {
		topic      *layout.Topic
		key, value string // in hex; "" for null
		want       string // the names of the messages, "" for none
		err        error
	}{
		{layout.InternalTopic("__remote_log_metadata"), "61", "010100", " RemoteLogSegmentMetadataUpdateRecord", nil},
		{offsets, "0002", "0004", "GroupMetadataKey GroupMetadataValue", nil},
		{offsets, "0002", "", "GroupMetadataKey ", nil},
		{offsets, "0002", "0005", "GroupMetadataKey ", fastcodec.ErrVersion},
		{offsets, "0002", "ffff", "GroupMetadataKey ", fastcodec.ErrVersion},
		{offsets, "0002", "00", "GroupMetadataKey ", fastcodec.ErrShort},
		{offsets, "7fff", "0000", " ", nil},
		{offsets, "", "0000", " ", fastcodec.ErrShort},
		{metadata, "", "010204", " ", fastcodec.ErrVersion},
		{metadata, "", "010200", " TopicRecord", nil},
		{metadata, "0000", "010200", " TopicRecord", nil},
		{metadata, "", "016400", " ", nil},
		{metadata, "", "000200", " ", fastcodec.ErrVersion},
		{metadata, "", "0102", " ", fastcodec.ErrShort},
		{metadata, "", "01ffffffffff", " ", fastcodec.ErrVarint},
		{metadata, "", "01808004", " ", fastcodec.ErrVarint},
	} {
		var key, value []byte
		if c.key != "" {
			key = conform.Unhex(c.key)
		}
		if c.value != "" {
			value = conform.Unhex(c.value)
		}
		name := func(m *layout.Message, _ []byte, err error) string {
			if err != nil && !errors.Is(err, c.err) || m != nil && err != nil {
				t.Errorf("%s %s: %v, %v", c.key, c.value, m, err)
			}
			if m == nil {
				return ""
			}
			return m.Name()
		}
		got := name(c.topic.Key(key)) + " " + name(c.topic.Value(key, value))
		if _, _, err := c.topic.Value(key, value); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s %s: %q, %v, want %q, %v", c.key, c.value, got, err, c.want, c.err)
		}
	}
}

// TestRecordJSON: what consumers tell each other is shown if it can be read.
func TestRecordJSON(t *testing.T) {
	m, err := layout.Named("GroupMetadataValue", 0)
	if err != nil {
		t.Fatal(err)
	}
	const subscription = "00000001000161" + "ffffffff" // topic a, no user data
	for _, c := range []struct{ protocol, subscription, want string }{
		{"consumer", "0000" + subscription, `{"topics":["a"],"userData":null}`},
		{"consumer", "0001" + subscription + "00000000", `{"topics":["a"],"userData":null,"ownedPartitions":[]}`},
		{"consumer", "0001" + subscription, `{"topics":["a"],"userData":null}`}, // without the fields of version 1
		{"consumer", "0063" + subscription + "00000000" + "00000007" + "ffff" + "ab",
			`{"topics":["a"],"userData":null,"ownedPartitions":[],"generationId":7,"rackId":null}`}, // a later version
		{"consumer", "0000", `"AAA="`},
		{"consumer", "ffff" + subscription, `"//8AAAABAAFh/////w=="`},
		{"consumer", "00", `"AA=="`},
		{"consumer", "", `""`},
		{"connect", "0000" + subscription, `"AAAAAAABAAFh/////w=="`},
	} {
		const form = `{"protocolType":%q,"generation":1,"protocol":null,"leader":null,"members":[{"memberId":"m","clientId":"c","clientHost":"h","sessionTimeout":1,"subscription":%s,"assignment":""}]}`
		encoded := strconv.Quote(base64.StdEncoding.EncodeToString(conform.Unhex(c.subscription)))
		body, err := m.AppendFromJSON(nil, fmt.Appendf(nil, form, c.protocol, encoded))
		if err != nil {
			t.Fatal(err)
		}
		text, end, err := m.AppendRecordJSON([]byte("x"), body)
		if want := "x" + fmt.Sprintf(form, c.protocol, c.want); err != nil || end != len(body) || string(text) != want {
			t.Errorf("%v\n%s, want\n%s", err, text, want)
		}
		if text, _, err = m.AppendRecordJSON([]byte("x"), body[:len(body)-1]); err == nil || string(text) != "x" {
			t.Errorf("%v, %s", err, text)
		}
	}
}

// TestRecordJSONOfManyFields: what consumers tell each other counts as fields of the message.
func TestRecordJSONOfManyFields(t *testing.T) {
	testenv.Load(t)
	m, err := layout.Named("GroupMetadataValue", 0)
	if err != nil {
		t.Fatal(err)
	}
	const topics = 400_000 // with empty names
	subscription := binary.BigEndian.AppendUint32([]byte{0, 0}, topics)
	subscription = append(subscription, make([]byte, 2*topics+4)...)
	member := fmt.Sprintf(`{"memberId":"m","clientId":"c","clientHost":"h","sessionTimeout":1,"subscription":%q,"assignment":""}`,
		base64.StdEncoding.EncodeToString(subscription))
	body, err := m.AppendFromJSON(nil, fmt.Appendf(nil, `{"protocolType":"consumer","generation":1,"protocol":null,"leader":null,"members":[%s]}`,
		strings.Repeat(member+",", 4)+member))
	if err != nil {
		t.Fatal(err)
	}
	text, _, err := m.AppendRecordJSON(nil, body)
	if shown := strings.Count(string(text), `{"topics":`); err != nil || shown != 2 {
		t.Errorf("%v, %d subscriptions as messages, want 2", err, shown)
	}
}
