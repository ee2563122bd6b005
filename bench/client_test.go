package main

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A client sends bursts to a process on its connections in turn, from one goroutine.
type client struct {
	to             *process
	links          []link
	bursts         []burst
	sent, requests int             // bursts, and the requests in them
	latencies      []time.Duration // of each burst, until its last response was read
}

type link struct {
	conn    net.Conn
	below   *corkedConn
	in      *bufio.Reader
	pending []int32 // correlation ids
	sentAt  time.Time
}

// A corkedConn keeps what is written while corked is set.
type corkedConn struct {
	net.Conn
	corked bool
	kept   []byte
}

func (c *corkedConn) Write(p []byte) (int, error) {
	if !c.corked {
		return c.Conn.Write(p)
	}
	c.kept = append(c.kept, p...)
	return len(p), nil
}

func newClient(p *process, connections int, secure bool, bursts []burst) *client {
	c := &client{to: p, bursts: bursts}
	for range connections {
		below := &corkedConn{Conn: p.dial(secure)}
		var conn net.Conn = below
		if secure {
			// Like Java and librdkafka, the client fills its records from the start.
			above := tls.Client(below, &tls.Config{InsecureSkipVerify: true, DynamicRecordSizingDisabled: true})
			must(above.Handshake())
			conn = above
		}
		c.links = append(c.links, link{conn: conn, below: below, in: bufio.NewReaderSize(conn, 64<<10)})
	}
	return c
}

// send sends one burst on each connection, once its previous burst has been answered.
func (c *client) send() {
	deadline := time.Now().Add(time.Minute) // for a server that holds a response back
	for i := range c.links {
		l, b := &c.links[i], c.bursts[c.sent%len(c.bursts)]
		c.receive(l)
		must(l.conn.SetDeadline(deadline))
		l.write(b)
		c.sent++
		c.requests += len(b.ids)
	}
}

func (l *link) write(b burst) {
	l.pending, l.sentAt = b.ids, time.Now()
	l.below.corked, l.below.kept = b.corked, l.below.kept[:0]
	for _, data := range b.writes {
		_, err := l.conn.Write(data)
		must(err)
	}
	if b.corked {
		_, err := l.below.Conn.Write(l.below.kept)
		must(err)
	}
}

// wait reads the responses that are pending on all connections.
func (c *client) wait() {
	for i := range c.links {
		c.receive(&c.links[i])
	}
}

// receive reads the responses that are pending on a connection.
func (c *client) receive(l *link) {
	if l.pending == nil {
		return
	}
	for _, want := range l.pending {
		head, err := l.in.Peek(8)
		must(err)
		if id := int32(binary.BigEndian.Uint32(head[4:])); id != want {
			panic(fmt.Sprintf("response with correlation id %d, want %d", id, want))
		}
		_, err = l.in.Discard(fastcodec.SizePrefix + int(binary.BigEndian.Uint32(head)))
		must(err)
	}
	l.pending = nil
	c.latencies = append(c.latencies, time.Since(l.sentAt))
}

// A tally is the status of a process after it has answered a number of requests.
type tally struct {
	status
	requests int
}

// settle waits for all responses, and returns the tally.
func (c *client) settle() tally {
	c.wait()
	return tally{c.to.ask(reportNow), c.requests}
}
