// The connections of a simulation's healthy clients.

package modeltest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
)

// A simConn is a client's connection.
type simConn struct {
	net.Conn
	socket    net.Conn // beneath TLS
	responses chan []byte
	done      chan struct{} // closed when nothing more can be read
	ended     time.Duration // set before that

	number        int           // its index in simClient.conns
	opened, ready time.Duration // when it was dialed, and when the login was complete
	attempts      []*attempt
	halfClosed    time.Duration // when the client closed its side, or 0
	stayed        time.Duration // when the client last finished a round, and kept the connection
	timedOut      bool          // the client has given up waiting for a response
}

func (c *simConn) hasEnded() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// backoff is the time between a failure and the next connection.
const backoff = 300 * time.Millisecond

// drop gives up a connection that has failed.
func (c *simClient) drop() {
	conn := c.conn
	c.conn = nil
	conn.socket.Close()
	for range conn.responses {
	}
	if !conn.timedOut {
		c.checkLoss(conn)
	}
	c.sleepUntil(conn.ended + backoff)
}

// connect reports whether the client has a connection before the simulation ends.
func (c *simClient) connect() bool {
	if c.conn != nil {
		if !c.conn.hasEnded() {
			c.checkNotDisconnected()
			return true
		}
		c.drop()
	}
	began := c.now()
	refused := began // or later, when a dial last failed
	for try := 1; c.ctx.Err() == nil; try++ {
		listed := false
		if c.direct {
			c.address = c.brokers[c.broker-1].address()
		} else if c.address == "" || try%30 == 0 || c.refreshes && try > 1 {
			listed = c.findBroker()
		}
		dialed := c.now()
		conn, err := c.open(c.address)
		c.checkWait("a connection", began, true)
		if err == nil {
			conn.number, conn.ready = len(c.conns), c.now()
			c.conn, c.conns = conn, append(c.conns, conn)
			return true
		}
		if err != errTimeout {
			c.checkRefusal(dialed, err)
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			refused = c.now()
			c.checkClosedPort(listed)
		} else {
			c.checkOpenPort(refused)
		}
		c.sleepUntil(c.now() + backoff)
	}
	return false
}

// checkNotDisconnected checks that Server.Disconnect hasn't missed the connection, which is still open.
func (c *simClient) checkNotDisconnected() {
	for _, e := range c.events {
		if c.isDisconnectedBy(e) && c.conn.ready < e.from && e.from+time.Second < c.now() { // a slow reader notices late
			c.fault("%s is still connected", c.user)
		}
	}
}

func (c *simClient) isDisconnectedBy(e event) bool {
	return e.kind == disconnects && !c.direct && c.number%2 == 1
}

// findBroker sets the broker's address, if the proxy answers and lists the broker. It reports whether it did.
func (c *simClient) findBroker() bool {
	conn, err := c.open(proxyAddress)
	if err != nil {
		return false
	}
	defer conn.Close()
	var resp metadata.Response
	if c.ask(conn, 12, &metadata.RequestData{Topics: []metadata.RequestTopicData{}}, &resp) != nil {
		return false
	}
	for b := range resp.Brokers().All() {
		if b.NodeID() == c.nodeID(c.broker) {
			c.address = fmt.Sprintf("%s:%d", b.Host(), b.Port())
			return true
		}
	}
	return false
}

// open returns a connection that is ready for any request.
func (c *simClient) open(address string) (*simConn, error) {
	socket, err := c.network.Dial(c.ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(c.ctx, func() { socket.Close() })
	conn := &simConn{Conn: socket, socket: socket, responses: make(chan []byte, 2*pipelineDepth), done: make(chan struct{}), opened: c.now()}
	if c.direct && c.brokerTLS || !c.direct && c.clientTLS {
		secure := tls.Client(socket, c.tls)
		if err := secure.Handshake(); err != nil {
			socket.Close()
			return nil, err
		}
		conn.Conn = secure
	}
	c.work.Go(func() { c.read(conn) })
	err = c.ask(conn, 0, new(apiversions.RequestData), new(apiversions.Response))
	if err == nil {
		err = c.logIn(conn)
	}
	if err != nil {
		socket.Close()
		return nil, err
	}
	return conn, nil
}

// read reads ahead, so that the client notices the end of an idle connection.
func (c *simClient) read(conn *simConn) {
	defer close(conn.responses)
	defer close(conn.done)
	var from io.Reader = conn
	if c.readsSlowly {
		from = slowReader{conn}
	}
	for frame, err := readFrame(from); err == nil; frame, err = readFrame(from) {
		conn.responses <- frame
	}
	conn.ended = c.now()
}

// A slowReader reads 250 kB per second.
type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	time.Sleep(time.Duration(n) * 4 * time.Microsecond)
	return n, err
}

func (c *simClient) logIn(conn *simConn) error {
	if err := c.beginLogin(conn); err != nil {
		return err
	}
	return c.finishLogin(conn)
}

func (c *simClient) needsLogin() bool {
	return c.direct && c.brokersNeedLogin() || !c.direct && c.login != noLogin
}

func (c *simClient) handshakeVersion() int16 {
	if c.bareTokens {
		return 0
	}
	return 1
}

// beginLogin sends SaslHandshake, if the client needs a login. Other requests can still be in flight.
func (c *simClient) beginLogin(conn *simConn) error {
	if !c.needsLogin() {
		return nil
	}
	_, err := conn.Write(c.frame(c.handshakeVersion(), 0, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}))
	return err
}

func (c *simClient) finishLogin(conn *simConn) error {
	if !c.needsLogin() {
		return nil
	}
	if err := c.receive(conn, fastcodec.SaslHandshake, c.handshakeVersion(), 0, new(saslhandshake.Response)); err != nil {
		return err
	}
	c.teams.Store(conn.LocalAddr().String(), c.team) // only now has the proxy read all earlier requests
	token := []byte("\x00" + c.user + "\x00password")
	if c.bareTokens {
		conn.Write(must(fastcodec.AppendFrame(nil, token)))
		_, err := c.nextFrame(conn)
		return err
	}
	var resp saslauthenticate.Response
	if err := c.ask(conn, 1, &saslauthenticate.RequestData{AuthBytes: token}, &resp); err != nil {
		return err
	}
	if resp.ErrorCode() != 0 {
		c.fault("the login of %s fails: %s", c.user, resp.ErrorMessage())
	}
	return nil
}

var (
	errEnded   = errors.New("the connection has ended")
	errTimeout = errors.New("the client has given up waiting")
)

// nextFrame waits for a frame, until the client's timeout.
func (c *simClient) nextFrame(conn *simConn) ([]byte, error) {
	var timeout <-chan time.Time
	if c.timeout > 0 {
		timeout = time.After(c.timeout)
	}
	select {
	case frame, ok := <-conn.responses:
		if !ok {
			return nil, errEnded
		}
		return frame, nil
	case <-timeout:
		conn.timedOut = true
		return nil, errTimeout
	}
}

// write writes a frame. A slow writer pauses somewhere within it.
func (c *simClient) write(conn *simConn, frame []byte) error {
	defer c.checkWait("a write", c.now(), false)
	if c.writePause > 0 {
		cut := crc32.ChecksumIEEE(frame) % uint32(len(frame))
		if _, err := conn.Write(frame[:cut]); err != nil {
			return err
		}
		time.Sleep(c.writePause)
		frame = frame[cut:]
	}
	_, err := conn.Write(frame)
	return err
}

func (c *simClient) frame(version int16, correlation int32, req fastcodec.Appender) []byte {
	h := fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version, CorrelationID: correlation, ClientID: []byte(c.user)}
	return must(fastcodec.AppendRequest(nil, &h, req))
}

func (c *simClient) ask(conn *simConn, version int16, req fastcodec.Appender, resp fastcodec.Message) error {
	if _, err := conn.Write(c.frame(version, 0, req)); err != nil {
		return err
	}
	return c.receive(conn, req.APIKey(), version, 0, resp)
}

func (c *simClient) receive(conn *simConn, key fastcodec.APIKey, version int16, correlation int32, resp fastcodec.Message) error {
	frame, err := c.nextFrame(conn)
	if err != nil {
		return err
	}
	h, body, err := fastcodec.ParseResponse(frame, key, version)
	if err == nil {
		err = resp.Parse(body, version)
	}
	if err != nil || h.CorrelationID() != correlation {
		c.fault("%s gets a wrong response to %v %d: %v", c.user, key, correlation, err)
	}
	return err
}
