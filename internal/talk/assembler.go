package talk

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/layers"
	"github.com/gopacket/gopacket/reassembly"
)

const (
	// maxConns is how many connections are followed at a time.
	maxConns = 50_000
	// Segments wait for earlier ones in pages of 1,900 bytes. These are the limits per
	// connection and for all together.
	connPages = 2 << 10
	allPages  = 64 << 10
	// maxWait is how long they wait.
	maxWait = 2 * time.Second
	// maxSilence is how long a connection is followed without a packet. Clients and brokers close
	// idle ones after 10 minutes. With maxConns connections, it is minSilence.
	maxSilence = 20 * time.Minute
	minSilence = 10 * time.Second
)

// assembler puts segments in order, and finds the connections that they belong to. gopacket's
// Assembler does most of that. But it waits for segments that the capture lacks. And if a
// connection was reset, it mistakes the next one with the same ports for it. So assembler also
// sends it probes.
type assembler struct {
	*reassembly.Assembler
	t       *Talk
	conns   int
	packets int            // since the last flush
	flushed int64          // second of the last flush
	closing []*stream      // by the current flush
	ended   [256]endpoints // the last ones, in a ring
	ends    int

	// The current segment.
	captured *captured
	kept     bool    // by the Assembler, with captured
	stream   *stream // that it belongs to
	dir      reassembly.TCPFlowDirection
	over     bool // the connection has ended with it, or before it
	probe    probe
	passed   bool // bytes were passed on to a Conn
	segment  layers.TCP
	padded   []byte
}

var zeros [1 << 16]byte

type endpoints struct{ client, broker netip.AddrPort }

// probe says why an assembler sends an empty segment that isn't in the capture.
type probe uint8

const (
	noProbe  probe = iota
	skipGap        // end the wait for the segments before those that are there
	endAtAll       // end one direction of the connection
)

// captured says when a segment was captured, and how long it is. It is a
// reassembly.AssemblerContext, which the Assembler keeps with the segment.
type captured struct {
	at   time.Time
	end  uint32 // sequence number after it
	cut  int    // bytes at its end that weren't captured; the Assembler gets zeros for them
	ack  uint32
	self [1]any // the way back from the CaptureInfo, which is all that the Assembler returns
}

func (c *captured) GetCaptureInfo() gopacket.CaptureInfo {
	c.self[0] = c
	return gopacket.CaptureInfo{Timestamp: c.at, AncillaryData: c.self[:]}
}

func newAssembler(t *Talk) *assembler {
	a := &assembler{t: t}
	a.Assembler = reassembly.NewAssembler(reassembly.NewStreamPool(a))
	a.MaxBufferedPagesPerConnection, a.MaxBufferedPagesTotal = connPages, allPages
	return a
}

// add takes the next segment, whose last cut bytes weren't captured.
func (a *assembler) add(flow gopacket.Flow, tcp *layers.TCP, cut int, at time.Time) {
	a.flush(at)
	if cut = min(max(cut, 0), len(zeros)); cut > 0 {
		a.t.Stats.Cut++
		a.padded = append(append(a.padded[:0], tcp.Payload...), zeros[:cut]...)
		tcp.Payload = a.padded
	}
	a.stream, a.over = nil, false
	if a.captured == nil || a.kept {
		a.captured, a.kept = new(captured), false
	}
	*a.captured = captured{at: at, end: tcp.Seq + uint32(len(tcp.Payload)), cut: cut, ack: tcp.Ack}
	if tcp.SYN {
		a.captured.end++
	}
	a.AssembleWithContext(flow, tcp, a.captured)
	s, dir := a.stream, a.dir
	if s == nil {
		return
	}
	for _, d := range []reassembly.TCPFlowDirection{dir, !dir} {
		h := s.half(d)
		for h.waits && (a.over || int32(h.acked-h.next) > 0) {
			h.waits = a.send(skipGap, flow, tcp, d == dir)
		}
	}
	if a.over {
		a.send(endAtAll, flow, tcp, true)
		a.send(endAtAll, flow, tcp, false)
		if tcp.SYN {
			a.AssembleWithContext(flow, tcp, a.captured)
		}
	}
}

// send passes a probe to the Assembler, in the direction of a segment or against it. It reports
// whether a Conn has received bytes that were waiting.
func (a *assembler) send(p probe, flow gopacket.Flow, tcp *layers.TCP, along bool) bool {
	from, to := tcp.SrcPort, tcp.DstPort
	if !along {
		flow, from, to = flow.Reverse(), to, from
	}
	header := [20]byte{12: 5 << 4} // its size in words
	binary.BigEndian.PutUint16(header[0:], uint16(from))
	binary.BigEndian.PutUint16(header[2:], uint16(to))
	if a.segment.DecodeFromBytes(header[:], gopacket.NilDecodeFeedback) != nil {
		return false
	}
	a.segment.RST = p == endAtAll
	a.probe, a.passed = p, false
	if p == skipGap {
		a.MaxBufferedPagesPerConnection = 1 // as if there were no room to wait
	}
	a.AssembleWithContext(flow, &a.segment, a.captured)
	a.MaxBufferedPagesPerConnection, a.probe = connPages, noProbe
	return a.passed
}

// flush stops waiting for segments that don't arrive, and ends connections that are silent. It
// looks at all connections, so it does this at most once per second, and only after as many
// packets as there are connections.
func (a *assembler) flush(now time.Time) {
	a.packets++
	if now.Unix() == a.flushed || a.packets < a.conns {
		return
	}
	silence := maxSilence
	if a.conns >= maxConns {
		silence = minSilence
	}
	a.packets, a.flushed = 0, now.Unix()
	a.closeAll(func() { a.FlushWithOptions(reassembly.FlushOptions{T: now.Add(-maxWait), TC: now.Add(-silence)}) })
}

// end ends all connections.
func (a *assembler) end() { a.closeAll(func() { a.FlushAll() }) }

// closeAll ends the connections that flush closes, in the order in which they began.
func (a *assembler) closeAll(flush func()) {
	a.closing = make([]*stream, 0, 8)
	flush()
	slices.SortStableFunc(a.closing, func(x, y *stream) int {
		return cmp.Or(x.c.First.Compare(y.c.First), x.c.Client.Compare(y.c.Client), x.c.Broker.Compare(y.c.Broker))
	})
	for _, s := range a.closing {
		s.end()
	}
	a.closing = nil
}

// New returns the stream of a new connection, or nil if it doesn't matter.
func (a *assembler) New(flow, _ gopacket.Flow, tcp *layers.TCP, _ reassembly.AssemblerContext) reassembly.Stream {
	var fromBroker bool
	switch {
	case a.probe != noProbe || tcp.FIN || tcp.RST:
		return nil
	case tcp.SYN:
		fromBroker = tcp.ACK
	case len(tcp.Payload) == 0:
		return nil
	// The capture begins within the connection.
	case a.t.isBroker(uint16(tcp.DstPort)):
	case a.t.isBroker(uint16(tcp.SrcPort)):
		fromBroker = true
	case !isRequest(tcp.Payload) || !hasClientID(tcp.Payload):
		return nil
	}
	src, dst := flow.Endpoints()
	e := endpoints{address(src, tcp.SrcPort), address(dst, tcp.DstPort)}
	if fromBroker {
		e.client, e.broker = e.broker, e.client
	}
	if len(a.t.Ports) > 0 && !a.t.isBroker(e.broker.Port()) || !tcp.SYN && slices.Contains(a.ended[:], e) {
		return nil
	}
	if a.conns >= maxConns {
		if tcp.SYN && !tcp.ACK {
			a.t.Stats.Crowded++
		}
		return nil
	}
	a.conns++
	c := a.t.newConn(e, tcp.SYN)
	return &stream{a: a, c: c, fromClient: reassembly.TCPFlowDirection(fromBroker), first: tcp.Seq}
}

func address(e gopacket.Endpoint, port layers.TCPPort) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(e.Raw())
	return netip.AddrPortFrom(ip, uint16(port))
}

// stream passes the bytes of a connection on to a Conn.
type stream struct {
	a          *assembler
	c          *conn
	fromClient reassembly.TCPFlowDirection // of what the client sends
	first      uint32                      // sequence number of the first segment
	halves     [2]half
}

// half is one direction of a connection.
type half struct {
	next     uint32 // sequence number of the next byte
	acked    uint32 // the receiver has all bytes before this one
	given    uint32 // the Conn knows of all bytes before this one
	fin      uint32 // sequence number of the FIN
	begun    bool   // acked and given are set
	finished bool   // fin is set
	waits    bool   // later segments wait for a missing one
}

// begin notes the first sequence number that is known.
func (h *half) begin(seq uint32) {
	if !h.begun {
		h.begun, h.acked, h.given = true, seq, seq
	}
}

// tail returns how many bytes were sent after the last that the capture has.
func (h *half) tail() int {
	if h.finished {
		return int(int32(h.fin - h.given))
	}
	if n := int(int32(h.acked - h.given)); n > 1 { // a FIN is acknowledged like one byte
		return n
	}
	return 0
}

func (s *stream) half(d reassembly.TCPFlowDirection) *half {
	if d {
		return &s.halves[1]
	}
	return &s.halves[0]
}

func (s *stream) side(d reassembly.TCPFlowDirection) int {
	if d == s.fromClient {
		return fromClient
	}
	return fromBroker
}

// Accept looks at a segment before the Assembler does.
func (s *stream) Accept(tcp *layers.TCP, _ gopacket.CaptureInfo, dir reassembly.TCPFlowDirection, next reassembly.Sequence, start *bool, _ reassembly.AssemblerContext) bool {
	a, c, h := s.a, s.c, s.half(dir)
	*start = true // also within a connection
	if next >= 0 {
		h.next = uint32(next)
	} else if h.next = tcp.Seq; tcp.SYN {
		h.next++
	}
	switch a.probe {
	case skipGap:
		tcp.Seq = h.next + 1 // so that it has to wait
		return next >= 0
	case endAtAll:
		tcp.Seq = h.next
		return true
	}
	a.stream, a.dir = s, dir
	if a.over = tcp.RST || tcp.SYN && !tcp.ACK && !(c.whole && tcp.Seq == s.first); a.over && tcp.SYN {
		return false
	}
	side := s.side(dir)
	c.sides[side].seen = true
	if other := s.half(!dir); tcp.ACK && !tcp.RST {
		if other.begin(tcp.Ack); int32(tcp.Ack-other.acked) > 0 {
			other.acked = tcp.Ack
		}
	}
	if !tcp.RST && (tcp.ACK || !tcp.SYN) {
		c.accepted, c.route.reached, c.route.ipv4 = true, true, c.Broker.Addr().Is4()
	}
	if len(tcp.Payload) == 0 && !tcp.SYN && !tcp.FIN && !tcp.RST {
		return false
	}
	if c.saw(side, tcp.RST || tcp.FIN, a.captured.at); tcp.RST {
		c.reset = side == fromBroker
		return false
	}
	if h.begin(h.next); tcp.FIN {
		h.fin, h.finished = a.captured.end, true
	}
	if len(tcp.Payload) > 0 && int32(tcp.Seq-h.next) > 0 {
		h.waits, a.kept = true, true
	}
	return true
}

// ReassembledSG passes the next bytes on to the Conn.
func (s *stream) ReassembledSG(sg reassembly.ScatterGather, _ reassembly.AssemblerContext) {
	a, c := s.a, s.c
	dir, _, _, missing := sg.Info()
	size, _ := sg.Lengths()
	stats := sg.Stats()
	c.t.Stats.Reordered += stats.QueuedPackets
	c.t.Stats.Repeated += stats.OverlapPackets
	missing = max(missing, 0)
	h, other := s.half(dir), s.half(!dir)
	h.next += uint32(missing + size)
	if size == 0 {
		return
	}
	a.passed = true
	side := s.side(dir)
	// Before the first segment, only the other side's acknowledgements tell of a gap.
	s.lose(side, max(missing, int(int32(h.next-uint32(size)-h.given))))
	h.given = h.next
	var arrived arrival
	for b := sg.Fetch(size); len(b) > 0; {
		n, segment := len(b), a.captured
		if info := sg.CaptureInfo(size - n); len(info.AncillaryData) > 0 {
			segment = info.AncillaryData[0].(*captured)
		}
		if after := int(int32(h.next - segment.end)); 0 < after && after < n {
			n -= after
		}
		if segment.at.After(arrived.at) {
			arrived.at = segment.at // a segment that waited for an earlier one arrives with it
		}
		arrived.received = c.sides[1-side].offset + int64(int32(segment.ack-other.given))
		cut := min(segment.cut, n)
		if cut < n {
			c.take(side, b[:n-cut], arrived)
		}
		if b = b[n:]; cut > 0 {
			c.lose(side, cut)
		}
	}
}

// lose notes a gap, if n is positive.
func (s *stream) lose(side, n int) {
	if n <= 0 {
		return
	}
	if c := s.c; c.sides[side].seen && (c.whole || c.sides[side].offset > 0) {
		c.t.Stats.Gaps++
		c.t.Stats.Lost += n
	}
	s.c.lose(side, n)
}

// end ends the Conn.
func (s *stream) end() {
	s.lose(fromClient, s.half(s.fromClient).tail())
	s.lose(fromBroker, s.half(!s.fromClient).tail())
	s.c.end()
}

// ReassemblyComplete ends the Conn.
func (s *stream) ReassemblyComplete(reassembly.AssemblerContext) bool {
	a := s.a
	a.conns--
	if s.c.closed { // one that was only silent can go on
		a.ended[a.ends%len(a.ended)] = endpoints{s.c.Client, s.c.Broker}
		a.ends++
	}
	if a.closing != nil {
		a.closing = append(a.closing, s)
	} else {
		s.end()
	}
	return true
}
