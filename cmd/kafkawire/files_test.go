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
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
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
	for _, command := range []string{"talk", "explain", "json", "records", "replay", "verify", "page"} {
		if code, stdout, stderr := kafkawire(joined, command, "-"); code != 1 || !strings.Contains(stdout+stderr, "the time goes back") {
			t.Errorf("%s: exit code %d, %s", command, code, stderr)
		}
	}
}

func TestGapWithinAFileFails(t *testing.T) {
	_, thirds := ringOf()
	const fileHeader = 24
	gap := pcap(t, thirds[0]) + pcap(t, thirds[2])[fileHeader:]
	for _, command := range []string{"talk", "explain", "json", "records", "verify", "page"} {
		if code, stdout, stderr := kafkawire(gap, command, "-"); code != 1 || stdout == "" || !strings.Contains(stderr, "not all requests and responses could be read") {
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

var frameCommands = [][]string{{"records"}, {"replay", "-repeat=0"}, {"verify"}}

// conversationAt returns the packets of n exchanges, with a step between frames.
func conversationAt(start time.Duration, broker string, n int, step time.Duration) []talktest.Packet {
	c := talktest.Capture{Cut: func() int { return 20 }}
	at := time.Unix(1.8e9, 0).Add(start)
	x := c.Dial(at, "10.0.0.1:40000", broker)
	for i := range 2 * n {
		x.Say(at.Add(time.Duration(i+1)*step), i%2 == 1, frameOf([]string{produceV1, notLeaderV1}[i%2]))
	}
	return c.Packets
}

func pcapOf(t *testing.T, packets ...[]talktest.Packet) string {
	t.Helper()
	return pcap(t, &talktest.Capture{Packets: slices.Concat(packets...)})
}

// wantFrames checks how many frames verify finds in files.
func wantFrames(t *testing.T, name string, code, frames int, stdin string, files ...string) {
	t.Helper()
	got, out, errs := kafkawire(stdin, append([]string{"verify"}, files...)...)
	if got != code || !strings.Contains(out, fmt.Sprintf("verify: %d frames", frames)) || code == 0 && errs != "" {
		t.Errorf("%s: exit code %d, want %d and %d frames\n%s%s", name, got, code, frames, out, errs)
	}
}

// wantApart checks that verify finds a number of frames in files, exits with 0, and warns of just one file.
func wantApart(t *testing.T, apart string, frames int, stdin string, files ...string) {
	t.Helper()
	code, out, errs := kafkawire(stdin, append([]string{"verify"}, files...)...)
	if code != 1 || !strings.Contains(out, fmt.Sprintf("verify: %d frames", frames)) || !strings.HasPrefix(errs, "kafkawire: "+apart) || strings.Count(errs, ": read apart") != 1 {
		t.Errorf("exit code %d, want 1, %d frames and an error of %s\n%s%s", code, frames, apart, out, errs)
	}
}

// firstSaid returns the index of the first packet whose Said is n.
func firstSaid(packets []talktest.Packet, n int) int {
	return slices.IndexFunc(packets, func(p talktest.Packet) bool { return p.Said == n })
}

// beyondLookahead returns a pcap that is longer than what is read ahead. Records without a TCP
// segment precede its packets.
func beyondLookahead(pcap string) string {
	padding := make([]byte, 16+1024)
	copy(padding, pcap[24:32]) // the time of the first packet
	padding[9], padding[13] = 4, 4
	return pcap[:24] + strings.Repeat(string(padding), maxLookahead/1024) + pcap[24:]
}

func TestCommandsReadRotatedFilesAsOneCapture(t *testing.T) {
	whole, thirds := ringOf()
	a, b := saved(t, pcap(t, thirds[0])), saved(t, string(packed(t, []byte(pcap(t, thirds[1])))))
	empty, header := saved(t, ""), saved(t, pcapOf(t))
	for _, command := range frameCommands {
		want := succeed(t, pcap(t, whole), append(command, "-")...)
		if got := succeed(t, pcap(t, thirds[2]), append(command, "-", empty, a, header, b)...); got != want {
			t.Errorf("%s:\n%swant\n%s", command, got, want)
		}
	}
	for _, broker := range []string{"10.0.0.9:9092", "10.0.0.9:7000"} {
		for _, step := range []time.Duration{time.Millisecond, time.Minute} {
			packets := conversationAt(0, broker, 2, step)
			for i := 4; i < len(packets); i++ {
				wantFrames(t, fmt.Sprint(broker, step, i), 0, 4, pcapOf(t, packets[i:]), "-", saved(t, pcapOf(t, packets[:i])))
			}
		}
	}
}

func TestEachBrokerHasItsOwnSeriesOfFiles(t *testing.T) {
	one, two := conversationAt(0, "10.0.0.8:7000", 4, time.Second), conversationAt(time.Second, "10.0.0.9:7000", 4, time.Second)
	files := []string{saved(t, pcapOf(t, one[:10])), saved(t, pcapOf(t, one[10:])), saved(t, pcapOf(t, two[:10])), saved(t, pcapOf(t, two[10:]))}
	wantFrames(t, "two brokers", 0, 16, "", files...)
	wantFrames(t, "each file twice", 0, 32, "", slices.Repeat(files, 2)...)
}

func TestCapturesThatDoNotContinueEachOtherStayApart(t *testing.T) {
	all := conversationAt(0, "10.0.0.9:9092", 6, time.Second)
	between := func(from, to int) string { // exchanges
		return saved(t, pcapOf(t, slices.DeleteFunc(slices.Clone(all), func(p talktest.Packet) bool {
			second := int(p.At.Unix() - 1.8e9)
			return second <= 2*from || second > 2*to
		})))
	}
	early, late := between(0, 2), between(3, 6)
	wantApart(t, late, 10, "", early, late)
	wantApart(t, late, 10, "", late, between(0, 1), between(1, 2))
	wantFrames(t, "the same file twice", 0, 8, "", early, early)
	wantFrames(t, "an overlap", 0, 10, "", early, between(1, 4))
	wantFrames(t, "an empty file", 1, 10, "", early, saved(t, ""), late)
	wantFrames(t, "a file without frames", 1, 4, "", early, saved(t, pcapOf(t, conversationAt(5*time.Second, "10.0.0.8:9092", 0, 0))))

	// Errors show the order.
	missing, request := filepath.Join(t.TempDir(), "missing"), frameOf(produceV1 + "\x00")[:20]
	cut := func(at time.Duration) string {
		var c talktest.Capture
		c.Dial(time.Unix(1.8e9, 0).Add(at), "10.0.0.1:40000", "10.0.0.9:9092").Say(time.Unix(1.8e9, 0).Add(at), false, request)
		return saved(t, pcap(t, &c))
	}
	second, first := cut(time.Second), cut(0)
	for _, command := range frameCommands {
		_, _, errs := kafkawire("", append(command, second, missing, first)...)
		if at := []int{0, strings.Index(errs, second), strings.Index(errs, missing), strings.Index(errs, first)}; !slices.IsSorted(at) {
			t.Errorf("%s:\n%s", command, errs)
		}
	}
}

func TestIdleConnectionDoesNotJoinCapturesAcrossAPause(t *testing.T) {
	busy, idle := conversationAt(0, "10.0.0.9:9092", 4, time.Second), conversationAt(0, "10.0.0.8:9092", 2, time.Second)
	of := func(packets []talktest.Packet, exchange int) []talktest.Packet {
		return slices.DeleteFunc(slices.Clone(packets), func(p talktest.Packet) bool { return (int(p.At.Unix()-1.8e9)-1)/2 != exchange })
	}
	again := of(idle, 1)
	for i := range again {
		again[i].At = again[i].At.Add(time.Minute)
	}
	early, late := saved(t, pcapOf(t, of(busy, 0), of(idle, 0))), saved(t, pcapOf(t, of(busy, 2)))
	wantApart(t, late, 10, "", early, late, saved(t, pcapOf(t, of(busy, 3), again)))
}

func TestLargePipeIsReadApartFromLaterCaptures(t *testing.T) {
	testenv.NeedMemory(t)
	all := conversationAt(0, "10.0.0.9:9092", 3, time.Second)
	second := firstSaid(all, 2)
	third := firstSaid(all, 4)
	first, late := pcapOf(t, all[:second]), saved(t, pcapOf(t, all[third:]))
	large := beyondLookahead(first)
	wantApart(t, late, 4, large, late, "-")
	wantApart(t, late, 4, first+large[24:], "-", late) // what is read ahead has the connection, too
	wantFrames(t, "it continues a file", 0, 6, pcapOf(t, all[second:third])+beyondLookahead(pcapOf(t, all[third:]))[24:], "-", saved(t, first))
}

func TestLossBetweenAdjoiningFilesIsAnError(t *testing.T) {
	packets := conversationAt(0, "10.0.0.9:7000", 3, time.Millisecond)
	kept := slices.DeleteFunc(packets, func(p talktest.Packet) bool { return p.Said == 2 })
	i := firstSaid(kept, 3)
	wantFrames(t, "a request", 1, 5, "", saved(t, pcapOf(t, kept[:i])), saved(t, pcapOf(t, kept[i:])))
}

func TestCaptureThatIsReadWholeIsNoErrorIfItsTimeGoesBack(t *testing.T) {
	one, two := conversationAt(0, "10.0.0.8:9092", 4, time.Second), conversationAt(0, "10.0.0.9:9092", 4, time.Second)
	wantFrames(t, "two brokers", 0, 16, pcapOf(t, one, two), "-")
	for i := len(one) / 2; i < len(one); i++ {
		one[i].At = one[i].At.Add(-time.Hour)
	}
	wantFrames(t, "the clock is set back", 0, 8, pcapOf(t, one), "-")

	// A response crosses the client's reset, and its port is used again.
	var c talktest.Capture
	for _, at := range []time.Time{time.Unix(1.7e9, 0), time.Unix(1.6e9, 0)} {
		x := c.Dial(at, "10.0.0.1:40000", "10.0.0.7:9092")
		x.Say(at, false, frameOf(produceV1))
		x.Reset(at, false)
		x.Say(at.Add(time.Millisecond), true, frameOf(notLeaderV1))
	}
	wantFrames(t, "closed connections", 0, 10, pcapOf(t, two, c.Packets), "-")
}

func TestHostsThatShareAConnectionHaveTheirOwnSeriesOfFiles(t *testing.T) {
	shared, own := conversationAt(0, "10.0.0.8:7000", 4, time.Second), conversationAt(-time.Second/2, "10.0.0.9:7000", 4, time.Second)
	for _, late := range []time.Duration{-time.Microsecond, time.Microsecond} { // the second host's clock
		one, two := slices.Clone(shared), slices.Concat(shared, own)
		for i := range two {
			two[i].At = two[i].At.Add(late)
		}
		slices.SortStableFunc(two, func(a, b talktest.Packet) int { return a.At.Compare(b.At) })
		for _, rotation := range []time.Duration{2200 * time.Millisecond, 2700 * time.Millisecond} {
			var files []string
			for _, packets := range [][]talktest.Packet{one, two} {
				i := slices.IndexFunc(packets, func(p talktest.Packet) bool { return p.At.Sub(shared[0].At) > rotation })
				files = append(files, saved(t, pcapOf(t, packets[:i])), saved(t, pcapOf(t, packets[i:])))
			}
			wantFrames(t, fmt.Sprint(late, rotation), 0, 24, "", files...)
		}
	}
}

func TestFileCanBeginWithASegmentThatHasOvertakenAnother(t *testing.T) {
	packets := conversationAt(0, "10.0.0.9:7000", 2, time.Second)
	i := firstSaid(packets, 3)
	late := packets[i]
	rest := slices.Concat(packets[i+1:i+2], []talktest.Packet{late}, packets[i+2:])
	if len(rest[0].Payload) == 0 || rest[0].Said != 3 {
		t.Fatal("the frame has only one segment")
	}
	wantFrames(t, "whole", 0, 4, pcapOf(t, packets[:i], rest), "-")
	wantFrames(t, "rotated", 0, 4, "", saved(t, pcapOf(t, packets[:i])), saved(t, pcapOf(t, rest)))
}

// What is read ahead of the pipe has only the idle connection. The busy one shows that there was a pause.
func TestLargePipeIsNotJoinedToALaterCapture(t *testing.T) {
	testenv.NeedMemory(t)
	idle := conversationAt(0, "10.0.0.8:9092", 2, time.Second)
	busy := conversationAt(10*time.Second, "10.0.0.9:9092", 3, time.Second)
	again := slices.Clone(idle[firstSaid(idle, 2):])
	for i := range again {
		again[i].At = again[i].At.Add(time.Minute)
	}
	const fileHeader = 24
	first := pcapOf(t, idle[:firstSaid(idle, 2)]) + beyondLookahead(pcapOf(t, busy[:firstSaid(busy, 2)]))[fileHeader:]
	second := saved(t, pcapOf(t, busy[firstSaid(busy, 4):], again))
	code, out, errs := kafkawire(first, "verify", "-", second)
	if code != 1 || !strings.Contains(errs, "read apart") {
		t.Errorf("exit code %d, want 1 and an error:\n%s%s", code, out, errs)
	}
}
