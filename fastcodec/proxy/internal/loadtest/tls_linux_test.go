// The certificate of proxies, brokers and clients.

package loadtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// clientTLS trusts every server, since each process makes its own certificate.
var clientTLS = &tls.Config{InsecureSkipVerify: true}

// selfSigned returns the certificate of this process and its key, in PEM form.
var selfSigned = sync.OnceValue(func() []byte {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), IPAddresses: []net.IP{{127, 0, 0, 1}}, NotAfter: time.Now().Add(24 * time.Hour)}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key))})
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))})...)
})

func serverTLS() *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{must(tls.X509KeyPair(selfSigned(), selfSigned()))}}
}

// certificateFile returns the certificate, and the name of a PEM file that has it and its key.
func certificateFile(t *testing.T) (tls.Certificate, string) {
	path := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(path, selfSigned(), 0o600); err != nil {
		t.Fatal(err)
	}
	return serverTLS().Certificates[0], path
}
