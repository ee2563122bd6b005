package tlsfiles

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// selfSigned returns a file with a certificate that is valid for an hour, and its key. The file
// begins with a byte order mark.
func selfSigned(t *testing.T, commonName string, dnsNames ...string) (f *Files, log *strings.Builder) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: commonName}, DNSNames: dnsNames, NotAfter: time.Now().Add(time.Hour)}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	text := fmt.Appendf(nil, "\ufeff%s%s", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	name := filepath.Join(t.TempDir(), "both.pem")
	if err := errors.Join(certErr, keyErr, os.WriteFile(name, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	log = new(strings.Builder)
	return &Files{Cert: name, Key: name, Log: slog.New(slog.NewTextHandler(log, nil))}, log
}

func TestVerifyRelaxesTheNameButNeverTheCA(t *testing.T) {
	stranger, _ := selfSigned(t, "localhost")
	for _, test := range []struct {
		names    []string // the common name, then DNS names
		accepted string
	}{
		{[]string{"other", "localhost"}, "san cn ca"},
		{[]string{"localhost"}, "cn ca"},
		{[]string{"localhost", "other"}, "ca"},
		{[]string{"other"}, "ca"},
	} {
		broker, _ := selfSigned(t, test.names[0], test.names[1:]...)
		l, err := tls.Listen("tcp", "127.0.0.1:0", broker.ServerConfig())
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				c.(*tls.Conn).Handshake()
				c.Close()
			}
		}()
		for _, verify := range []Verify{VerifySAN, VerifyCN, VerifyCA} {
			for _, ca := range []*Files{broker, stranger} {
				f := Files{CA: ca.Cert, Verify: verify, Log: broker.Log}
				conn, err := f.Dial(t.Context(), "tcp4", fmt.Sprint("localhost:", l.Addr().(*net.TCPAddr).Port))
				if err == nil {
					conn.Close()
				}
				if (err == nil) != (ca == broker && strings.Contains(test.accepted, string(verify))) {
					t.Errorf("%v by %s, right CA %t: %v", test.names, verify, ca == broker, err)
				}
			}
		}
	}
}

func TestChangedFileIsReadAndItsFlawsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, log := selfSigned(t, "", "proxy.test")
		f.Host = "proxy.test"
		if err := f.Read(); err != nil || strings.Contains(log.String(), "WARN") {
			t.Fatal(err, log)
		}
		next, _ := selfSigned(t, "proxy.test")
		if err := errors.Join(os.Rename(next.Cert, f.Cert), os.Chtimes(f.Cert, time.Now(), time.Now())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Hour)
		_, err := f.ServerConfig().GetConfigForClient(nil)
		if text := log.String(); err != nil || !strings.Contains(text, "has expired") || !strings.Contains(text, "only a common name") || strings.Contains(text, "will refuse") {
			t.Error(err, text)
		}
	})
}
