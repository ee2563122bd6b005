package main

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

const natNote = "before and after NAT"

// withCopies returns packets as a host with a published port sees them on all its interfaces.
// Each is followed by a copy with the address of a container.
func withCopies(packets []talktest.Packet) (all []talktest.Packet) {
	for _, p := range packets {
		inner := p
		inner.Conn = &talktest.Conn{Client: p.Conn.Client, Broker: netip.AddrPortFrom(netip.MustParseAddr("172.17.0.2"), p.Conn.Broker.Port())}
		all = append(all, p, inner)
	}
	return all
}

// producers returns the packets of clients that connect at the same time, and each produce three records.
func producers(clients ...string) []talktest.Packet {
	var c talktest.Capture
	at := time.Unix(1.8e9, 0)
	for _, client := range clients {
		x := c.Dial(at, client, "10.0.0.9:9092")
		x.Say(at, false, conform.Unhex(wrapperProduce))
		x.Say(at.Add(time.Millisecond), true, wrapperResponse)
	}
	return c.Packets
}

func TestCommandsSayOnceThatNATDoublesConnections(t *testing.T) {
	plain := producers("10.0.0.1:40000", "10.0.0.2:40000")
	doubled := withCopies(plain)
	var bridged, masqueraded []talktest.Packet
	for _, p := range producers("172.17.0.3:40000") {
		bridged = append(bridged, p, p)
		outer := p
		outer.Conn = &talktest.Conn{Client: netip.MustParseAddrPort("10.0.0.1:40000"), Broker: p.Conn.Broker}
		masqueraded = append(masqueraded, p, outer)
	}
	var web talktest.Capture
	web.Dial(plain[0].At, "10.0.0.1:40001", "10.0.0.9:80").Say(plain[0].At, false, []byte("GET / HTTP/1.1\r\n\r\n"))
	for _, c := range []struct {
		name, file string
		notes      int
	}{
		{"all interfaces", pcapOf(t, doubled), 1},
		{"a client in a container", pcapOf(t, masqueraded), 1},
		{"without the handshake", pcapOf(t, withCopies(producers("10.0.0.1:40000")[3:])), 1},
		{"from between two copies", pcapOf(t, withCopies(producers("10.0.0.1:40000"))[1:]), 1},
		{"one interface", pcapOf(t, plain), 0},
		{"a bridge, which keeps the addresses", pcapOf(t, bridged), 0},
		{"only another protocol crosses NAT", pcapOf(t, withCopies(web.Packets), plain), 0},
	} {
		for _, command := range []string{"talk", "talk -errors", "talk -json", "explain", "json", "json -line 2", "page", "records", "records -count", "records -json", "replay -repeat 0", "verify"} {
			code, out, stderr := kafkawire(c.file, append(strings.Fields(command), "-")...)
			said, want := stderr, c.notes
			if strings.HasPrefix(command, "talk") {
				said, want = out, 0
			}
			if code != want || strings.Count(said, natNote) != c.notes || strings.Count(out+stderr, "capture on one interface") != c.notes {
				t.Errorf("%s, %s: want %d notes; exit %d, %s%.2000s", c.name, command, c.notes, code, stderr, out)
			}
		}
	}

	half := slices.IndexFunc(doubled, func(p talktest.Packet) bool { return p.Said == 1 }) // at the first response
	code, out, stderr := kafkawire("", "records", written(t, []byte(pcapOf(t, doubled[:half]))), written(t, []byte(pcapOf(t, doubled[half:]))))
	if code != 1 || strings.Count(stderr, natNote) != 1 || !strings.Contains(out, " 12 records") {
		t.Errorf("two files: want one note, and the records of both copies; exit %d, %s%s", code, stderr, out)
	}
	file := pcapOf(t, doubled)
	if _, _, stderr := kafkawire(file[:len(file)-1], "records", "-"); strings.Count(stderr, natNote) != 1 {
		t.Errorf("a file that ends within a packet: %s", stderr)
	}
}

func TestTalkSaysThatNATDoublesFailedConnections(t *testing.T) {
	var c talktest.Capture
	at := time.Unix(1.8e9, 0)
	x := c.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
	c.Packets = c.Packets[:1]
	x.Reset(at, true)
	if out := succeed(t, pcapOf(t, withCopies(c.Packets)), "talk", "-"); strings.Count(out, natNote) != 1 {
		t.Error(out)
	}
}

func TestNoteOfOneDirectionNamesFilterAndInterface(t *testing.T) {
	packets := slices.DeleteFunc(producers("10.0.0.1:40000"), func(p talktest.Packet) bool { return p.Broker })
	out := succeed(t, pcapOf(t, packets), "talk", "-")
	for _, want := range []string{"only one direction", `"dst port"`, "sidecar", "one interface"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}
