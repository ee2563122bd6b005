package talk

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
)

// Conn is a connection between a client and a broker.
type Conn struct {
	ID             int            // from 1, in the order in which connections are first reported
	Client, Broker netip.AddrPort // not valid for frames
	ClientID       string         // the last that the client gave
	Software       string         // name and version, if the client gave them
	First, Last    time.Time      // of its packets
	Requests       int
	// Ending says why the connection has ended. Failed is set if that was because of an error.
	Ending string
	Failed bool

	principal tap.Principal
}

// conn follows a connection.
type conn struct {
	Conn
	t       *Talk
	route   *route
	tap     tap.Tap
	sides   [2]side
	held    int        // bytes, until requests and responses are complete and paired
	pending []Exchange // requests that wait for their responses, from first on
	first   int
	part    int // index of the part with its last packet
	entered int // and with the packet before that
	// translated says that the capture also has the connection with other addresses. That gets
	// into Stats only if the connection is reported, since other protocols double no records.
	translated bool
	clues
	pace
}

// side is what the client or the broker has sent. Offsets count as [tap.Message.Offset] does.
type side struct {
	seen     bool      // the capture has one of its packets
	begin    []byte    // its first bytes
	offset   int64     // of the next byte
	shownEnd int64     // offset after the last frame
	lostEnd  int64     // offset after the last gap
	atClose  int64     // offset when either side first closed the connection
	lost     int64     // bytes in gaps
	arrivals []arrival // of the segments whose bytes the Tap may hold
}

// filtered reports whether only acknowledgements tell of this side, as with "tcpdump dst port".
func (s *side) filtered() bool { return !s.seen && s.lost > 0 }

// arrival describes a segment.
type arrival struct {
	at       time.Time
	received int64 // offset up to which it acknowledges the other side's bytes
	end      int64 // offset after it
}

// show notes a frame, and returns the arrival of its last byte.
func (s *side) show(m *tap.Message) arrival {
	s.shownEnd = max(s.shownEnd, m.Offset+int64(m.Size))
	end, i := m.Offset+int64(fastcodec.SizePrefix+len(m.Payload)), 0
	for i < len(s.arrivals)-1 && s.arrivals[i].end < end {
		i++
	}
	if s.arrivals = slices.Delete(s.arrivals, 0, i); cap(s.arrivals) > 64*len(s.arrivals) {
		s.arrivals = slices.Clone(s.arrivals) // after a long wait
	}
	return s.arrivals[0]
}

// The sides of a connection.
const (
	fromClient = iota
	fromBroker
)

var (
	sideNames  = [2]string{"client", "broker"}
	frameNames = [2]string{"request", "response"}
)

const (
	// pendingSize is about how many bytes a request takes until its response arrives.
	pendingSize = 440
	// maxArrivals is how many segments of one side are remembered, in arrivalSize bytes each.
	maxArrivals = 2 << 10
	arrivalSize = 40
)

// newConn returns a connection. whole says that the capture contains its beginning.
func (t *Talk) newConn(e endpoints, whole bool) *conn {
	c := &conn{Conn: Conn{Client: e.client, Broker: e.broker}, t: t, route: t.routeOf(e.client, e.broker), clues: clues{whole: whole}}
	c.tap.MaxFrame, c.tap.Broken = maxFrame, true
	c.part = len(t.parts) - 1
	if whole {
		c.tap.Begin()
	} else {
		c.gapAt = t.resumed
	}
	return c
}

// saw notes that one side has sent a packet, and whether it has closed the connection.
func (c *conn) saw(side int, closes bool, at time.Time) {
	if c.First.IsZero() {
		c.First = at
	}
	c.Last = at
	c.enterPart()
	if closes && !c.closed {
		c.closed, c.closer, c.closedAt = true, side, at
		c.sides[1-side].atClose = c.sides[1-side].offset
	}
	if side == fromBroker && !c.closed {
		c.brokerSent = at
	}
}

// take takes the next bytes of one side.
func (c *conn) take(side int, b []byte, a arrival) {
	s := &c.sides[side]
	if side == fromClient && s.offset == 0 && c.whole && !c.proxied {
		b, c.proxied = cutProxyHeader(b)
	}
	if len(s.begin) < beginKept && s.lostEnd == 0 {
		c.recognize(side, b)
	}
	switch {
	case c.tls != nil && (!c.closed || c.closer == side): // OpenSSL answers a close with an alert
		c.tls.late = a.at.Sub(c.First) > maxHandshake
		c.tls.take(side, b)
		fallthrough
	case c.tls != nil || c.other != "":
		s.offset += int64(len(b))
		return
	case c.t.held > maxHeld:
		c.t.Stats.Skipped += len(b)
		c.lose(side, len(b))
		return
	}
	switch {
	case side == fromClient && len(c.tap.Incomplete()) > 0,
		side == fromBroker && len(c.pending) > 0 && c.atBoundary(side) && c.lossless(fromClient):
		s.arrivals = s.arrivals[:0] // no frame that has ended waits to be shown
	case len(s.arrivals) == maxArrivals:
		s.arrivals = slices.Delete(s.arrivals, 0, maxArrivals/2)
	}
	s.offset += int64(len(b))
	a.end = s.offset
	s.arrivals = append(s.arrivals, a)
	c.feed(side, b)
}

// feed passes bytes to the Tap.
func (c *conn) feed(side int, b []byte) {
	if side == fromClient {
		for m := range c.tap.FromClient(b) {
			c.message(m)
		}
	} else {
		for m := range c.tap.FromBroker(b) {
			c.message(m)
		}
	}
	held := c.tap.Held() + pendingSize*(len(c.pending)-c.first) + arrivalSize*(len(c.sides[0].arrivals)+len(c.sides[1].arrivals))
	c.t.held += held - c.held
	c.held = held
}

// lose notes that the next n bytes of one side are missing.
func (c *conn) lose(side, n int) {
	s := &c.sides[side]
	s.offset += int64(n)
	s.lostEnd, s.lost = s.offset, s.lost+int64(n)
	switch {
	case c.tls != nil:
		c.tls.lose(side, n)
		return
	case side == fromClient:
		c.tap.LostFromClient(n)
	default:
		c.tap.LostFromBroker(n)
	}
	c.feed(side, nil) // shows the frame that the gap has cut
	c.gapAt = c.Last
}

// lossless reports whether all that one side has sent was captured and read. Only packets can tell.
func (c *conn) lossless(side int) bool {
	var skipped [2]int64
	skipped[fromClient], skipped[fromBroker] = c.tap.Skipped()
	return c.whole && c.Broker.IsValid() && skipped[side] == 0
}

// atBoundary reports whether a frame should follow the last one of a side, and no gap hides it.
func (c *conn) atBoundary(side int) bool {
	s := &c.sides[side]
	return s.lostEnd <= s.shownEnd && (c.whole || s.shownEnd > 0)
}

// Name returns the client id, or the client's address if it has none.
func (c *Conn) Name() string {
	switch {
	case c.ClientID != "":
		return c.ClientID
	case c.Client.IsValid():
		return c.Client.Addr().String()
	}
	return "without client id"
}

// Principal returns who has logged in, or the zero value.
func (c *Conn) Principal() tap.Principal { return c.principal }

// number gives the connection its number.
func (c *conn) number() {
	if c.ID == 0 {
		c.t.lastID++
		c.ID = c.t.lastID
	}
}
