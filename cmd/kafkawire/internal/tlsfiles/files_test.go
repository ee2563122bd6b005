package tlsfiles

import (
	"crypto/tls"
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

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// selfSigned returns a file with a certificate that is valid for an hour, and its key. The file
// begins with a byte order mark.
func selfSigned(t *testing.T, commonName string, dnsNames ...string) (f *Files, log *strings.Builder) {
	t.Helper()
	cert, key := brokertest.Certificate(t, commonName, dnsNames...)
	name := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(name, fmt.Appendf(nil, "\ufeff%s%s", cert, key), 0o600); err != nil {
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

func TestUnreadableCAIsSkippedAndNamed(t *testing.T) {
	broker, log := selfSigned(t, "broker")
	stranger, _ := selfSigned(t, "stranger")
	address := brokertest.Listen(t, func(c net.Conn) { tls.Server(c, broker.ServerConfig()).Handshake() })
	for _, ca := range []*Files{broker, stranger} {
		unreadable, err1 := os.ReadFile("../clientconfig/testdata/brainpool.pem")
		readable, err2 := os.ReadFile(ca.Cert)
		f := Files{CA: filepath.Join(t.TempDir(), "ca.pem"), Log: broker.Log}
		if err := errors.Join(err1, err2, os.WriteFile(f.CA, append(readable, unreadable...), 0o600)); err != nil {
			t.Fatal(err)
		}
		conn, err := f.Dial(t.Context(), "tcp", address)
		if err == nil {
			conn.Close()
		}
		if (err == nil) != (ca == broker) || err != nil && !strings.Contains(err.Error(), "Example Brainpool Root") {
			t.Errorf("right CA %t: %v", ca == broker, err)
		}
	}
	if n := strings.Count(log.String(), "Example Brainpool Root"); n != 2 {
		t.Errorf("%d warnings, want one per file:\n%s", n, log)
	}
}
