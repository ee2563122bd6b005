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

// inHandshake reports whether a client may have begun its part of a TLS handshake, and not finished it.
func (r *Reader) inHandshake() bool {
	secure, ok := r.conn.(interface{ ConnectionState() tls.ConnectionState })
	if !ok || r.beneath != nil && !r.beneath.HasRead() {
		return false
	}
	// In TLS 1.3, a client is done once it has sent its certificate, while the server still has a ticket to write.
	state := secure.ConnectionState()
	sentCertificate := state.Version == tls.VersionTLS13 && !state.DidResume && len(state.PeerCertificates) > 0
	return !state.HandshakeComplete && !sentCertificate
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
