package main

import (
	"bufio"
	"encoding/binary"
	"log"
	"net"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A request is in memory as a whole, and can have 100 MiB, as at a broker. A lower limit would stop
// some producers, so large requests take turns. In all, their frames have at most 1,400 MiB.
// What the program parses or copies from a frame comes on top.
const (
	maxClients   = 1000
	smallRequest = 1 << 20 // needs no turn
	maxTurns     = 4
	turnTime     = time.Minute // then the connection ends, so that a stalled client can't keep its turn
)

// limits bounds the clients and their large requests. Each channel has an element per place that is taken.
type limits struct{ clients, turns chan struct{} }

func newLimits() limits {
	return limits{make(chan struct{}, maxClients), make(chan struct{}, maxTurns)}
}

// serve calls handle with a connection that keeps the limits, or closes conn if there are too many.
// handle must be done with a request before it reads the next.
func (l limits) serve(conn net.Conn, handle func(net.Conn)) {
	select {
	case l.clients <- struct{}{}:
		defer func() { <-l.clients }()
	default:
		log.Printf("client %s: refused, since %d clients are connected", conn.RemoteAddr(), maxClients)
		conn.Close()
		return
	}
	c := &limitedConn{Conn: conn, in: bufio.NewReader(conn), turns: l.turns}
	c.timer = time.AfterFunc(turnTime, func() {
		log.Printf("client %s: a large request has taken over %v", conn.RemoteAddr(), turnTime)
		conn.Close()
	})
	c.timer.Stop() // until a turn begins
	defer c.endTurn()
	handle(c)
}

// A limitedConn waits for a turn before it reads a large request.
type limitedConn struct {
	net.Conn
	in      *bufio.Reader
	left    int64 // unread bytes of the current request
	turns   chan struct{}
	hasTurn bool
	timer   *time.Timer // runs during a turn
}

// Read stops at the end of a request, so the next call shows that this request has been handled.
func (c *limitedConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		c.endTurn()
		prefix, err := c.in.Peek(fastcodec.SizePrefix)
		if err != nil {
			return 0, err
		}
		size := int64(binary.BigEndian.Uint32(prefix))
		if size > smallRequest && size <= int64(fastcodec.DefaultLimits.Frame) { // a Reader refuses larger ones
			c.turns <- struct{}{}
			c.hasTurn = true
			c.timer.Reset(turnTime)
		}
		c.left = fastcodec.SizePrefix + size
	}
	n, err := c.in.Read(p[:min(int64(len(p)), c.left)])
	c.left -= int64(n)
	return n, err
}

func (c *limitedConn) endTurn() {
	if c.hasTurn {
		c.timer.Stop()
		c.hasTurn = false
		<-c.turns
	}
}
