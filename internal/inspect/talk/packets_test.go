package talk_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gopacket/gopacket/layers"

	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/testdata"
)

// frame is a line of a capture in testdata.
type frame struct {
	Conn         int
	Dir          string
	Key, Version int16
	T            float64
	Frame        string
	bytes        []byte
}

func (f *frame) response() bool { return f.Dir == "s2c" }

func (f *frame) at() time.Time { return time.UnixMicro(int64(f.T * 1e6)) }

// captures returns the frames of the captures in testdata.
func captures(t testing.TB) map[string][]frame {
	all := map[string][]frame{}
	files, err := fs.Glob(testdata.Captures, "captures/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		f, err := testdata.Captures.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		z, err := gzip.NewReader(f)
		if err != nil {
			t.Fatal(err)
		}
		for d := json.NewDecoder(z); d.More(); {
			var x frame
			if err := d.Decode(&x); err != nil {
				t.Fatal(err)
			}
			if x.bytes, err = hex.DecodeString(x.Frame); err != nil {
				t.Fatal(err)
			}
			all[name] = append(all[name], x)
		}
	}
	return all
}

// listener collects what a Talk reports.
type listener struct {
	talk.Talk
	untimed bool
	said    []string
	ended   []string
}

func newListener() *listener {
	l := &listener{}
	l.Exchanged = func(x *talk.Exchange) {
		if l.untimed {
			x.At, x.Latency = time.Time{}, 0
		}
		l.said = append(l.said, fmt.Sprintf("%d: %v v%d %d -> %d %v %v %q %v%v", x.At.UnixMicro(), x.Key, x.Version, x.Request, x.Response, x.Latency, x.Topics.Names(), x.Group, x.Answer, x.Errors))
	}
	l.Ended = func(c *talk.Conn) {
		l.ended = append(l.ended, strings.TrimSpace(c.Ending+" "+strconv.FormatBool(c.Failed)))
	}
	return l
}

// read reads a capture as a pcap.
func (l *listener) read(t testing.TB, c *talktest.Capture) {
	t.Helper()
	var b bytes.Buffer
	if err := c.Write(&b, layers.LinkTypeEthernet, false); err != nil {
		t.Fatal(err)
	}
	if err := l.ReadPackets(bufio.NewReader(&b)); err != nil {
		t.Fatal(err)
	}
}

// packets returns a capture of the packets in which frames are sent.
func packets(frames []frame, cut func() int) *talktest.Capture {
	c := &talktest.Capture{Cut: cut}
	conns := map[int]*talktest.Conn{}
	for i := range frames {
		f := &frames[i]
		if conns[f.Conn] == nil {
			conns[f.Conn] = c.Dial(f.at(), fmt.Sprintf("10.0.0.1:%d", 40000+f.Conn), "10.0.0.2:9092")
		}
		conns[f.Conn].Say(f.at(), f.response(), f.bytes)
	}
	return c
}

// heard returns what a Talk reports of frames.
func heard(frames []frame, untimed bool) *listener {
	l := newListener()
	l.untimed = untimed
	for i := range frames {
		l.Frame(frames[i].Conn, frames[i].response(), frames[i].at(), frames[i].bytes)
	}
	l.Close()
	return l
}

// TestPacketsLikeFrames: whatever the segments of the packets, and their order, a Talk reports
// the same exchanges as for the frames themselves.
func TestPacketsLikeFrames(t *testing.T) {
	for name, frames := range captures(t) {
		want, untimed := heard(frames, false), heard(frames, true)
		if len(want.said) < len(frames)/2 {
			t.Errorf("%s: %d exchanges of %d frames", name, len(want.said), len(frames))
		}
		r := rand.New(rand.NewPCG(1, 2))
		for _, most := range []int{100, 1 << 20, 1448, 10}[:testenv.Scale(1, 4)] {
			c := packets(frames, func() int { return 1 + r.IntN(most) })
			got := newListener()
			got.read(t, c)
			if !slices.Equal(got.said, want.said) {
				t.Errorf("%s, segments of up to %d bytes: %s", name, most, difference(got.said, want.said))
			}
			c.Shake(r)
			got = newListener()
			got.untimed = true // requests that are sent in a row can arrive together
			got.read(t, c)
			if !slices.Equal(got.said, untimed.said) {
				t.Errorf("%s, shaken segments of up to %d bytes: %s", name, most, difference(got.said, untimed.said))
			}
			if most == 100 && (got.Stats.Reordered == 0 || got.Stats.Repeated == 0 || got.Stats.Gaps > 0) {
				t.Errorf("%s, shaken: %+v", name, got.Stats)
			}
		}
	}
}

// difference returns the first strings that differ.
func difference(got, want []string) string {
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			return fmt.Sprintf("%d, want %d; at %d:\n%q, want\n%q", len(got), len(want), i, got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
		}
	}
	return ""
}

// TestLostSegments: with one of 200 segments missing, a Talk reports every exchange that isn't in
// a gap, and with the right latency.
func TestLostSegments(t *testing.T) {
	exchanges, missed, gaps := 0, 0, 0
	for name, frames := range captures(t) {
		for seed := range uint64(5) {
			r := rand.New(rand.NewPCG(seed, 2))
			c := packets(frames, func() int { return 1 + r.IntN(100) })
			damaged := c.Lose(r, 200)
			got := newListener()
			got.read(t, c)
			gaps += got.Stats.Gaps
			want := heard(whole(frames, damaged), false)
			for _, x := range want.said {
				if strings.Contains(x, "response") {
					continue // that is damaged
				}
				exchanges++
				if i := slices.Index(got.said, x); i < 0 {
					missed++
					t.Logf("%s, seed %d: missed %s", name, seed, x)
				} else {
					got.said[i] = ""
				}
			}
		}
	}
	t.Logf("%d exchanges outside of %d gaps, %d missed", exchanges, gaps, missed)
	if missed > 0 || gaps < 100 {
		t.Errorf("%d exchanges missed, with %d gaps", missed, gaps)
	}
}

// whole returns the frames that have no byte in the lost segments, without the responses to
// requests that have.
func whole(frames []frame, lost []talktest.Packet) (left []frame) {
	type id struct {
		port   int
		number int32
	}
	damaged := map[id]bool{} // frames by their position, and their responses by correlation id
	for i := range lost {
		damaged[id{int(lost[i].Conn.Client.Port()), int32(lost[i].Said)}] = true
	}
	said, unasked := map[int]int32{}, map[id]bool{}
	for _, f := range frames {
		port := 40000 + f.Conn
		n := said[port]
		said[port]++
		if f.response() {
			if !damaged[id{port, n}] && !unasked[id{port, int32(binary.BigEndian.Uint32(f.bytes[4:]))}] {
				left = append(left, f)
			}
		} else if damaged[id{port, n}] {
			unasked[id{port, int32(binary.BigEndian.Uint32(f.bytes[8:]))}] = true
		} else {
			left = append(left, f)
		}
	}
	return left
}

// TestLinks: a Talk reads packets of each link type, and both kinds of files.
func TestLinks(t *testing.T) {
	for _, to := range []string{"10.0.0.2:9092", "[2001:db8::2]:9092"} {
		var c talktest.Capture
		x := c.Dial(time.Unix(1e9, 0), strings.Replace(to, "9092", "40000", 1), to)
		x.Say(time.Unix(1e9, 0), false, askAll)
		x.Say(time.Unix(1e9, 0), true, noTopics)
		for _, link := range []layers.LinkType{layers.LinkTypeEthernet, layers.LinkTypeNull, layers.LinkTypeRaw, 12, layers.LinkTypeLinuxSLL, layers.LinkTypeLinuxSLL2} {
			for _, vlan := range []bool{false, true} {
				var b bytes.Buffer
				if err := c.Write(&b, link, vlan); err != nil {
					t.Fatal(err)
				}
				readAll(t, fmt.Sprintf("%v, VLAN %v, %s", link, vlan, to), &b)
			}
		}
		var b bytes.Buffer
		if err := c.WriteNg(&b); err != nil {
			t.Fatal(err)
		}
		readAll(t, "pcapng", &b)
	}
}

// readAll checks that a file has one exchange.
func readAll(t *testing.T, name string, file io.Reader) {
	l := newListener()
	if err := l.ReadPackets(bufio.NewReader(file)); err != nil || len(l.said) != 1 {
		t.Errorf("%s: %q, %v", name, l.said, err)
	}
}

// TestConnections: a Talk tells connections apart, whatever the capture has of their beginnings
// and ends.
func TestConnections(t *testing.T) {
	at := time.Unix(1e9, 0)
	talk := func(x *talktest.Conn) {
		x.Say(at, false, askAll)
		x.Say(at, true, noTopics)
	}
	const client, broker = "10.0.0.1:40000", "10.0.0.2:9092"
	for _, test := range []struct {
		name      string
		ports     []uint16
		play      func(c *talktest.Capture)
		exchanges int
		ended     int
		other     uint16 // a port that gets no Kafka requests
	}{
		{name: "ports used again after the end", exchanges: 2, ended: 2, play: func(c *talktest.Capture) {
			for range 2 {
				x := c.Dial(at, client, broker)
				talk(x)
				x.Close(at, false)
			}
		}},
		{name: "ports used again after a reset", exchanges: 2, ended: 2, play: func(c *talktest.Capture) {
			for range 2 {
				x := c.Dial(at, client, broker)
				talk(x)
				x.Reset(at, false)
				x.Say(at, true, noTopics) // was on its way
			}
		}},
		{name: "ports used again, without an end", exchanges: 2, ended: 2, play: func(c *talktest.Capture) {
			talk(c.Dial(at, client, broker))
			c.First += 12345
			talk(c.Dial(at, client, broker))
		}},
		{name: "begun before the capture", exchanges: 1, ended: 1, play: func(c *talktest.Capture) { talk(c.Join(client, broker)) }},
		{name: "begun before the capture, at another port", exchanges: 1, ended: 1, play: func(c *talktest.Capture) {
			x := c.Join(client, "10.0.0.2:1234")
			x.Say(at, true, noTopics)
			talk(x)
		}},
		{name: "another port", exchanges: 1, ended: 1, play: func(c *talktest.Capture) { talk(c.Dial(at, client, "10.0.0.2:1234")) }},
		{name: "not one of the ports", ports: []uint16{9092}, play: func(c *talktest.Capture) { talk(c.Dial(at, client, "10.0.0.2:1234")) }},
		{name: "no Kafka", other: 443, play: func(c *talktest.Capture) {
			c.Dial(at, client, "10.0.0.2:443").Say(at, false, []byte("\x16\x03\x01\x02\x00\x01\x00\x01"))
		}},
	} {
		c := new(talktest.Capture)
		test.play(c)
		l := newListener()
		l.Ports = test.ports
		l.read(t, c)
		if len(l.said) != test.exchanges || len(l.ended) != test.ended {
			t.Errorf("%s: %q, %q; want %d exchanges and %d ends", test.name, l.said, l.ended, test.exchanges, test.ended)
		}
		if others := len(l.Stats.Others); test.other == 0 && others > 0 || test.other > 0 && l.Stats.Others[test.other].Conns != 1 {
			t.Errorf("%s: %d other ports", test.name, others)
		}
	}
}

// TestLimits: a Talk follows and holds only so much at a time, and counts the rest.
func TestLimits(t *testing.T) {
	testenv.Load(t)
	var c talktest.Capture
	at := time.Unix(1e9, 0)
	for i := range talk.MaxConns + 10 {
		c.Dial(at, fmt.Sprintf("10.0.%d.%d:40000", i>>8, i&255), "10.1.0.1:9092")
		c.Packets = c.Packets[:i+1]
	}
	l := newListener()
	l.read(t, &c)
	if n := l.Stats.Others[9092].Conns; l.Stats.Crowded != 10 || n != talk.MaxConns {
		t.Errorf("%d connections followed, %d too many", n, l.Stats.Crowded)
	}

	l = newListener()
	l.Frame(1, false, at, askAll)
	l.Frame(1, true, at, noTopics)
	l.Fill()
	l.Frame(1, false, at, askAll)
	l.Close()
	if len(l.said) != 1 || l.Stats.Skipped != len(askAll) {
		t.Errorf("%q, %d bytes skipped", l.said, l.Stats.Skipped)
	}
}
