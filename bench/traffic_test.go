package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gopacket/gopacket/layers"

	"github.com/kafkawire/kafkawire/fastcodec/tap"
	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

var captureFile = flag.String("capture", "", "use the frames of `FILE` in place of the recorded ones")

// recorded returns the frames of real traffic that both codecs read and write alike.
func recorded(b *testing.B) []frame {
	all, err := traffic(*captureFile)
	if err != nil {
		b.Fatal(err)
	}
	return comparableFrames(b, "recorded", all)
}

// traffic returns the frames of a capture: packets, or JSON lines in the form of
// testdata/captures. "" stands for the recorded connections there.
func traffic(name string) (frames []sample.Frame, err error) {
	if name == "" {
		return sample.Recorded()
	}
	if name, err = filepath.Abs(name); err != nil {
		return nil, err
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in := bufio.NewReader(file)
	if magic, err := in.Peek(4); err == nil && talk.IsPackets(magic) {
		t := talk.Talk{Message: func(m *tap.Message) {
			if m.Err == nil && m.Key.HasVersion(m.Version) {
				frames = append(frames, tapped(m))
			}
		}}
		err = t.AddPackets(in)
		t.Close()
		return frames, err
	}
	var captured []conform.Capture
	err = conform.EachLine(name, func(line []byte) error {
		captured = append(captured, conform.Capture{})
		return json.Unmarshal(line, &captured[len(captured)-1])
	})
	return sample.Captured(captured), err
}

// tapped returns a message of a packet capture as a frame.
func tapped(m *tap.Message) sample.Frame {
	payload := bytes.Clone(m.Payload)
	return sample.Frame{Name: m.Key.String(), Key: m.Key, Version: m.Version, Response: m.Response,
		Payload: payload, Body: payload[len(payload)-len(m.Body):]}
}

// TestTraffic: a packet capture has the same messages as the recorded connection.
func TestTraffic(t *testing.T) {
	root, err := conform.Root()
	if err != nil {
		t.Fatal(err)
	}
	lines := filepath.Join(root, "testdata/captures/sarama.jsonl.gz")
	want, err := traffic(lines)
	if err != nil {
		t.Fatal(err)
	}
	captured, err := conform.Captures()
	if err != nil {
		t.Fatal(err)
	}
	var packets talktest.Capture
	conns := map[int]*talktest.Conn{}
	at := time.Unix(1700000000, 0)
	for _, c := range captured {
		if c.File != filepath.Base(lines) {
			continue
		}
		if conns[c.Conn] == nil {
			conns[c.Conn] = packets.Dial(at, fmt.Sprintf("10.0.0.1:%d", 40000+len(conns)), "10.0.0.2:9092")
		}
		at = at.Add(time.Millisecond)
		conns[c.Conn].Say(at, c.Response(), c.Frame)
	}
	file := filepath.Join(t.TempDir(), "traffic.pcap")
	var out bytes.Buffer
	if err := packets.Write(&out, layers.LinkTypeEthernet, false); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	got, err := traffic(file)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, f := range want {
		counts[string(f.Body)]++
	}
	for _, f := range got {
		counts[string(f.Body)]--
	}
	for body, n := range counts {
		if n != 0 {
			t.Errorf("%d messages more in the lines than in the packets: %.50x", n, body)
		}
	}
	if len(got) < 100 || !(&frame{got[0]}).alike() {
		t.Errorf("%d messages", len(got))
	}
}
