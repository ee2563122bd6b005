// records on Kafka's internal topics: what Kafka's own tool prints, and damaged records.

package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const (
	segmentsDir        = "../../testdata/segments/"
	transactionSegment = segmentsDir + "__transaction_state-0/00000000000000000000.log"
)

// dumpedRecord is a line of dumped.jsonl.gz.
type dumpedRecord struct {
	File       string
	Offset     int64
	Key, Value json.RawMessage
}

// TestRecordsAsDumped: keys and values of internal topics are those that Kafka's own tool
// prints, tombstones and control records included.
func TestRecordsAsDumped(t *testing.T) {
	want := map[string][]dumpedRecord{}
	eachLine(t, segmentsDir+"dumped.jsonl.gz", func(_ int, text []byte) {
		var r dumpedRecord
		if err := json.Unmarshal(text, &r); err != nil {
			t.Fatal(err)
		}
		want[r.File] = append(want[r.File], r)
	})
	if len(want) != 5 {
		t.Errorf("%d files", len(want))
	}
	for file, rest := range want {
		code, out, stderr := kafkawire("", "records", "-json", segmentsDir+file)
		if code != 0 || stderr != "" {
			t.Errorf("%s: exit %d, %s", file, code, stderr)
		}
		for line := range strings.Lines(out) {
			var batch struct {
				Control bool
				Records []struct {
					Offset                   int64
					KeyMessage, ValueMessage json.RawMessage
				}
			}
			if err := json.Unmarshal([]byte(line), &batch); err != nil {
				t.Fatal(err)
			}
			for _, r := range batch.Records {
				if batch.Control {
					if r.KeyMessage != nil || (r.ValueMessage != nil) != strings.HasPrefix(file, "__cluster_metadata") {
						t.Errorf("%s: control record %d: %s %s", file, r.Offset, r.KeyMessage, r.ValueMessage)
					}
					continue
				}
				if len(rest) == 0 || rest[0].Offset != r.Offset {
					t.Fatalf("%s: record %d isn't the next one", file, r.Offset)
				}
				sameMessage(t, file, r.Offset, r.KeyMessage, rest[0].Key)
				sameMessage(t, file, r.Offset, r.ValueMessage, rest[0].Value)
				rest = rest[1:]
			}
		}
		if len(rest) > 0 {
			t.Errorf("%s: %d records are missing", file, len(rest))
		}
	}
}

func sameMessage(t *testing.T, file string, offset int64, got, want json.RawMessage) {
	t.Helper()
	if got == nil || want == nil {
		if got != nil || want != nil {
			t.Errorf("%s: record %d: %s, want %s", file, offset, got, want)
		}
		return
	}
	a, err := verify.ParseJSON(got)
	if err != nil {
		t.Fatal(err)
	}
	b, err := verify.ParseJSON(want)
	if err != nil {
		t.Fatal(err)
	}
	if d := verify.CompareJSON(a, b); d != nil {
		t.Errorf("%s: record %d: %v\n%s, want\n%s", file, offset, d, got, want)
	}
}

// TestInternalTopicByName: the topic comes from the folder, the frame or -topic, and the
// metadata log also from the name of a snapshot.
func TestInternalTopicByName(t *testing.T) {
	segment, err := os.ReadFile(transactionSegment)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := os.ReadFile(glob(t, segmentsDir+"*/*.checkpoint")[0])
	if err != nil {
		t.Fatal(err)
	}
	file := func(data []byte, path ...string) string {
		name := filepath.Join(append([]string{t.TempDir()}, path...)...)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, data, 0o644); err != nil {
			t.Fatal(err)
		}
		return name
	}
	const id, broker = `{"transactionalId":"txn-1"}`, "RegisterBrokerRecord v4 {"
	for _, c := range []struct {
		name, stdin string
		args        []string
		want        string // "" for no messages
	}{
		{"folder", "", []string{file(segment, "__transaction_state-49", "1.log")}, id},
		{"folder of a deleted partition", "", []string{file(segment, "__transaction_state-0.0123abcd-delete", "1.log")}, id},
		{"gzip", "", []string{file(packed(t, segment), "__transaction_state-0", "1.log.gz")}, id},
		{"another topic", "", []string{file(segment, "orders-0", "1.log")}, ""},
		{"-topic", "", []string{"-topic", "__transaction_state", file(segment, "orders-0", "1.log")}, id},
		{"-topic, stdin", string(segment), []string{"-topic=__transaction_state", "-"}, id},
		{"snapshot", "", []string{file(snapshot, "7-1.checkpoint")}, broker},
		{"frame", produced(t, "__transaction_state", segment), []string{"-"}, id},
		{"frame of another topic", produced(t, "orders", segment), []string{"-"}, ""},
		{"frame, -topic", produced(t, "orders", segment), []string{"-topic=__transaction_state", "-"}, ""},
	} {
		code, out, stderr := kafkawire(c.stdin, append([]string{"records"}, c.args...)...)
		if code != 0 || stderr != "" || !strings.Contains(out, c.want) || c.want == "" && strings.Contains(out, "{") {
			t.Errorf("%s: exit %d, %s%.500s", c.name, code, stderr, out)
		}
	}
	// A capture before a segment doesn't change the segment's topic.
	capture := file([]byte(produced(t, "orders", segment)), "capture.jsonl")
	if _, out, _ := kafkawire("", "records", "-topic=__transaction_state", capture, file(segment, "1.log")); strings.Count(out, id) != 12 {
		t.Errorf("%s", out)
	}
	if code, _, stderr := kafkawire("", "records", "-topic", "orders", "-"); code != 1 || !strings.Contains(stderr, "-topic \"orders\": want an internal topic") {
		t.Errorf("exit %d, %s", code, stderr)
	}
}

// produced returns a line of a capture with a Produce request for a topic.
func produced(t *testing.T, topic string, batches []byte) string {
	t.Helper()
	m, err := layout.For(fastcodec.Produce, false, 7)
	if err != nil {
		t.Fatal(err)
	}
	body, err := m.AppendFromJSON(nil, fmt.Appendf(nil, `{"transactionalId":null,"acks":1,"timeoutMs":1,"topicData":[{"name":%q,"partitionData":[{"index":0,"records":%q}]}]}`,
		topic, base64.StdEncoding.EncodeToString(batches)))
	if err != nil {
		t.Fatal(err)
	}
	raw := fastcodec.Raw(body)
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 7}, &raw)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("{\"conn\":0,\"seq\":0,\"dir\":\"c2s\",\"t\":1,\"key\":0,\"version\":7,\"frame\":\"%x\"}\n", frame)
}

// TestMalformedMessages: they are shown as bytes, with what is wrong. Types that only later
// releases have are bytes without an error.
func TestMalformedMessages(t *testing.T) {
	for _, c := range []struct{ topic, key, value, want string }{
		{"__consumer_offsets", "0002000167", "", `key=GroupMetadataKey v0 {"group":"g"} value=null`},
		{"__consumer_offsets", "000200071b5b324ae280ae", "", `key=GroupMetadataKey v0 {"group":"\u001b[2J\u202e"} value=null`},
		{"__consumer_offsets", "00020001", "", `key=0x00020001 error="GroupMetadataKey v0: group: needs 1 byte, has 0 (offset 0)" value=null`},
		{"__consumer_offsets", "000200016768", "", `key=0x000200016768 error="GroupMetadataKey v0: 1 byte after the last field (offset 3)" value=null`},
		{"__consumer_offsets", "00", "0000", `key=0x00 error="record of __consumer_offsets: short input: want a record type" value=0x0000 error="record of __consumer_offsets: short input: want a record type"`},
		{"__consumer_offsets", "", "0000", `key=null value=0x0000 error="record of __consumer_offsets: short input: want a record type"`},
		{"__consumer_offsets", "0002000167", "00", `key=GroupMetadataKey v0 {"group":"g"} value=0x00 error="record of __consumer_offsets: short input: want a version"`},
		{"__consumer_offsets", "0002000167", "0063", `key=GroupMetadataKey v0 {"group":"g"} value=0x0063 error="GroupMetadataValue v99: unsupported version: want 0 to 4"`},
		{"__consumer_offsets", "0063000167", "0000", `key=0x0063000167 value=0x0000`},
		{"__consumer_offsets", "ffff000167", "0000", `key=0xffff000167 value=0x0000`},
		{"__cluster_metadata", "", "01140000", `key=null value=NoOpRecord v0 {}`},
		{"__cluster_metadata", "00", "01140000", `key=0x00 value=NoOpRecord v0 {}`},
		{"__cluster_metadata", "", "01", `key=null value=0x01 error="record of __cluster_metadata: short input: want a record type"`},
		{"__cluster_metadata", "", "02140000", `key=null value=0x02140000 error="frame of __cluster_metadata v2: unsupported version: want 1"`},
		{"__cluster_metadata", "", "01ffff7f0000", `key=null value=0x01ffff7f0000 error="record of __cluster_metadata: malformed varint: want a record type"`},
		{"__cluster_metadata", "", "01630000", `key=null value=0x01630000`},
	} {
		var key, value []byte
		if c.key != "" {
			key = conform.Unhex(c.key)
		}
		if c.value != "" {
			value = conform.Unhex(c.value)
		}
		code, out, stderr := kafkawire(string(oneBatch(t, 1, key, value)), "records", "-topic", c.topic, "-")
		if code != 0 || stderr != "" || !strings.Contains(out, " "+c.want+"\n") {
			t.Errorf("exit %d, %s%s, want %s", code, stderr, out, c.want)
		}
	}
}

// oneBatch returns a batch that contains the same record several times.
func oneBatch(t *testing.T, n int, key, value []byte) []byte {
	t.Helper()
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	for range n {
		b.Append(0, key, value)
	}
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// TestDamagedMessages: whatever is in a record, the command lists all of them.
func TestDamagedMessages(t *testing.T) {
	random := rand.New(rand.NewPCG(15, 6))
	for _, file := range append(glob(t, segmentsDir+"*/*.log"), glob(t, segmentsDir+"*/*.checkpoint")...) {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		topic, _, _ := strings.Cut(filepath.Base(filepath.Dir(file)), "-")
		for range testenv.Scale(6, 100) {
			spoiled := bytes.Clone(data)
			for range 1 + random.IntN(20) {
				spoiled[random.IntN(len(spoiled))] = byte(random.IntN(256))
			}
			for _, flag := range []string{"-json", "-bytes=0"} {
				if code, _, _ := kafkawire(string(spoiled), "records", "-topic", topic, flag, "-"); code > 1 {
					t.Fatalf("%s: exit %d", file, code)
				}
			}
		}
	}
}
