package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func recorded(t *testing.T) []conform.Capture {
	t.Helper()
	all, err := conform.Captures()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestInputForms: a frame in any form, from a file and from the command line, is shown like the
// same frame in binary.
func TestInputForms(t *testing.T) {
	for _, c := range recorded(t)[:40] {
		code, want, stderr := kafkawire(string(c.Frame), "explain", "-")
		if code != 0 || want == "" {
			t.Fatalf("%s: exit %d, %s", &c, code, stderr)
		}
		for form, text := range map[string]string{
			"hex":    hex.EncodeToString(c.Frame),
			"0x":     fmt.Sprintf("% #x", []byte(c.Frame)),
			"dump":   hex.Dump(c.Frame),
			"base64": base64.StdEncoding.EncodeToString(c.Frame),
			"string": fmt.Sprintf("%+q", []byte(c.Frame)),
			"list":   fmt.Sprint([]byte(c.Frame)),
		} {
			for _, args := range [][]string{{"explain", "-"}, {"explain", "-bytes", text}} {
				if _, got, stderr := kafkawire(text, args...); got != want {
					t.Errorf("%s in %s, %.20q: got %s%s, want %s", &c, form, args, got, stderr, want)
				}
			}
		}
	}
}

// TestWithoutSize: the same frames without their size prefix are shown like those with it.
func TestWithoutSize(t *testing.T) {
	for _, c := range recorded(t)[:40] {
		_, want, _ := kafkawire(string(c.Frame), "explain", "-")
		_, got, stderr := kafkawire(string(c.Frame[4:]), "explain", "-")
		if note, tree, _ := strings.Cut(got, "\n"); !strings.Contains(note, "size prefix") || tree != want {
			t.Errorf("%s: got %s%s, want %s", &c, got, stderr, want)
		}
	}
}

// TestDamagedFrames: what can be read is shown, then what is wrong.
func TestDamagedFrames(t *testing.T) {
	testenv.Load(t)
	random := rand.New(rand.NewPCG(1, 2))
	all := recorded(t)
	failed := 0
	for range 1000 {
		c := &all[random.IntN(len(all))]
		frame := bytes.Clone(c.Frame)
		switch random.IntN(3) {
		case 0:
			frame = frame[:4+random.IntN(len(frame)-4)]
		case 1:
			frame[4+random.IntN(len(frame)-4)] ^= byte(1 + random.IntN(255))
		default:
			at := 4 + random.IntN(len(frame)-4)
			frame = append(frame[:at], frame[min(at+1+random.IntN(8), len(frame)):]...)
		}
		code, out, stderr := kafkawire(string(frame), "explain", "-")
		if !strings.Contains(out, " message") || !strings.Contains(out, "+-- size int32 = ") || (code == 0) != (stderr == "") {
			t.Fatalf("%s: %x: exit %d, %s%s", c, frame, code, out, stderr)
		}
		if code != 0 {
			failed++
			whole := strings.Contains(stderr, "wrong checksum") // such a frame can be read to its end
			if !whole && !strings.Contains(out, " cut\n") && !strings.Contains(stderr, "incomplete frame") {
				t.Errorf("%s: %x: the tree doesn't end at the fault: %s%s", c, frame, out, stderr)
			}
		}
	}
	t.Logf("%d of 1000 damaged frames are refused", failed)
	if failed < 500 {
		t.Error("want 500")
	}
}

// TestPaths: values are printed one per line, and a name that no version has is an error.
func TestPaths(t *testing.T) {
	const metadata = "../../testdata/captures/three-nodes.jsonl.gz"
	for _, test := range []struct {
		path, args string
		want       string // the first lines
	}{
		{"Topics[*].Partitions[0].LeaderId", "-sample Metadata -kind response", "0\n"},
		{"brokers.host", metadata, "127.0.0.1\n127.0.0.1\n127.0.0.1\n"},
		{"Brokers[1].NodeId", metadata, "2\n2\n2\n"},
		{"topics.partitions.replicanodes[1]", metadata, ""},
		{"client_id", metadata, "admin\n"},
		{"ApiKeys[0].ApiKey", metadata, "0 Produce\n0 Produce\n"},
		{"TopicData.PartitionData.Records", "-bytes " + oddProduce, "6869\n"},
		{"TopicData.Name", "-bytes " + oddProduce, "a\\u000ab\n"},
		{"TransactionalId", "-bytes " + oddProduce, "null\n"},
		{"ErrorCode", "-key ApiVersions -bytes " + apiVersions35, "35 UNSUPPORTED_VERSION\n"},
	} {
		code, out, stderr := kafkawire("", append([]string{"explain", "-path", test.path}, strings.Fields(test.args)...)...)
		if code != 0 || stderr != "" || !strings.HasPrefix(out, test.want) {
			t.Errorf("%s: exit %d, %.100q, %s, want %q", test.path, code, out, stderr, test.want)
		}
	}
	for path, want := range map[string]string{
		"Topics[*].Partitions[0].LeadrId": "no version of these messages has Topics[*].Partitions[0].LeadrId; the nearest is Topics[*].Partitions[*].LeaderId",
		"LeaderId":                        "the nearest is Topics[*].Partitions[*].LeaderId",
		"Topics":                          "the nearest is Topics[*].TopicId",
		"ClusterId[0]":                    "the nearest is ClusterId",
		"Topics[":                         `-path "Topics[": want names, with indexes in brackets`,
		"Topics[-1]":                      "want names, with indexes in brackets",
	} {
		code, out, stderr := kafkawire("", "explain", "-path", path, "-sample", "Metadata")
		if code != 1 || out != "" || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, %q, %s, want %s", path, code, out, stderr, want)
		}
	}
}

func TestPathFailsIfAVersionLacksTheField(t *testing.T) {
	const (
		v1  = "00000012000300010000000700016100000001000174"
		v12 = "000000230003000c00000008000161000200000000000000000000000000000007027400000000"
	)
	for _, test := range []struct{ frames, stdout, stderr string }{
		{v1, "", "MetadataRequest v1 lacks Topics[*].TopicId, which is only in versions 10-"},
		{v12 + v1, "00000000-0000-0000-0000-000000000007\n", "MetadataRequest v1 lacks"},
		{v12, "00000000-0000-0000-0000-000000000007\n", ""},
		{v12 + "0000000b0003006300000009000161", "00000000-0000-0000-0000-000000000007\n", "MetadataRequest v99 lacks"},
	} {
		code, out, stderr := kafkawire(test.frames, "explain", "-kind", "request", "-path", "Topics[*].TopicId", "-")
		if code != min(len(test.stderr), 1) || out != test.stdout || !strings.Contains(stderr, test.stderr) {
			t.Errorf("%s: exit %d, %q, %s", test.frames, code, out, stderr)
		}
	}
}

func TestPathFailsIfTheLastPageIsMissing(t *testing.T) {
	page := func(cursor string) string {
		return `{"api":75,"kind":"response","version":0,"header":{"correlationId":7},"body":{"throttleTimeMs":0,"topics":[],"nextCursor":` + cursor + "}}\n"
	}
	first, last := page(`{"topicName":"u","partitionIndex":0}`), page("null")
	if code, _, stderr := kafkawire(first, "explain", "-path", "Topics.Name", "-"); code != 1 || !strings.Contains(stderr, "only one page") {
		t.Errorf("exit %d, %s", code, stderr)
	}
	succeed(t, first+last, "explain", "-path", "Topics.Name", "-")
	succeed(t, first, "explain", "-path", "correlation_id", "-")
}

// oddProduce is a Produce v7 request with a line break in the topic's name.
const oddProduce = "0000002a0000000700000007000163ffffffff00007530000000010003610a620000000100000000000000026869"
