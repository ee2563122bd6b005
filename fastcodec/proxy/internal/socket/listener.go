// The listener that adds TLS.

package socket

import (
	"crypto/tls"
	"net"

	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

// NewTLSListener is like [tls.NewListener], but a Reader can gather the records of its connections.
func NewTLSListener(l net.Listener, config *tls.Config) net.Listener { return &tlsListener{l, config} }

type tlsListener struct {
	net.Listener
	config *tls.Config
}

func (l *tlsListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if seesConn(l.config) {
		renewTicketKeys(l.config)
	}
	return tls.Server(sockets.BeneathTLS(conn, false), withConn(l.config, conn)), nil
}

// renewTicketKeys creates or rotates the automatic ticket keys, which later clones of config share.
// With keys of its own, a clone could resume no session.
func renewTicketKeys(config *tls.Config) {
	// A panic of config.Time or config.Rand must not end the process. If it recurs in the handshake, it is logged there.
	defer func() { recover() }()
	config.DecryptTicket(nil, tls.ConnectionState{})
}

// seesConn reports whether config has a function that gets a ClientHelloInfo.
func seesConn(config *tls.Config) bool {
	return config != nil && (config.GetConfigForClient != nil || config.GetCertificate != nil || config.GetEncryptedClientHelloKeys != nil)
}

// withConn returns a Config like config whose functions find conn in ClientHelloInfo.Conn, rather than its wrapper.
func withConn(config *tls.Config, conn net.Conn) *tls.Config {
	if !seesConn(config) {
		return config
	}
	clone := config.Clone()
	clone.GetCertificate = callWithConn(config.GetCertificate, conn)
	clone.GetEncryptedClientHelloKeys = callWithConn(config.GetEncryptedClientHelloKeys, conn)
	if choose := callWithConn(config.GetConfigForClient, conn); choose != nil {
		clone.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := choose(hello)
			return withConn(chosen, conn), err
		}
	}
	return clone
}

func callWithConn[T any](f func(*tls.ClientHelloInfo) (T, error), conn net.Conn) func(*tls.ClientHelloInfo) (T, error) {
	if f == nil {
		return nil
	}
	return func(hello *tls.ClientHelloInfo) (T, error) {
		hello.Conn = conn
		return f(hello)
	}
}
