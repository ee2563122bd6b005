package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

const (
	produceV1   = "\x00\x00\x00\x01\x00\x00\x00\x07\x00\x02me\x00\x01\x00\x00\x75\x30\x00\x00\x00\x00"
	notLeaderV1 = "\x00\x00\x00\x07\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x01\x00\x00\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
)

// ringOf returns a capture of 9 failed requests in 18 ms, and its thirds. Frames and exchanges
// continue from one third to the next.
func ringOf() (whole *talktest.Capture, thirds [3]*talktest.Capture) {
	whole = &talktest.Capture{Cut: func() int { return 10 }}
	at := time.Unix(1.8e9, 0)
	x := whole.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
	for i := range 9 {
		x.Say(at.Add(time.Duration(2*i)*time.Millisecond), false, frameOf(produceV1))
		x.Say(at.Add(time.Duration(2*i+1)*time.Millisecond), true, frameOf(notLeaderV1))
	}
	for i, n := 0, len(whole.Packets); i < 3; i++ {
		thirds[i] = &talktest.Capture{Packets: whole.Packets[i*n/3 : (i+1)*n/3]}
	}
	return whole, thirds
}

func saved(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "capture")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestTalkReadsFilesInTheOrderOfTheirTimes(t *testing.T) {
	whole, thirds := ringOf()
	_, want, _ := kafkawire(pcap(t, whole), "talk", "-")
	if strings.Count(want, "NOT_LEADER_OR_FOLLOWER t-0") != 9 {
		t.Fatal(want)
	}
	var ng, zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	if _, err := z.Write([]byte(pcap(t, thirds[1]))); err != nil || z.Close() != nil || thirds[0].WriteNg(&ng) != nil {
		t.Fatal("can't write the files")
	}
	a, b, c := saved(t, ng.String()), saved(t, zipped.String()), saved(t, pcap(t, thirds[2]))
	empty, header := saved(t, ""), saved(t, pcap(t, new(talktest.Capture)))
	for _, files := range [][]string{{a, b, c}, {a, c, b}, {b, a, c}, {b, c, a}, {c, a, b}, {c, b, a}, {c, empty, a, header, b}, {"-", b, a}} {
		if code, got, stderr := kafkawire(pcap(t, thirds[2]), append([]string{"talk"}, files...)...); code != 0 || got != want {
			t.Errorf("%q: exit code %d, %s\n%s", files, code, stderr, got)
		}
	}

	// The files after a damaged one are read.
	cut := saved(t, ng.String()[:ng.Len()-5])
	if code, got, stderr := kafkawire("", "talk", c, cut, b); code != 1 || !strings.Contains(stderr, cut+": the file ends within") || !strings.Contains(got, "0.016") {
		t.Errorf("damaged file: exit code %d, %s\n%s", code, stderr, got)
	}
	for other, want := range map[string]string{captureLine(0, "c2s", 0, produceV1): "different clocks", "\x00\x01\x02": "neither a pcap"} {
		if code, got, stderr := kafkawire("", "talk", a, saved(t, other)); code != 1 || got != "" || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit code %d, %s\n%s", other, code, stderr, got)
		}
	}
}

func TestCommandsSayThatTheTimeGoesBack(t *testing.T) {
	_, thirds := ringOf()
	joined := pcap(t, thirds[1]) + pcap(t, thirds[2]) + pcap(t, thirds[0])
	for command, want := range map[string]int{"talk": 0, "explain": 1, "json": 1, "records": 1, "replay": 1, "verify": 1, "page": 1} {
		if code, stdout, stderr := kafkawire(joined, command, "-"); code != want || !strings.Contains(stdout+stderr, "the time goes back") {
			t.Errorf("%s: exit code %d, %s", command, code, stderr)
		}
	}
}

func TestTimesInDumpsGoOn(t *testing.T) {
	for name, secondsOf := range map[string]func(packet int) int{
		"after midnight": func(i int) int { return 86398 + min(i/4, 3) },
		"tcpdump -ttt":   func(i int) int { return map[int]int{8: 3}[i] }, // since the preceding packet
	} {
		var dump strings.Builder
		whole, _ := ringOf()
		for i, p := range whole.Packets {
			const headers = 24 + 16 + 14 // of the file, the packet and Ethernet
			fmt.Fprintf(&dump, "%s IP\n", time.Unix(int64(secondsOf(i)), 0).UTC().Format("15:04:05.000000"))
			ip := pcap(t, &talktest.Capture{Packets: []talktest.Packet{p}})[headers:]
			for at := 0; at < len(ip); at += 16 {
				fmt.Fprintf(&dump, "\t0x%04x:  % x\n", at, ip[at:min(at+16, len(ip))])
			}
		}
		code, stdout, stderr := kafkawire(dump.String(), "talk", "-")
		if code != 0 || strings.Contains(stdout, "goes back") || strings.Count(stdout, " 3.000  #1") < 5 || !strings.Contains(stdout, "Produce v1: 9") {
			t.Errorf("%s: exit code %d, %s\n%s", name, code, stderr, stdout)
		}
	}
}

func captureLine(conn int, dir string, seconds float64, payload string) string {
	return fmt.Sprintf(`{"conn":%d,"seq":0,"dir":%q,"t":%v,"key":0,"version":1,"frame":"%x"}`+"\n", conn, dir, seconds, frameOf(payload))
}

func TestTalkReadsSeveralFilesOfCaptureLines(t *testing.T) {
	asked, answered := captureLine(0, "c2s", 1, produceV1), captureLine(0, "s2c", 1.5, notLeaderV1)
	if _, got, _ := kafkawire("", "talk", saved(t, answered), saved(t, asked)); !strings.Contains(got, "500.0 ms  NOT_LEADER") {
		t.Errorf("one recording:\n%s", got)
	}
	recording := saved(t, asked+captureLine(0, "s2c", 9, notLeaderV1))
	if _, got, _ := kafkawire("", "talk", recording, recording); !strings.Contains(got, "#2 me") || strings.Contains(got, "goes back") {
		t.Errorf("two recordings:\n%s", got)
	}
}

func TestTalkShowsThrottleTimesAndOverdueResponses(t *testing.T) {
	lines := captureLine(0, "c2s", 0, produceV1) + captureLine(0, "s2c", 0, "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x23\x28")
	hung := lines + captureLine(0, "c2s", 0, produceV1) + captureLine(1, "c2s", 22, produceV1)
	for _, test := range []struct {
		input, flag string
		want        []string
	}{
		{lines, "-client=me", []string{"throttled for 9.00 s", "longest throttle time"}},
		{lines, "-errors", []string{"throttled clients in 1 response, for up to 9s"}},
		{lines, "-json", []string{`"throttle":9000`, `"throttled":1,"longestThrottle":9000`}},
		{hung, "-errors", []string{"22.00 s  no response yet  overdue", "no response to Produce for 22s"}},
		{hung, "-slow=20s", []string{"22.00 s  no response yet"}},
		{hung, "-json", []string{`"latency":22000`, `"fault":"overdue"`, `"failed":true`, `"max":22000`}},
	} {
		code, got, _ := kafkawire(test.input, "talk", test.flag, "-")
		for _, want := range test.want {
			if code != 0 || !strings.Contains(got, want) {
				t.Errorf("%s: exit code %d, or no %q:\n%s", test.flag, code, want, got)
			}
		}
	}
}

func TestOtherCommandsSayThatTheyReadCapturesOneByOne(t *testing.T) {
	whole, _ := ringOf()
	file := saved(t, pcap(t, whole))
	for _, command := range []string{"records", "replay", "verify"} {
		for files, want := range map[int]int{1: 0, 2: 1, 3: 1} {
			args := append([]string{command}, slices.Repeat([]string{file}, files)...)
			if code, _, stderr := kafkawire("", args...); code != 0 || strings.Count(stderr, "one by one") != want {
				t.Errorf("%s, %d files: exit code %d, %s", command, files, code, stderr)
			}
		}
	}
}
