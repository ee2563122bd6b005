package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/gopacket/gopacket/layers"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

// conversations returns a pcap in which much goes wrong.
func conversations(t *testing.T) string {
	var c talktest.Capture
	at := time.Unix(1.8e9, 0)
	dial := func(client string) *talktest.Conn { return c.Dial(at, client, "10.0.0.9:9092") }
	ask := func(x *talktest.Conn, key fastcodec.APIKey, version int16, id, body string) {
		at = at.Add(time.Millisecond)
		b := binary.BigEndian.AppendUint32(nil, uint32(key)<<16|uint32(version))
		b = fastcodec.AppendString(append(b, 0, 0, 0, 7), []byte(id))
		x.Say(at, false, frameOf(string(b)+body))
	}
	answer := func(x *talktest.Conn, body string) {
		at = at.Add(12345 * time.Microsecond)
		x.Say(at, true, frameOf("\x00\x00\x00\x07"+body))
	}

	// Names from the network can't control the terminal, or end a line.
	x := dial("10.0.0.1:40000")
	ask(x, fastcodec.Metadata, 1, "evil\x1b[2J\n! 0.000 #1 root", "\x00\x00\x00\x02\x00\x06events\x00\x05\u202ea\n")
	answer(x, "\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\x06events\x00\x00\x00\x00\x00\x00\x03\x00\x05\u202ea\n\x00\x00\x00\x00\x00")
	x.Close(at, false)

	// Many equal errors are counted.
	x = dial("10.0.0.2:40000")
	results := ""
	for partition := range 9 {
		code := "\x00\x06"
		if partition == 4 {
			code = "\x00\x00"
		}
		results += "\x00\x00\x00" + string(rune(partition)) + code + strings.Repeat("\x00", 8)
	}
	ask(x, fastcodec.Produce, 0, "checkout", "\x00\x01\x00\x00\x00\x09\x00\x00\x00\x01\x00\x06events\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00")
	answer(x, "\x00\x00\x00\x01\x00\x06events\x00\x00\x00\x09"+results)
	ask(x, fastcodec.Produce, 0, "checkout", "\x00\x01\x00\x00\x00\x09\x00\x00\x00\x00")
	x.Close(at, true)

	dial("10.0.0.3:40000").Say(at, false, []byte("\x16\x03\x01\x02\x00\x01\x00\x01"))
	c.Dial(at, "10.0.0.3:40001", "10.0.0.9:443").Say(at, false, []byte("GET / HTTP/1.1"))
	x = dial("10.0.0.4:40000")
	ask(x, fastcodec.Fetch, 0, "", "\xff\xff\xff\xff\x00\x00\x01\xf4\x00\x00\x00\x01\x00\x00\x00\x00")

	return pcap(t, &c)
}

// malformed returns a pcap in which the first of two responses is malformed.
func malformed(t *testing.T) string {
	var c talktest.Capture
	at := time.Unix(1.8e9, 0)
	x := c.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
	x.Say(at, false, frameOf("\x00\x03\x00\x00\x00\x00\x00\x01\x00\x02me\x00\x00\x00\x00"))
	x.Say(at, true, frameOf("\x00\x00\x00\x01\x7f\xff\xff\xff\x00\x00\x00\x00"))
	x.Say(at, false, frameOf("\x00\x03\x00\x00\x00\x00\x00\x02\x00\x02me\x00\x00\x00\x00"))
	x.Say(at, true, frameOf("\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00"))
	x.Close(at, false)
	return pcap(t, &c)
}

// unprintable returns a pcap with more requests than errors are reported in a row, none of which
// JSON can show.
func unprintable(t *testing.T) string {
	var c talktest.Capture
	at := time.Unix(1.8e9, 0)
	x := c.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
	for range input.MaxFailures + 100 {
		x.Say(at, false, frameOf("\x00\x03\x00\x00\x00\x00\x00\x01\x00\x02\xff\xff\x00\x00\x00\x00"))
	}
	return pcap(t, &c)
}

func pcap(t *testing.T, c *talktest.Capture) string {
	t.Helper()
	var b bytes.Buffer
	if err := c.Write(&b, layers.LinkTypeEthernet, false); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func frameOf(payload string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

// TestTalkIsPrompt: an exchange is printed before more input is read.
func TestTalkIsPrompt(t *testing.T) {
	t.Parallel() // it mostly waits
	file := conversations(t)
	in, feed := io.Pipe()
	out, printed := io.Pipe()
	go func() {
		run([]string{"talk", "-"}, in, printed, io.Discard)
		printed.Close()
	}()
	// The rest of the file is only written when the first lines were printed.
	half := len(file) / 2
	go io.WriteString(feed, file[:half])
	lines := make([]byte, 300)
	if _, err := io.ReadFull(out, lines); err != nil || !strings.Contains(string(lines), "Metadata v1") {
		t.Errorf("%q, %v", lines, err)
	}
	go func() {
		io.WriteString(feed, file[half:])
		feed.Close()
	}()
	rest, err := io.ReadAll(out)
	if err != nil || !strings.Contains(string(rest), "median") {
		t.Errorf("%q, %v", rest, err)
	}
}
