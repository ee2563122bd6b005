// Package hostcheck checks the host name in a server's certificate as Kafka's Java clients do.
package hostcheck

import "crypto/x509"

// Verify is like cert.VerifyHostname, but falls back to the common name if the certificate has no
// DNS name. An IP address never matches a common name. The caller verifies the chain.
func Verify(cert *x509.Certificate, host string) error {
	named := *cert
	if len(named.DNSNames) == 0 {
		named.DNSNames = []string{named.Subject.CommonName}
	}
	return named.VerifyHostname(host)
}
