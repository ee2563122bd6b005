// Connections with TLS, where a read returns one record however many have arrived.

package socket

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"

	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

// beneath returns the proxy's own connection beneath a TLS connection, or nil.
func beneath(conn net.Conn) *sockets.Conn {
	secure, ok := conn.(*tls.Conn)
	if !ok {
		return nil
	}
	below, _ := secure.NetConn().(*sockets.Conn)
	return below
}

// inHandshake reports whether err may have interrupted a client's part of a TLS handshake.
func (r *Reader) inHandshake(err error) bool {
	secure, ok := r.conn.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return false
	}
	state := secure.ConnectionState()
	begun, answered := true, len(state.PeerCertificates) > 0
	failed, _ := errors.AsType[*net.OpError](err)
	writeFailed := failed != nil && failed.Op == "write"
	if r.beneath != nil {
		read, written := r.beneath.Traffic()
		begun, answered = read, written && (answered || !state.HelloRetryRequest)
		writeFailed = writeFailed && r.beneath.WriteFailed() // err may come from a callback's own connection
	}
	// If a server of TLS 1.3 asks for certificates, it writes a ticket after the client's answer. Clients don't wait for that.
	atTicket := answered && writeFailed && state.Version == tls.VersionTLS13
	return begun && !state.HandshakeComplete && !atTicket
}

// gather reads the further records that have arrived, so that they share a write. It waits for none.
func (r *Reader) gather() {
	if !r.beneath.BeginPolling() {
		return
	}
	defer r.beneath.EndPolling()
	for r.deferred == nil {
		if r.to == len(r.buf) {
			r.enlarge()
		}
		if r.to == len(r.buf) {
			return
		}
		n, err := r.conn.Read(r.space())
		r.to += n
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		r.deferred = err // package tls reports some errors only once
	}
}

// Write writes to a connection that a Reader may be reading.
func Write(to net.Conn, p []byte) (int, error) {
	if below := beneath(to); below != nil {
		below.Share()
		defer below.Unshare()
	}
	return to.Write(p)
}

// Discard reads a connection until it fails, and returns the number of bytes. A Reader may be reading it, too.
func Discard(from net.Conn) int64 {
	if below := beneath(from); below != nil {
		below.Share()
		defer below.Unshare()
	}
	n, _ := io.Copy(io.Discard, struct{ io.Reader }{from})
	return n
}
