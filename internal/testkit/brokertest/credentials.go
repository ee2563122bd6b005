package brokertest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"testing"
	"time"
)

// Accept returns a Broker.Token that accepts only one token.
func Accept(want string) func(string) (string, error) {
	return func(token string) (string, error) {
		if token != want {
			return "", errors.New("invalid username or password")
		}
		return "", nil
	}
}

// Certificate returns a new self-signed certificate and its key, in PEM form. It is valid for an
// hour, for 127.0.0.1 and the given DNS names.
func Certificate(t testing.TB, commonName string, dnsNames ...string) (cert, key []byte) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: commonName}, DNSNames: dnsNames, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

// TLS returns a configuration for both sides, with a new Certificate that it trusts. The first
// DNS name, if any, is also its common name.
func TLS(t testing.TB, dnsNames ...string) *tls.Config {
	t.Helper()
	commonName := "test"
	if len(dnsNames) > 0 {
		commonName = dnsNames[0]
	}
	pair, err := tls.X509KeyPair(Certificate(t, commonName, dnsNames...))
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool}
}
