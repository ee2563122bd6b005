package sockets

import (
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// BeneathTLS returns a connection like c whose Read and Write make raw calls, if c is plain TCP.
// It allows one Read and one Write at a time, which is how package tls uses it.
func BeneathTLS(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	x := &conn{TCPConn: tcp, raw: raw}
	x.in = transfer{calls: Calls{Raw: true}, ready: x.in.read}
	x.out = transfer{calls: Calls{Raw: true}, ready: x.out.write}
	return x
}

// SetMore says whether more follows what is written to a TLS connection over [BeneathTLS], so that
// its records can share segments. It has no effect on other connections.
func SetMore(c net.Conn, more bool) {
	if secure, ok := c.(interface{ NetConn() net.Conn }); ok {
		if x, ok := secure.NetConn().(*conn); ok {
			x.out.more.Store(more)
		}
	}
}

type conn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
}

// A transfer is a Read or Write in progress.
type transfer struct {
	calls Calls
	ready func(fd uintptr) bool // read or write, bound once
	more  atomic.Bool           // a Read of package tls can write, too
	p     []byte
	n     int
	err   error
}

func (t *transfer) read(fd uintptr) bool {
	for t.err = unix.EINTR; t.err == unix.EINTR; {
		t.n, t.err = t.calls.Read(fd, t.p)
	}
	return t.err != unix.EAGAIN
}

func (t *transfer) write(fd uintptr) bool {
	flags := 0
	if t.more.Load() {
		flags = unix.MSG_MORE
	}
	for t.err = nil; t.n < len(t.p) && (t.err == nil || t.err == unix.EINTR); {
		n, err := t.calls.Send(fd, t.p[t.n:], flags)
		t.n, t.err = t.n+n, err
	}
	return t.err != unix.EAGAIN
}

func (c *conn) Read(p []byte) (int, error) {
	c.in.p, c.in.n = p, 0
	n, err := c.result("read", &c.in, c.raw.Read(c.in.ready))
	if n == 0 && err == nil && len(p) > 0 {
		err = io.EOF
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	c.out.p, c.out.n = p, 0
	return c.result("write", &c.out, c.raw.Write(c.out.ready))
}

func (c *conn) result(op string, t *transfer, err error) (int, error) {
	t.p = nil
	if err == nil && t.err != nil {
		err = &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, t.err)}
	}
	return t.n, err
}
