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
			if !strings.Contains(out, " cut\n") && !strings.Contains(stderr, "incomplete frame") {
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

// TestGuessedJSON: a guess among equals is said on stderr.
func TestGuessedJSON(t *testing.T) {
	code, out, stderr := kafkawire("", "json", "-bytes", "0000000a00000007000000000000")
	if code != 0 || !strings.Contains(out, `"name":"Heartbeat"`) || !strings.Contains(stderr, "Heartbeat response v3 is a guess") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
	if _, _, stderr := kafkawire("", "json", "-key", "EndTxn", "-bytes", "0000000a00000007000000000000"); stderr != "" {
		t.Error(stderr)
	}
}

// oddProduce is a Produce v7 request with a line break in the topic's name.
const oddProduce = "0000002a0000000700000007000163ffffffff00007530000000010003610a620000000100000000000000026869"
