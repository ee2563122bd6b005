// The command as its user sees it: outputs held to golden files, written anew with
// "go test ./cmd/kafkawire -update".

package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/jsonline"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

var update = flag.Bool("update", false, "write the golden files")

// kafkawire runs the command.
func kafkawire(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, err bytes.Buffer
	code = run(args, strings.NewReader(stdin), &out, &err)
	return code, out.String(), err.String()
}

const (
	// An ApiVersions answer of error 35, at version 0.
	apiVersions35 = "0000000a00000007002300000000"
	tlsHello      = "16030102000100"
)

// TestOutput has a golden file for each of these.
func TestOutput(t *testing.T) {
	captures, reference := "../../testdata/captures/", "testdata/reference.jsonl"
	tests := []struct {
		name  string
		stdin string
		args  []string
	}{
		{"help", "", []string{"help"}},
		{"help-replay", "", []string{"help", "replay"}},
		{"help-explain", "", []string{"explain", "-h"}},
		{"help-page", "", []string{"page", "-h"}},
		{"help-json", "", []string{"json", "-h"}},
		{"help-encode", "", []string{"encode", "-h"}},
		{"help-verify", "", []string{"verify", "-h"}},
		{"help-records", "", []string{"records", "-h"}},
		{"help-talk", "", []string{"talk", "-h"}},
		{"help-apis", "", []string{"apis", "-h"}},
		{"help-schema", "", []string{"schema", "-h"}},
		{"unknown-command", "", []string{"explian"}},
		{"unknown-flag", "", []string{"explain", "-nope"}},

		{"explain-sample", "", []string{"explain", "-sample", "DescribeQuorum", "-version", "2"}},
		{"explain-sample-kind", "", []string{"explain", "-sample", "ApiVersions", "-version", "3", "-kind", "response"}},
		{"explain-sample-data", "", []string{"explain", "-sample", "VotersRecord"}},
		{"explain-sample-record", "", []string{"explain", "-sample", "OffsetCommitValue", "-version", "1"}},
		{"explain-sample-header", "", []string{"explain", "-sample", "RequestHeader", "-version", "1"}},
		{"explain-sample-unknown", "", []string{"explain", "-sample", "DescribeQorum"}},
		{"explain-sample-version", "", []string{"explain", "-sample", "DescribeQuorum", "-version", "9999"}},
		{"explain-line", "", []string{"explain", captures + "librdkafka.jsonl.gz", "-line", "13"}},
		{"explain-line-unknown", "", []string{"explain", "-line", "9000", captures + "librdkafka.jsonl.gz"}},
		{"explain-data-line", "", []string{"explain", "-line", "2", reference}},
		{"explain-verdict-line", "", []string{"explain", "-line", "3", reference}},
		{"explain-stdin-hex", "0000 000a  0012 0002\n0000 0007 ffff ff", []string{"explain", "-"}},
		{"explain-binary", "\x00\x00\x00\x0a\x00\x12\x00\x02\x00\x00\x00\x07\xff\xff", []string{"explain", "-"}},
		{"explain-two-frames", "0000000a0012000200000007ffff\n0000000a0012000100000008ffff\n", []string{"explain", "-"}},
		{"explain-second-frame", "0000000a0012000200000007ffff\n0000000a0012000100000008ffff\n", []string{"explain", "-", "-line", "2"}},
		{"explain-response", "", []string{"explain", "-response", "-key", "18", "-version", "2", "-bytes", "000000140000000700000000000100120000000500000000"}},
		{"explain-response-by-name", "", []string{"explain", "-response", "-key", "apiversions", "-version", "3", "-bytes", apiVersions35}},
		{"explain-response-without-key", "", []string{"explain", "-response", "-bytes", apiVersions35}},
		{"explain-key-of-request", "", []string{"explain", "-key", "18", "-bytes", apiVersions35}},
		{"explain-unknown-key", "", []string{"explain", "-bytes", "0000000c271000010000000700026162"}},
		{"explain-unknown-version", "", []string{"explain", "-bytes", "000000100001270f000000070004616263640102"}},
		{"explain-cut", "", []string{"explain", "-bytes", "00000015003700020000000000000002036162"}},
		{"explain-broken", "", []string{"explain", "-bytes", "0000000e000300000000000700007fffffff"}},
		{"explain-null", "", []string{"explain", "-bytes", "0000000e00030000000000070000ffffffff"}},
		{"explain-short", "", []string{"explain", "-bytes", "000000020003"}},
		{"explain-tls", "", []string{"explain", "-bytes", tlsHello}},
		{"explain-negative-size", "", []string{"explain", "-bytes", "ffffffff00030000"}},
		{"explain-no-input", "", []string{"explain"}},
		{"explain-empty", "", []string{"explain", "-"}},
		{"explain-bad-hex", "", []string{"explain", "-bytes", "0g"}},
		{"explain-compressed-records", "", []string{"explain", captures + "librdkafka.jsonl.gz", "-line", "105"}},
		{"explain-control-records", "", []string{"explain", captures + "librdkafka.jsonl.gz", "-line", "398"}},
		{"explain-wrapped-records", "", []string{"explain", "-bytes", wrapperProduce}},
		{"explain-broken-records", "", []string{"explain", "-bytes", brokenProduce}},
		{"explain-no-file", "", []string{"explain", "no-such-file"}},
		{"explain-no-flag", "", []string{"explain", "0000000a0012000200000007ffff"}},
		{"explain-no-quotes", "", []string{"explain", "-bytes", "0000", "000a"}},
		{"explain-later-version", "", []string{"explain", "-key", "Fetch", "-version", "9999", "-bytes", "0000000a00000007000000000000"}},
		{"explain-no-size", "0012 0002 0000 0007 ffff", []string{"explain", "-"}},
		{"explain-one-fits", "", []string{"explain", "-bytes", "AAAAQwAAAAIAAAAAAAIAAAABCjEyNy4wLjAuMQAASpQHcmFjay0xABd2bVl3MlVib1lBdmJoN2RrVVc3Q29nAAAAAQEAAAA="}},
		{"explain-several-fit", "", []string{"explain", "-bytes", "[0 0 0 10 0 0 0 7 0 0 0 0 0 0]"}},
		{"explain-none-fits", "", []string{"explain", "-response", "-bytes", "0000000b0000000700000000000000"}},
		{"explain-conversation", "00000019001a0001000000070001630001740000000000000001000001 0000000a00000007000000000000", []string{"explain", "-"}},
		{"explain-http", "HTTP/1.1 400 Bad Request\r\n", []string{"explain", "-"}},
		{"explain-path", "", []string{"explain", "-path", "Topics[*].Partitions[0].LeaderId", captures + "three-nodes.jsonl.gz"}},
		{"explain-path-unknown", "", []string{"explain", "-path", "Topics.LeadrId", captures + "three-nodes.jsonl.gz"}},

		{"page-unknown-name", "", []string{"page", "DescribeQorum"}},
		{"page-unknown-version", "", []string{"page", "-version", "9999", "DescribeQuorum"}},
		{"page-no-input", "", []string{"page"}},
		{"page-all-with-name", "", []string{"page", "-all", "atlas", "Fetch"}},
		{"page-tls", "", []string{"page", "-bytes", tlsHello}},

		{"json-line", "", []string{"json", captures + "librdkafka.jsonl.gz", "-line", "13"}},
		{"json-tags", "", []string{"json", "-bytes", "00000015003700020000000700000209026162070001010000"}},
		{"json-int64", "", []string{"json", "-line", "4", reference}},
		{"json-unknown-key", "", []string{"json", "-bytes", "0000000c271000010000000700026162"}},
		{"json-unknown-response", "", []string{"json", "-response", "-key", "10000", "-version", "1", "-bytes", "0000000600000007abcd"}},
		{"json-api-versions-ahead", "", []string{"json", "-bytes", "0000000e0012270f000000070001610002ff"}},
		{"json-error-35", "", []string{"json", "-response", "-key", "18", "-version", "9999", "-bytes", apiVersions35}},
		{"json-not-utf8", "", []string{"json", "-bytes", "00000013000c00000000000700000001ff000000010000"}},
		{"json-several", "0000000a0012000200000007ffff\n000000020003\n0000000a0012000100000008ffff\n", []string{"json", "-"}},
		{"json-bad-line", `{"conn":0}` + "\n" + `{"conn":0,"dir":"c2s","key":18,"version":2,"frame":"0000000a0012000200000007ffff"}` + "\n" + `{"conn"`, []string{"json", "-"}},
		{"json-verdict", "", []string{"json", "-line", "1", reference}},
		{"encode-sample", lines(
			`{"api":12,"name":"Heartbeat","kind":"request","version":4,"headerVersion":2,"bodyAt":99,"header":{"requestApiKey":12,"requestApiVersion":4,"correlationId":1,"clientId":null,"unknownTags":[{"tag":7,"data":"AQ=="}]},"body":{"groupId":"g","generationId":-1,"memberId":"m","groupInstanceId":null},"trailing":"AP8="}`,
			`{"api":10000,"kind":"request","version":1,"header":{"requestApiKey":10000,"requestApiVersion":1,"correlationId":7,"clientId":"ab"},"opaque":"AQI="}`,
			`{"api":18,"kind":"response","version":0,"header":{"correlationId":7},"body":{"errorCode":35,"apiKeys":[]}}`,
		), []string{"encode", "-"}},
		{"encode-errors", lines(
			``,
			`{"api":12}`,
			`{"api":12,"kind":"request","version":0,"header":{},"body":{}}`,
			heartbeat(`"groupId":"g","generationId":1`),
			heartbeat(`"groupId":"g","generationId":1,"memberId":"m","more":1`),
			heartbeat(`"groupId":null,"generationId":1,"memberId":"m"`),
			heartbeat(`"groupId":"g","generationId":1.5,"memberId":"m"`),
			heartbeat(`"groupId":"g","generationId":2147483648,"memberId":"m"`),
			heartbeat(`"groupId":"g","generationId":"1","memberId":"m"`),
			heartbeat("\"groupId\":\"\xff\",\"generationId\":1,\"memberId\":\"m\""),
			heartbeat(`"groupId":"\ud800","generationId":1,"memberId":"m"`),
			heartbeat(`"groupId":"g","groupId":"g","generationId":1,"memberId":"m"`),
			heartbeat(`"groupId":"g","generationId":1,"memberId":"m","unknownTags":[{"tag":1,"data":""}]`),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"version":0`, `"version":3`, 1),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"version":0`, `"version":9999`, 1),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"kind"`, `"headerVersion":2,"kind"`, 1),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"kind"`, `"name":"Fetch","kind"`, 1),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"kind"`, `"tralling":"","kind"`, 1),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"kind"`, `"opaque":"","kind"`, 1),
			strings.Replace(heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`), `"kind":"request"`, `"kind":"answer"`, 1),
			heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`)+" {}",
			heartbeat(`"groupId":"g","generationId":1,"memberId":"m"`),
		), []string{"encode", "-"}},

		{"apis", "", []string{"apis"}},
		{"schema-message", "", []string{"schema", "DescribeQuorumResponse"}},
		{"schema-api-version", "", []string{"schema", "Produce", "-version", "13"}},
		{"schema-header", "", []string{"schema", "RequestHeader"}},
		{"schema-topic", "", []string{"schema", "__share_group_state"}},
		{"schema-unknown", "", []string{"schema", "Nope"}},
		{"schema-unknown-version", "", []string{"schema", "-version", "9999", "FetchRequest"}},

		{"records-batches", "", []string{"records", "-batches", segmentFile}},
		{"records-internal-topic", "", []string{"records", segmentsDir + "__share_group_state-0/00000000000000000000.log"}},
		{"records-internal-topic-json", "", []string{"records", "-json", transactionSegment}},
		{"records-count", "", []string{"records", "-count", captures + "sarama-old.jsonl.gz", segmentFile}},
		{"records-capture", captured(wrapperProduce) + captured(brokenProduce) + "{}\n", []string{"records", "-"}},
		{"records-capture-json", captured(wrapperProduce) + captured(brokenProduce), []string{"records", "-json", "-"}},
		{"records-no-file", "", []string{"records"}},
		{"records-packets", conversations(t), []string{"records", "-"}},
		{"records-missing-file", "", []string{"records", "no-such-file"}},
		{"records-bad-flags", "", []string{"records", "-json", "-count", "-"}},

		{"explain-packets", conversations(t), []string{"explain", "-key", "produce", "-response", "-"}},
		{"explain-packets-path", conversations(t), []string{"explain", "-line", "2", "-path", "topics.name", "-"}},
		{"explain-packets-none", conversations(t), []string{"explain", "-key", "heartbeat", "-"}},
		{"explain-packets-cut", conversations(t)[:1000], []string{"explain", "-path", "clientid", "-"}},
		{"explain-packets-malformed", malformed(t), []string{"explain", "-path", "correlationid", "-"}},
		{"explain-packets-line", conversations(t), []string{"explain", "-line", "-1", "-"}},
		{"json-packets", conversations(t), []string{"json", "-kind", "request", "-"}},
		{"json-packets-errors", unprintable(t), []string{"json", "-"}},
		{"json-choice", "", []string{"json", "-key", "DescribeQuorum", "-response", captures + "java-admin.jsonl.gz"}},
		{"talk-packets", conversations(t), []string{"talk", "-"}},
		{"talk-json", conversations(t), []string{"talk", "-json", "-"}},
		{"talk-errors", conversations(t), []string{"talk", "-errors", "-"}},
		{"talk-slow", "", []string{"talk", "-slow", "100ms", "-client", "rd-", "-api", "fetch,Produce,FindCoordinator", captures + "librdkafka.jsonl.gz"}},
		{"talk-capture", "", []string{"talk", captures + "kafkajs.jsonl.gz"}},
		{"talk-cut", conversations(t)[:1000], []string{"talk", "-errors", "-"}},
		{"talk-no-file", "", []string{"talk"}},
		{"talk-no-capture", "hello", []string{"talk", "-"}},
		{"talk-no-frames", `{"api":12}`, []string{"talk", "-"}},
		{"talk-bad-port", "", []string{"talk", "-port", "9092,x", "-"}},
		{"talk-bad-time", "", []string{"talk", "-slow", "200", "-"}},
		{"talk-unknown-client", conversations(t), []string{"talk", "-client", "nobody", "-"}},
		{"talk-api-only", conversations(t), []string{"talk", "-api", "Produce", "-"}},
		{"talk-bad-api", "", []string{"talk", "-api", "Prodduce", "-"}},

		{"verify-captures", "", []string{"verify", captures + "librdkafka.jsonl.gz", captures + "sarama.jsonl.gz"}},
		{"verify-opaque", unknownCapture, []string{"verify", "-"}},
		{"verify-allow-opaque", unknownCapture, []string{"verify", "-allow-opaque", "-"}},
		{"verify-damaged", lines(
			`not JSON`, `{"a":1}`, `{"frame":"00"}`, `{"conn":0,"seq":0,"dir":"c2s","t":0.1,"key":3,"version":0,"frame":"0g"}`,
			`{"conn":0,"seq":1,"dir":"c2s","t":0.1,"key":3,"version":1,"frame":"0000000e00030000000000070000ffffffff"}`,
			`{"conn":0,"seq":2,"dir":"c2s","t":0.1,"key":3,"version":0,"frame":"0000000e00030000000000070000ffffffff"}`,
			`{"conn":0,"seq":3,"dir":"s2c","t":0.1,"key":12,"version":0,"frame":"00000006000000070000"}`,
			`{"conn":1,"seq":4,"dir":"s2c","t":0.1,"key":12,"version":0,"frame":"00000006000000070000"}`,
			`{"name":"VotersRecord","version":0,"flavor":"","bytes":"0000","body":{}}`,
			`{"api":3,"name":"Metadata","kind":"request","version":0,"change":"","bytes":"00","accepted":true,"left":0,"body":{},"again":"00"}`,
			`{"api":3,"name":"Metadata","kind":"request","version":0,"change":"","bytes":"00000000","accepted":false,"error":"E"}`,
			`{"api":3,"name":"Metadata","kind":"request","version":0,"change":"","bytes":"0000000001","accepted":true,"left":0,"body":{"topics":[]},"again":"00000000"}`,
			`{"api":3,"name":"Metadata","kind":"request","version":0,"change":"","bytes":"00000000","accepted":true,"left":0,"body":{"topics":[]},"again":"0000000000"}`,
			`{"magic":2,"codec":"none"}`,
		), []string{"verify", "-"}},
		{"verify-no-file", "", []string{"verify"}},
		{"verify-packets", conversations(t), []string{"verify", "-"}},
		{"verify-empty", "", []string{"verify", "-"}},
		{"replay-mismatch", lines(
			`{"conn":0,"seq":0,"dir":"c2s","t":0.1,"key":18,"version":2,"frame":"0000000a0012000200000007ffff"}`,
			`{"conn":0,"seq":1,"dir":"c2s","t":0.1,"key":3,"version":4,"frame":"0000000f00030004000000070000ffffffff02"}`,
			`{"conn":0,"seq":2,"dir":"c2s","t":0.1,"key":3,"version":0,"frame":"0000000e00030000000000070000ffffffff"}`,
			`{"conn":0,"seq":3,"dir":"c2s","t":0.1,"key":10000,"version":1,"frame":"0000000c271000010000000700026162"}`,
			`{"conn":0,"seq":4,"dir":"c2s"}`,
		), []string{"replay", "-repeat", "0", "-"}},
		{"replay-bad-repeat", "", []string{"replay", "-repeat", "-1"}},
	}
	seen := map[string]bool{}
	for _, test := range tests {
		if seen[test.name] {
			t.Fatalf("two tests are named %s", test.name)
		}
		seen[test.name] = true
		t.Run(test.name, func(t *testing.T) {
			code, out, err := kafkawire(test.stdin, test.args...)
			err = goldenWording(t).Replace(err)
			golden(t, test.name, fmt.Sprintf("exit %d\n-- stdout\n%s-- stderr\n%s", code, out, err))
		})
	}
}

// noSuchFile returns this system's words for a missing file.
func noSuchFile(t *testing.T) string {
	t.Helper()
	_, err := os.Open("no-such-file")
	if !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("got %v, want a missing file", err)
	}
	return errors.Unwrap(err).Error()
}

const unknownCapture = `{"conn":0,"seq":0,"dir":"c2s","t":0.1,"key":10000,"version":1,"frame":"0000000c271000010000000700026162"}`

func lines(all ...string) string { return strings.Join(all, "\n") + "\n" }

// heartbeat is a line of a Heartbeat v0 request.
func heartbeat(body string) string {
	return `{"api":12,"kind":"request","version":0,"header":{"requestApiKey":12,"requestApiVersion":0,"correlationId":7,"clientId":"c"},"body":{` + body + `}}`
}

// golden compares text with a golden file.
func golden(t *testing.T, name, text string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if *update {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(want) != text {
		t.Errorf("%s differs: got\n%s", file, text)
	}
}

// TestExitCodes: 0 with nothing on stderr, or 1 with the reason.
func TestExitCodes(t *testing.T) {
	for _, file := range glob(t, "testdata/*.golden") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		head, _, _ := strings.Cut(string(text), "\n")
		if head != "exit 0" && head != "exit 1" {
			t.Errorf("%s: %s, want 0 or 1", file, head)
		}
		_, stderr, _ := strings.Cut(string(text), "-- stderr\n")
		if (head == "exit 0") != (stderr == "") && !strings.Contains(file, "opaque") {
			t.Errorf("%s: %s, but stderr is %q", file, head, stderr)
		}
		if strings.Contains(string(text), "goroutine ") || strings.Contains(string(text), "panic") {
			t.Errorf("%s has a stack trace", file)
		}
	}
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %v, %d files", pattern, err, len(files))
	}
	return files
}

// replaySummary matches the summary of the embedded captures.
var replaySummary = `\nDecoded 2404 recorded frames and encoded them again: 0 differ\.\nPer frame: 0 allocations; decode [1-9]\d* ns, .*\n` +
	`The recordings use 67 of the \d+ APIs .*\n` +
	`Verified 419 of 419 record batches and built the 303 uncompressed ones again,\nusing ` + vector.InUse().String() + `: 303 are equal\.\n`

func TestReplayOfEmbeddedCaptures(t *testing.T) {
	code, out, err := kafkawire("", "replay")
	summary := regexp.MustCompile(`^` + replaySummary + `$`)
	if code != 0 || !summary.MatchString(err) {
		t.Fatalf("exit %d, stderr %q", code, err)
	}
	all := strings.Split(strings.TrimSpace(out), "\n")
	if len(all) != 142+4 {
		t.Errorf("%d lines, want a head, 142 rows, two rules and a total", len(all))
	}
	want := regexp.MustCompile(`^all 142 +2404 +526419( +\d+){3} +0 +2 +0 +0$`)
	if last := all[len(all)-1]; !want.MatchString(last) {
		t.Errorf("total is %q, want %s", last, want)
	}
	for _, line := range all {
		if cells := strings.Fields(line); len(cells) == 11 && (slices.Contains(cells[4:7], "0") || slices.Contains(cells[4:7], "-")) {
			t.Errorf("a time is missing: %s", line)
		}
		if len(line) > 120 {
			t.Errorf("a line of %d characters: %s", len(line), line)
		}
	}
}

// TestNodesOfThePage: every node of the page that the project began with.
func TestNodesOfThePage(t *testing.T) {
	file, err := os.Open("../../fastcodec/layout/testdata/describe-quorum-tree.tsv")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	trees := map[string][]string{}
	for _, kind := range []string{"request", "response"} {
		code, out, stderr := kafkawire("", "explain", "-sample", "DescribeQuorum", "-version", "2", "-kind", kind)
		if code != 0 || stderr != "" {
			t.Fatalf("exit %d, stderr %q", code, stderr)
		}
		trees[kind] = strings.Split(strings.TrimSuffix(out, "\n"), "\n")
	}
	nodes := 0
	for rows := bufio.NewScanner(file); rows.Scan(); {
		f := strings.Split(rows.Text(), "\t")
		if f[0] == "message" {
			continue
		}
		var offset, size int
		fmt.Sscan(f[4], &offset)
		fmt.Sscan(f[5], &size)
		want := f[1]
		if f[2] != "" {
			want += " " + f[2]
		}
		if f[3] != "" {
			want += " = " + f[3]
		}
		want += fmt.Sprintf(" [0x%04x, %dB]", offset, size)
		if len(trees[f[0]]) == 0 {
			t.Fatalf("the %s has no node for %s", f[0], want)
		}
		if got := strings.TrimLeft(trees[f[0]][0], "|+- "); got != want {
			t.Errorf("%s: got %s, want %s", f[0], got, want)
		}
		trees[f[0]] = trees[f[0]][1:]
		nodes++
	}
	if left := len(trees["request"]) + len(trees["response"]); nodes != 76 || left != 0 {
		t.Errorf("%d nodes, %d more in the trees; want 76", nodes, left)
	}
}

// eachLine calls do for every line of a gzip'd file.
func eachLine(t *testing.T, name string, do func(n int, text []byte)) {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	s := bufio.NewScanner(z)
	for s.Buffer(nil, input.MaxSize); s.Scan(); {
		n++
		do(n, s.Bytes())
	}
	if s.Err() != nil {
		t.Fatal(s.Err())
	}
}

// TestSamplesAreTheSmallestVectors: for every message at every version.
func TestSamplesAreTheSmallestVectors(t *testing.T) {
	pairs := 0
	eachLine(t, vectorsDir+"vectors.jsonl.gz", func(n int, text []byte) {
		if !bytes.Contains(text, []byte(`"flavor":"smallest"`)) {
			return
		}
		f, err := capture.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		m, err := layout.For(f.Key, f.Response, f.Version)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := capture.Smallest(m); err != nil || !bytes.Equal(got.Data, f.Data) {
			t.Errorf("%s: %x, %v, want %x", f.Title(), got.Data, err, f.Data)
		}
		pairs++
	})
	known := 0
	for key := range fastcodec.APIKeys() {
		lowest, highest, _ := key.Versions()
		known += 2 * int(highest-lowest+1)
	}
	if pairs != known {
		t.Errorf("%d messages, want %d", pairs, known)
	}
}

// TestJSONAndBack: what json prints, encode makes frames of again.
func TestJSONAndBack(t *testing.T) {
	for _, file := range testenv.Sample(append(glob(t, "../../testdata/captures/*.jsonl.gz"), vectorsDir+"vectors.jsonl.gz")) {
		var want strings.Builder
		eachLine(t, file, func(n int, text []byte) {
			l, err := jsonline.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&want, "%x\n", l.Hex("frame"))
		})
		code, text, stderr := kafkawire("", "json", file)
		if code != 0 {
			t.Fatalf("%s: json: exit %d: %s", file, code, stderr)
		}
		code, got, stderr := kafkawire(text, "encode", "-")
		if code != 0 {
			t.Fatalf("%s: encode: exit %d: %s", file, code, stderr)
		}
		if got != want.String() {
			t.Errorf("%s: the frames are others", file)
		}
	}
}
