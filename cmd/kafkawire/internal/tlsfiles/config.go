package tlsfiles

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/pemfile"
	"github.com/kafkawire/kafkawire/internal/hostcheck"
)

// ServerConfig returns the configuration of a listener. With CAs, clients need a certificate.
func (f *Files) ServerConfig() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return f.get() }}
}

// Verify says how the host name of a server is checked. Its CA is always checked.
type Verify string

const (
	VerifySAN Verify = "san" // by the subject alternative names
	VerifyCN  Verify = "cn"  // also by the common name if there is no DNS name, as Java does
	VerifyCA  Verify = "ca"  // not at all
)

// Dial opens a TLS connection.
func (f *Files) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := f.get()
	if err != nil {
		return nil, err
	}
	if f.Verify == VerifyCN || f.Verify == VerifyCA {
		config = config.Clone()
		pemfile.VerifyChainOnly(config)
	}
	if verifyChain := config.VerifyConnection; f.Verify == VerifyCN {
		host, _, _ := net.SplitHostPort(address)
		config.VerifyConnection = func(s tls.ConnectionState) error {
			if err := verifyChain(s); err != nil {
				return err
			}
			return hostcheck.Verify(s.PeerCertificates[0], host)
		}
	}
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, network, address)
	if err != nil {
		return nil, fmt.Errorf("TLS with %s: %w", address, err) // else it may be no more than "EOF"
	}
	return conn, nil
}
