// Client certificates that the TLS handshake accepts without verifying them.

package proxy

import (
	"crypto/tls"
	"crypto/x509"
)

// acceptsAnyCertificate reports whether config, which may be nil, asks clients for a certificate and has no
// way to verify it. An empty VerifiedChains wouldn't show that: programs that verify in a callback have none.
func acceptsAnyCertificate(config *tls.Config) bool {
	if config == nil || config.VerifyPeerCertificate != nil || config.VerifyConnection != nil || config.GetConfigForClient != nil {
		return false
	}
	return config.ClientAuth == tls.RequestClientCert || config.ClientAuth == tls.RequireAnyClientCert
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
