package talk_test

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/gopacket/gopacket/layers"

	"github.com/kafkawire/kafkawire/internal/inspect/talk"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// files returns small files of packets: a pcap and a pcapng.
func files(t testing.TB) (all [][]byte) {
	var c talktest.Capture
	at := time.Unix(1e9, 0)
	x := c.Dial(at, "10.0.0.1:40000", "10.0.0.2:9092")
	for range 3 {
		x.Say(at, false, askVersions)
		x.Say(at, true, versions())
		x.Say(at, false, request(0, 1, "me", produces))
	}
	x.Close(at, true)
	c.Shake(rand.New(rand.NewPCG(1, 2)))
	var pcap, ng bytes.Buffer
	if err := c.Write(&pcap, layers.LinkTypeEthernet, false); err != nil {
		t.Fatal(err)
	}
	if err := c.WriteNg(&ng); err != nil {
		t.Fatal(err)
	}
	return [][]byte{pcap.Bytes(), ng.Bytes()}
}

// readAny reads any bytes as a file of packets, and prepares all that is printed of it.
func readAny(b []byte) {
	var totals talk.Totals
	l := newListener()
	exchanged := l.Exchanged
	l.Exchanged = func(x *talk.Exchange) {
		exchanged(x)
		totals.Add(x)
	}
	l.Ended = totals.AddConn
	_ = l.ReadPackets(bufio.NewReader(bytes.NewReader(b)))
	totals.Report()
	l.Notes()
}

// TestDamagedFiles: whatever bytes of a file are missing or wrong, ReadPackets returns.
func TestDamagedFiles(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, file := range files(t) {
		for n, step := 0, testenv.Scale(113, 7); n < len(file); n += step {
			readAny(file[:n])
		}
		for range testenv.Scale(30, 500) {
			b := bytes.Clone(file)
			for range 1 + r.IntN(8) {
				from, to := r.IntN(len(b)), r.IntN(len(b))
				switch r.IntN(3) {
				case 0:
					b[to] = byte(r.Uint32())
				case 1:
					b[to] = []byte{0, 1, 127, 128, 255}[r.IntN(5)]
				case 2:
					copy(b[to:], b[from:min(len(b), from+r.IntN(200))])
				}
			}
			readAny(b)
		}
	}
}
