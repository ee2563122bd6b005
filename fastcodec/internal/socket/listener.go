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
	below := sockets.BeneathTLS(conn, false)
	return tls.Server(below, withConn(l.config, below)), nil
}

// ChosenConfig returns the Config that GetConfigForClient chose for conn, or nil if it chose none.
// conn must come from a listener of [NewTLSListener], and its handshake must be complete.
func ChosenConfig(conn *tls.Conn) *tls.Config { return beneath(conn).ChosenConfig }

// withConn returns a Config like config whose functions find the accepted connection in ClientHelloInfo.Conn,
// rather than its wrapper. That Config also stores the result of GetConfigForClient in below.
func withConn(config *tls.Config, below *sockets.Conn) *tls.Config {
	if config == nil || config.GetConfigForClient == nil && config.GetCertificate == nil && config.GetEncryptedClientHelloKeys == nil {
		return config
	}
	conn := below.Conn
	clone := config.Clone()
	clone.GetCertificate = callWithConn(config.GetCertificate, conn)
	clone.GetEncryptedClientHelloKeys = callWithConn(config.GetEncryptedClientHelloKeys, conn)
	clone.GetConfigForClient = func(hello *tls.ClientHelloInfo) (chosen *tls.Config, err error) {
		if choose := callWithConn(config.GetConfigForClient, conn); choose != nil {
			chosen, err = choose(hello)
			below.ChosenConfig = chosen
		}
		// The handshake takes its ticket keys from clone after this call, unless chosen has its own. The
		// program may have changed them since Accept, and only Clone can copy them. Overwriting clone is
		// safe because only this goroutine uses it until the handshake is complete.
		config.DecryptTicket(nil, tls.ConnectionState{}) // creates or rotates the automatic keys, which all clones must share
		*clone = *withConn(config, below)
		return withConn(chosen, below), err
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
