// Package hostcheck checks the host name in a server's certificate as Kafka's Java clients do.
package hostcheck

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// Verify is like cert.VerifyHostname, but falls back to the last common name if the certificate has no
// DNS name. An IP address never matches a common name. To trust a peer, use VerifyChains.
func Verify(cert *x509.Certificate, host string) error {
	named := *cert
	named.Subject.CommonName = lastCommonName(cert) // the text of the error depends on it
	if len(named.DNSNames) == 0 {
		named.DNSNames = []string{named.Subject.CommonName}
	}
	return named.VerifyHostname(host)
}

// VerifyChains is like Verify, for a certificate with its verified chains. A common name counts
// only if the DNS name constraints of one chain allow it, which package x509 doesn't check.
func VerifyChains(cert *x509.Certificate, chains [][]*x509.Certificate, host string) error {
	if err := Verify(cert, host); err != nil || cert.VerifyHostname(host) == nil {
		return err
	}
	common := lastCommonName(cert)
	// A wildcard can stand for an excluded host.
	forbids := func(ca *x509.Certificate) bool { return !allows(ca, common) || !allows(ca, host) }
	for _, chain := range chains {
		if !slices.ContainsFunc(chain[1:], forbids) {
			return nil
		}
	}
	return fmt.Errorf("a CA's name constraints don't allow the common name %q for %q", common, host)
}

var oidCommonName = asn1.ObjectIdentifier{2, 5, 4, 3}

// lastCommonName returns the subject's last common name, or "" if that isn't a string.
// Since Go 1.27, package x509 accepts such a value, and leaves an earlier name in CommonName.
func lastCommonName(cert *x509.Certificate) string {
	name := cert.Subject.CommonName
	for _, attribute := range cert.Subject.Names {
		if attribute.Type.Equal(oidCommonName) {
			name, _ = attribute.Value.(string)
		}
	}
	return name
}

// allows reports whether a CA may certify a DNS name. A domain with a leading dot covers only
// its subdomains, and an empty one covers all names.
func allows(ca *x509.Certificate, name string) bool {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	covers := func(domain string) bool {
		domain = strings.ToLower(domain)
		return domain == "" || name == domain || strings.HasSuffix(name, "."+strings.TrimPrefix(domain, "."))
	}
	return !slices.ContainsFunc(ca.ExcludedDNSDomains, covers) &&
		(len(ca.PermittedDNSDomains) == 0 || slices.ContainsFunc(ca.PermittedDNSDomains, covers))
}
