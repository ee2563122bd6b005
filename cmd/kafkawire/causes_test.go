// Messages must point to the real cause.

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// exchangeLines returns the capture lines of a request and its response.
func exchangeLines(request, response string) string {
	const line = `{"conn":0,"seq":%d,"dir":%q,"t":0,"key":%d,"version":%d,"frame":"%x"}` + "\n"
	return fmt.Sprintf(line, 0, "c2s", request[1], request[3], frameOf(request)) +
		fmt.Sprintf(line, 1, "s2c", request[1], request[3], frameOf(response))
}

func TestTalkMarksARequestWithTrailingBytes(t *testing.T) {
	const (
		header  = "\x00\x2b\x00\x01\x00\x00\x00\x07\x00\x04demo" // ElectLeaders v1
		body    = "\x00\x00\x00\x00\x01\x00\x02t1\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x13\x88"
		success = "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	)
	for _, c := range []struct{ name, request, response, want string }{
		{"healthy", header + body, success, ""},
		{"as many as librdkafka sends", header + body + "1234", success, ""},
		{"one more", header + body + "12345", success, "the request has 5 trailing bytes"},
		{"a stray byte after the header", header + "\x00" + body, success, "the request has 13 trailing bytes"},
		{"Fetch", string(fetchOut[4:]) + "123456", string(fetchIn[4:]), "the request has 6 trailing bytes"},
	} {
		lines := exchangeLines(c.request, c.response)
		marked := c.want != ""
		out := succeed(t, lines, "talk", "-errors", "-")
		if strings.Contains("\n"+out, "\n!") != marked || !strings.Contains(out, c.want) {
			t.Errorf("%s: want the fault %q:\n%s", c.name, c.want, out)
		}
		out = succeed(t, lines, "talk", "-json", "-")
		if strings.Contains(out, `"fault":"`+c.want) != marked || strings.Contains(out, `"errors":1`) != marked {
			t.Errorf("%s: want the fault %q and its count:\n%s", c.name, c.want, out)
		}
	}
}

func TestRecordsAdvisesOnALogThatBeginsLikeASegment(t *testing.T) {
	batch := []byte("\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00A\x00\x00\x00\x00\x02a\x12j\x11\x00\x00\x00\x00\x00\x00" +
		"\x00\x00\x01\xa2\xd1|j\xf3\x00\x00\x01\xa2\xd1|j\xf3\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
		"\x00\x00\x00\x01\x1e\x00\x00\x00\x04k0\x0e{\"n\":0}\x00")
	for _, c := range []struct {
		name, text   string
		code, advice int
	}{
		{"a batch and a frame", logOf(batch, fetchOut), 1, 1},
		{"a frame that passes for an incomplete batch", logOf(batch, frameOf("\x00\x00\x00\x08\x00\x00")), 0, 1},
		{"only batches", logOf(batch, batch), 0, 0},
		{"a batch whose second part passes for a frame", logOf(batch[:8], batch[8:]), 0, 0},
		{"a cut batch", logOf(batch, batch[:40]), 0, 0},
		{"binary", string(batch) + string(fetchOut), 1, 0},
	} {
		for _, command := range []string{"records -", "records -count -", "records -json -"} {
			code, _, stderr := kafkawire(c.text, strings.Fields(command)...)
			if code != c.code || strings.Count(stderr, keepFrames) != c.advice {
				t.Errorf("%s, %s: exit %d, %s", c.name, command, code, stderr)
			}
		}
	}
}

func TestCommandsAskOnlyForFormsThatTheyRead(t *testing.T) {
	const noCapture = "neither a pcap or pcapng nor JSON lines"
	empty := filepath.Join(t.TempDir(), "empty.pcap")
	if err := os.WriteFile(empty, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ text, json, talk string }{
		{"api: 55", "want hex", noCapture},
		{"hello there!", "want hex", noCapture},
		{"4500003c0000400", "odd number of hex digits", "odd number of hex digits"},
		{"[0 0 0 10 0 18 0 999 0 0 0 0]", "want a byte in the list", noCapture},
		{`"\u0000\u0000\ufffd"`, "print the frame in hex", noCapture},
		{"0x0000:  4500 003c 0000 4000\n0x0020:  4006 3cba 7f00 0001\n", "line 2 of the dump", "line 2 of the dump"},
		{" 45 00 00 3c\n 00 00 00 00\n*\n 40 06\n", "use od -v", "use od -v"},
	} {
		expect := func(want string, args ...string) {
			code, out, stderr := kafkawire(c.text, args...)
			if code != 1 || out != "" || !strings.HasPrefix(stderr, "kafkawire: stdin: ") || !strings.Contains(stderr, want) {
				t.Errorf("%s of %q: exit %d, %s; want %s", args, c.text, code, stderr, want)
			}
		}
		expect(c.json, "json", "-")
		expect(c.talk, "talk", "-")
		expect(c.talk, "talk", empty, "-")
		expect("not JSON", "encode", "-")
	}
}

func TestDurationWithoutAUnitSaysSo(t *testing.T) {
	for _, name := range []string{"ask -timeout", "quorum -timeout", "quorum -max-age", "quorum -interval", "proxy -drain", "talk -slow"} {
		code, _, stderr := kafkawire("", strings.Fields(name+" 200")...)
		if code != 1 || !strings.Contains(goldenWording(t).Replace(stderr), "missing unit") {
			t.Errorf("%s: exit %d, %s", name, code, stderr)
		}
		succeed(t, "", strings.Fields(name+" 0 -h")...) // 0 needs no unit
	}
}

// A Kafka 4.4 cluster has returned each code for the cause that the hint must cover.
func TestHintsCoverTheLessObviousCause(t *testing.T) {
	for code, want := range map[fastcodec.ErrorCode]string{
		fastcodec.CodeDuplicateVoter:              "remove the old voter",
		fastcodec.CodeGroupMaxSizeReached:         "group.share.max.size",
		fastcodec.CodeDuplicateBrokerRegistration: "after a restart",
		fastcodec.CodeNotEnoughReplicas:           "transaction coordinator",
		fastcodec.CodeInvalidTransactionTimeout:   "positive",
	} {
		response := string(beatIn[4:13]) + string([]byte{0, byte(code), 0})
		out := succeed(t, exchangeLines(string(beatOut[4:]), response), "talk", "-")
		if !strings.Contains(out, want) {
			t.Errorf("%v: want %q:\n%s", code, want, out)
		}
	}
}
