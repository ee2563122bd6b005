package brokertest

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Pipe is like net.Pipe, but behaves more like TCP. Each direction buffers up to size bytes, and the
// connections have the methods CloseWrite and SetLinger. It works in a synctest bubble.
func Pipe(size int) (net.Conn, net.Conn) {
	return newPipe(size, new(net.TCPAddr), new(net.TCPAddr))
}

func newPipe(size int, from, to net.Addr) (near, far *pipeEnd) {
	changed := sync.NewCond(new(sync.Mutex))
	near = &pipeEnd{size: size, address: from, changed: changed}
	far = &pipeEnd{size: size, address: to, changed: changed, peer: near}
	near.peer = far
	return near, far
}

type pipeEnd struct {
	size    int
	address net.Addr
	peer    *pipeEnd
	changed *sync.Cond // both ends share it, and its lock guards their other fields

	unread                      bytes.Buffer
	readDeadline, writeDeadline deadline
	writing                     bool // a Write has begun, and others wait for it
	noLinger                    bool
	closed, closedWrite         bool
	wasReset                    bool // by the peer
}

// A deadline has a timer that wakes the waiting calls.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (d *deadline) set(at time.Time, c *pipeEnd) {
	if d.timer != nil {
		d.timer.Stop()
	}
	*d = deadline{at: at}
	if !at.IsZero() && !c.closed {
		d.timer = time.AfterFunc(time.Until(at), func() { c.change(func() {}) })
	}
}

// change calls f under the lock, and wakes the waiting calls.
func (c *pipeEnd) change(f func()) error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	f()
	c.changed.Broadcast()
	return nil
}

func (c *pipeEnd) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch {
		case c.closed:
			return 0, net.ErrClosed
		case c.readDeadline.passed():
			return 0, os.ErrDeadlineExceeded
		case c.unread.Len() > 0 || len(p) == 0:
			c.changed.Broadcast()
			return c.unread.Read(p)
		case c.wasReset:
			return 0, syscall.ECONNRESET
		case c.peer.closedWrite:
			return 0, io.EOF
		}
		c.changed.Wait()
	}
}

func (c *pipeEnd) Write(p []byte) (n int, err error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for c.writing {
		c.changed.Wait()
	}
	c.writing = true
	defer func() {
		c.writing = false
		c.changed.Broadcast()
	}()
	for {
		switch {
		case c.closed:
			return n, net.ErrClosed
		case c.writeDeadline.passed():
			return n, os.ErrDeadlineExceeded
		case c.closedWrite || c.peer.closed:
			return n, syscall.EPIPE
		}
		if fits := min(len(p)-n, c.size-c.peer.unread.Len()); fits > 0 {
			c.peer.unread.Write(p[n : n+fits])
			n += fits
			c.changed.Broadcast()
		}
		if n == len(p) {
			return n, nil
		}
		c.changed.Wait()
	}
}

// Close resets the connection if bytes are unread, or after SetLinger(0). The peer can still read what it has received.
func (c *pipeEnd) Close() error {
	return c.change(func() {
		if !c.closed {
			c.peer.wasReset = c.noLinger || c.unread.Len() > 0
		}
		c.closed, c.closedWrite, c.unread = true, true, bytes.Buffer{}
		c.readDeadline.set(time.Time{}, c)
		c.writeDeadline.set(time.Time{}, c)
	})
}

func (c *pipeEnd) CloseWrite() error { return c.change(func() { c.closedWrite = true }) }

func (c *pipeEnd) SetLinger(seconds int) error {
	return c.change(func() { c.noLinger = seconds == 0 })
}

func (c *pipeEnd) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *pipeEnd) SetReadDeadline(t time.Time) error {
	return c.change(func() { c.readDeadline.set(t, c) })
}

func (c *pipeEnd) SetWriteDeadline(t time.Time) error {
	return c.change(func() { c.writeDeadline.set(t, c) })
}

func (c *pipeEnd) LocalAddr() net.Addr  { return c.address }
func (c *pipeEnd) RemoteAddr() net.Addr { return c.peer.address }
