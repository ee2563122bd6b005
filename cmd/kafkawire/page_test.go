package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// TestPage: a page is written for a name, for frames, and for a frame that ends early.
func TestPage(t *testing.T) {
	capture := "../../testdata/captures/librdkafka.jsonl.gz"
	for i, test := range []struct {
		args []string
		want string // in the page
	}{
		{[]string{"describequorum"}, `name="v" value="2" checked`},
		{[]string{"-version", "1", "55"}, `name="v" value="1" checked`},
		{[]string{"DescribeQuorumResponse"}, "<h1>DescribeQuorum</h1>"},
		{[]string{"VotersRecord"}, "<h1>VotersRecord</h1>"},
		{[]string{"-line", "13", capture}, `data-name="MetadataRequest"`},
		{[]string{capture}, "<h1>Kafka frames</h1>"},
		{[]string{"-bytes", "0000000c271000010000000700026162"}, `["part","Request",`},
		{[]string{"-bytes", "0000000a00000007000000000000"}, `value="LeaveGroup v1 to v2"`},
		{[]string{"-sample", "OffsetCommitValue", "-version", "3"}, `"frames":[[{"version":3,`},
		{[]string{"-bytes", apiVersions35, "-response", "-key=18", "-version=4"}, `"frames":[[{"version":0,`},
	} {
		file := filepath.Join(t.TempDir(), "page.html")
		code, out, err := kafkawire("", append([]string{"page"}, test.args...)...)
		if code != 0 || !strings.Contains(out, test.want) {
			t.Errorf("%s: exit %d, %s, no %s", test.args, code, err, test.want)
		}
		if i > 0 && !testenv.Long() {
			continue
		}
		if code, _, err := kafkawire("", append([]string{"page", "-o", file}, test.args...)...); code != 0 {
			t.Errorf("%s: exit %d, %s", test.args, code, err)
		}
		if text, err := os.ReadFile(file); err != nil || string(text) != out {
			t.Errorf("%s: -o writes another page, %v", test.args, err)
		}
	}
}

func TestPageOfACutFrameIsWrittenAndFails(t *testing.T) {
	file := filepath.Join(t.TempDir(), "page.html")
	code, _, stderr := kafkawire("", "page", "-o", file, "-bytes", "00000015003700020000000000000002036162")
	if text, err := os.ReadFile(file); code != 1 || !strings.Contains(string(text), `"fault":"incomplete frame`) {
		t.Errorf("exit %d, %s, %v", code, stderr, err)
	}
}

// TestPageOfGuess: a response can be another message than the page shows.
func TestPageOfGuess(t *testing.T) {
	if out := succeed(t, "", "page", "-bytes", "0000000a00000007000000000000"); !strings.Contains(out, "The request is unknown. Responses of ") {
		t.Error("the page doesn't say that it guesses")
	}
}

// TestPageOfTwo: a NAME doesn't hide frames that are given, too.
func TestPageOfTwo(t *testing.T) {
	for _, flag := range []string{"-bytes", "-sample"} {
		if code, _, err := kafkawire("", "page", flag, "Heartbeat", "Fetch"); code != 1 || !strings.Contains(err, "FILE") {
			t.Errorf("%s: exit %d, %s", flag, code, err)
		}
	}
}

func TestPageAll(t *testing.T) {
	testenv.Load(t)
	dir := filepath.Join(t.TempDir(), "atlas")
	code, out, _ := kafkawire("", "page", "-all", dir)
	index := filepath.Join(dir, "index.html")
	text, err := os.ReadFile(index)
	if code != 0 || err != nil || !strings.Contains(out, index) {
		t.Errorf("exit %d, %v, %s", code, err, out)
	}
	if strings.Contains(string(text), "<dialog") {
		t.Error("the pages take pasted bytes, but there is no codec.js")
	}
}
