// Package talktest makes packet captures, for tests.
package talktest

import (
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/layers"
	"github.com/gopacket/gopacket/pcapgo"
)

// Capture holds the packets of connections, in the order in which they were captured.
type Capture struct {
	Packets []Packet
	// Cut returns the size of the next segment. If it is nil, segments have 1,448 bytes.
	Cut func() int
	// First is added to the sequence numbers with which connections begin.
	First uint32
}

// Packet is a TCP segment.
type Packet struct {
	At   time.Time
	Conn *Conn
	// Said counts the calls of Say before the one with this segment; -1 if it has no payload.
	Said   int
	Broker bool // it is the broker's
	layers.TCP
}

// Conn is a connection in a Capture.
type Conn struct {
	Client, Broker netip.AddrPort
	capture        *Capture
	said           int
	next           [2]uint32 // sequence numbers of the client and the broker
}

// Join adds a connection whose beginning isn't captured.
func (c *Capture) Join(client, broker string) *Conn {
	// Real connections begin with different sequence numbers. These stay close to an overflow.
	first := c.First + crc32.ChecksumIEEE([]byte(client+broker))%500
	return &Conn{Client: netip.MustParseAddrPort(client), Broker: netip.MustParseAddrPort(broker), capture: c, next: [2]uint32{1<<32 - 1000 + first, 1<<31 + first}}
}

// Dial adds a connection with the packets that open it.
func (c *Capture) Dial(at time.Time, client, broker string) *Conn {
	x := c.Join(client, broker)
	x.add(at, false, layers.TCP{SYN: true})
	x.add(at, true, layers.TCP{SYN: true, ACK: true})
	x.add(at, false, layers.TCP{ACK: true})
	return x
}

// Say adds bytes that the client or the broker sends, and a packet that acknowledges them.
func (x *Conn) Say(at time.Time, broker bool, b []byte) {
	for len(b) > 0 {
		n := 1448
		if x.capture.Cut != nil {
			n = x.capture.Cut()
		}
		n = min(n, len(b))
		x.add(at, broker, layers.TCP{ACK: true, BaseLayer: layers.BaseLayer{Payload: b[:n]}})
		b = b[n:]
	}
	x.add(at, !broker, layers.TCP{ACK: true})
	x.said++
}

// Close adds the packets with which one side closes the connection, and the other, too.
func (x *Conn) Close(at time.Time, broker bool) {
	x.add(at, broker, layers.TCP{FIN: true, ACK: true})
	x.add(at, !broker, layers.TCP{FIN: true, ACK: true})
	x.add(at, broker, layers.TCP{ACK: true})
}

// Reset adds the packet with which one side resets the connection.
func (x *Conn) Reset(at time.Time, broker bool) { x.add(at, broker, layers.TCP{RST: true, ACK: true}) }

// Disown adds the reset, without ACK, of a host that doesn't know the connection.
func (x *Conn) Disown(at time.Time, broker bool) { x.add(at, broker, layers.TCP{RST: true}) }

func (x *Conn) add(at time.Time, broker bool, t layers.TCP) {
	p := Packet{At: at, Conn: x, Said: -1, Broker: broker, TCP: t}
	from, to, mine, other := x.Client, x.Broker, &x.next[0], x.next[1]
	if broker {
		from, to, mine, other = x.Broker, x.Client, &x.next[1], x.next[0]
	}
	p.SrcPort, p.DstPort, p.Seq, p.Window = layers.TCPPort(from.Port()), layers.TCPPort(to.Port()), *mine, 1<<15
	if t.ACK {
		p.Ack = other
	}
	*mine += uint32(len(t.Payload))
	if t.SYN || t.FIN {
		*mine++
	}
	if len(t.Payload) > 0 {
		p.Said = x.said
	}
	x.capture.Packets = append(x.capture.Packets, p)
}

// Shake changes the order of segments that one side sends in a row, up to 50 at a time, and
// repeats some.
func (c *Capture) Shake(r *rand.Rand) {
	var all []Packet
	for i := 0; i < len(c.Packets); {
		first, n := &c.Packets[i], 1
		for n < 50 && i+n < len(c.Packets) && c.Packets[i+n].Conn == first.Conn && c.Packets[i+n].Broker == first.Broker && c.Packets[i+n].Said >= 0 && first.Said >= 0 {
			n++
		}
		row := slices.Clone(c.Packets[i : i+n])
		for _, p := range row {
			if r.IntN(10) == 0 {
				row = append(row, p)
			}
		}
		r.Shuffle(len(row), func(i, j int) { row[i], row[j] = row[j], row[i] })
		all = append(all, row...)
		i += n
	}
	c.Packets = all
}

// Lose removes one of n segments with a payload. It returns those.
func (c *Capture) Lose(r *rand.Rand, n int) (lost []Packet) {
	c.Packets = slices.DeleteFunc(c.Packets, func(p Packet) bool {
		if p.Said < 0 || r.IntN(n) > 0 {
			return false
		}
		lost = append(lost, p)
		return true
	})
	return lost
}

// Write writes a pcap with the headers of a link type. vlan adds VLAN tags to Ethernet.
func (c *Capture) Write(w io.Writer, link layers.LinkType, vlan bool) error {
	out := pcapgo.NewWriterNanos(w)
	if err := out.WriteFileHeader(1<<18, link); err != nil {
		return err
	}
	return c.each(link, vlan, out.WritePacket)
}

// WriteNg writes a pcapng with Ethernet headers.
func (c *Capture) WriteNg(w io.Writer) error {
	out, err := pcapgo.NewNgWriter(w, layers.LinkTypeEthernet)
	if err == nil {
		err = c.each(layers.LinkTypeEthernet, false, out.WritePacket)
	}
	if err == nil {
		err = out.Flush()
	}
	return err
}

func (c *Capture) each(link layers.LinkType, vlan bool, write func(gopacket.CaptureInfo, []byte) error) error {
	b := gopacket.NewSerializeBuffer()
	for i := range c.Packets {
		p := &c.Packets[i]
		all := append(headers(link, vlan, p), &p.TCP, gopacket.Payload(p.Payload))
		if err := gopacket.SerializeLayers(b, gopacket.SerializeOptions{FixLengths: true}, all...); err != nil {
			return err
		}
		n := len(b.Bytes())
		if err := write(gopacket.CaptureInfo{Timestamp: p.At, CaptureLength: n, Length: n}, b.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// headers returns the headers before that of TCP.
func headers(link layers.LinkType, vlan bool, p *Packet) []gopacket.SerializableLayer {
	from, to := p.Conn.Client.Addr(), p.Conn.Broker.Addr()
	if p.Broker {
		from, to = to, from
	}
	var ip gopacket.SerializableLayer = &layers.IPv4{Version: 4, TTL: 64, Protocol: layers.IPProtocolTCP, SrcIP: from.AsSlice(), DstIP: to.AsSlice()}
	protocol, family := layers.EthernetTypeIPv4, layers.ProtocolFamilyIPv4
	if from.Is6() {
		ip = &layers.IPv6{Version: 6, HopLimit: 64, NextHeader: layers.IPProtocolTCP, SrcIP: from.AsSlice(), DstIP: to.AsSlice()}
		protocol, family = layers.EthernetTypeIPv6, layers.ProtocolFamilyIPv6Linux
	}
	ethernet := &layers.Ethernet{SrcMAC: make([]byte, 6), DstMAC: make([]byte, 6), EthernetType: protocol}
	switch {
	case link == layers.LinkTypeEthernet && vlan:
		ethernet.EthernetType = layers.EthernetTypeDot1Q
		return []gopacket.SerializableLayer{ethernet, &layers.Dot1Q{VLANIdentifier: 7, Type: protocol}, ip}
	case link == layers.LinkTypeEthernet:
		return []gopacket.SerializableLayer{ethernet, ip}
	case link == layers.LinkTypeNull:
		return []gopacket.SerializableLayer{&layers.Loopback{Family: family}, ip}
	case link == layers.LinkTypeLinuxSLL:
		return []gopacket.SerializableLayer{gopacket.Payload(cooked(16, 14, protocol)), ip}
	case link == layers.LinkTypeLinuxSLL2:
		return []gopacket.SerializableLayer{gopacket.Payload(cooked(20, 0, protocol)), ip}
	}
	return []gopacket.SerializableLayer{ip}
}

// cooked returns a Linux cooked header of n bytes, with the protocol at an offset.
func cooked(n, at int, protocol layers.EthernetType) []byte {
	b := make([]byte, n)
	b[at], b[at+1] = byte(protocol>>8), byte(protocol)
	return b
}
