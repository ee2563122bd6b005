// Which client certificates give a principal.

package proxy

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"

	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/socket"
)

// checkCertificate reports whether a client's certificate may give a principal. It judges by the Config
// that the handshake used, and warns if that Config is lax. ServerOptions.TLS must be set.
func (s *Server) checkCertificate(client *tls.Conn) bool {
	config := cmp.Or(socket.ChosenConfig(client), s.options.TLS)
	s.warnOfClientAuth(config)
	if !acceptsAnyCertificate(config) {
		return true
	}
	if config.ClientCAs == nil { // the handshake didn't need them, so a program may not have copied them
		config = s.options.TLS
	}
	return verifiedByClientCAs(client.ConnectionState().PeerCertificates, config)
}

// warnOfClientAuth warns if config accepts the certificates of strangers. A Server logs each warning once.
func (s *Server) warnOfClientAuth(config *tls.Config) {
	switch {
	case acceptsAnyCertificate(config):
		s.anyCertificateWarning.Do(func() {
			s.options.Logger.Warn("TLS accepts any client certificate, and only one that ClientCAs verifies gives a principal: " +
				"set ClientCAs, and set ClientAuth to RequireAndVerifyClientCert or VerifyClientCertIfGiven")
		})
	case trustsSystemRoots(config):
		s.systemRootsWarning.Do(func() {
			s.options.Logger.Warn("every CA that this system trusts can give a client its principal: " +
				"set ClientCAs to your CA, or to x509.SystemCertPool if you mean that")
		})
	}
}

// acceptsAnyCertificate reports whether config asks clients for a certificate and has no way to
// verify it. An empty VerifiedChains wouldn't show that: programs that verify in a callback have none.
func acceptsAnyCertificate(config *tls.Config) bool {
	onlyAsks := config.ClientAuth == tls.RequestClientCert || config.ClientAuth == tls.RequireAnyClientCert
	return onlyAsks && !hasVerifyCallback(config)
}

// trustsSystemRoots reports whether config accepts a client's certificate from any CA of the system.
func trustsSystemRoots(config *tls.Config) bool {
	verifies := config.ClientAuth == tls.VerifyClientCertIfGiven || config.ClientAuth == tls.RequireAndVerifyClientCert
	return verifies && config.ClientCAs == nil && !hasVerifyCallback(config)
}

func hasVerifyCallback(config *tls.Config) bool {
	return config.VerifyConnection != nil || config.VerifyPeerCertificate != nil
}

// verifiedByClientCAs verifies a client's chain as package tls does, but never with the system's roots.
func verifiedByClientCAs(chain []*x509.Certificate, config *tls.Config) bool {
	if len(chain) == 0 || config.ClientCAs == nil {
		return false
	}
	options := x509.VerifyOptions{
		Roots:         config.ClientCAs,
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if config.Time != nil {
		options.CurrentTime = config.Time()
	}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(options)
	return err == nil
}
