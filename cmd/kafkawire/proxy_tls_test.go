package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/proxytest"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// certificateFiles returns two files with a new certificate for a name, and its key. The
// certificate is its own authority.
func certificateFiles(t *testing.T, name string) (cert, key string) {
	t.Helper()
	certPEM, keyPEM := brokertest.Certificate(t, name, name)
	cert, key = filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	writeFile(t, cert, certPEM)
	writeFile(t, key, keyPEM)
	return cert, key
}

func writeFile(t *testing.T, name string, text []byte) {
	t.Helper()
	if err := os.WriteFile(name, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// replaceFile puts the contents of a file into another one.
func replaceFile(t *testing.T, name, by string) {
	t.Helper()
	text, err := os.ReadFile(by)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, name, text)
}

// startBroker starts a broker that answers Metadata and ListGroups.
func startBroker(t *testing.T, secure *tls.Config) (address string) {
	t.Helper()
	var h proxy.Handler
	var s *proxy.Server
	h.HandleRequest(fastcodec.Metadata, func(r *proxy.Request) {
		resp := metadata.NewResponseData()
		resp.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: []byte("127.0.0.1"), Port: int32(s.Addr().(*net.TCPAddr).Port)}}
		r.Answer(&resp)
	})
	h.HandleRequest(fastcodec.ListGroups, func(r *proxy.Request) {
		resp := listgroups.NewResponseData()
		r.Answer(&resp)
	})
	s = proxytest.Start(t, proxy.ServerOptions{Options: proxy.Options{Handler: &h}, Listen: "127.0.0.1:0", TLS: secure, Logger: slog.New(slog.DiscardHandler)})
	return s.Addr().String()
}

// parseProxyFlags returns what the command makes of its flags.
func parseProxyFlags(log io.Writer, args ...string) (*proxyFlags, proxy.ServerOptions, error) {
	p, fs := new(proxyFlags), flag.NewFlagSet("proxy", flag.ContinueOnError)
	p.define(fs)
	if _, err := parseFlags(fs, args); err != nil {
		return p, proxy.ServerOptions{}, err
	}
	o, err := p.options(log)
	return p, o, err
}

// TestProxyTLSFlags: flags for TLS that don't fit together are refused, and the error says
// what is missing.
func TestProxyTLSFlags(t *testing.T) {
	cert, key := certificateFiles(t, "*.kafka.test")
	_, otherKey := certificateFiles(t, "other.test")
	secure := []string{"-tls-cert", cert, "-tls-key", key}
	_, mismatch := tls.LoadX509KeyPair(cert, otherKey)
	for _, test := range []struct {
		args []string
		want string // the error, or what is logged; "" for neither
	}{
		{secure, ""},
		{secure[:2], "-tls-cert and -tls-key need each other"},
		{secure[2:], "-tls-cert and -tls-key need each other"},
		{[]string{"-broker-cert", cert}, "-broker-cert and -broker-key need each other"},
		{[]string{"-tls-client-ca", cert}, "-tls-client-ca needs -tls-cert"},
		{[]string{"-tls-cert", cert, "-tls-key", otherKey}, mismatch.Error()},
		{[]string{"-tls-cert", "missing", "-tls-key", key}, "open missing"},
		{append(secure, "-tls-client-ca", key), "no certificate in PEM form"},
		{[]string{"-broker-cert", cert, "-broker-key", key}, "add -sasl if clients authenticate, or else -shared-identity"},
		{[]string{"-broker-cert", cert, "-broker-key", key, "-shared-identity"}, "brokers take all clients for the owner"},
		{[]string{"-broker-cert", cert, "-broker-key", key, "-sasl"}, ""},
		{[]string{"-shared-identity"}, "-shared-identity needs -broker-cert"},
		{[]string{"-sni", "-advertise", "b{node}.kafka.test"}, "-sni needs -tls-cert"},
		{append(secure, "-sni"), "-sni needs a name for each broker"},
		{append(secure, "-sni", "-advertise", "kafka.test"), "-sni needs a name for each broker"},
		{append(secure, "-sni", "-advertise", "b{node}.kafka.test", "-ports", "19100-19199"), "-ports and -map can't be used"},
		{append(secure, "-sni", "-advertise", "b{node}.kafka.test:9093"), ""},
		{append(secure, "-sni", "-advertise", "b{node}.other.test:9093"), "valid for *.kafka.test, not b1.other.test"},
	} {
		var log bytes.Buffer
		_, _, err := parseProxyFlags(&log, append([]string{"-listen", "127.0.0.1:0", "-bootstrap", "127.0.0.1:1", "-log-level", "warn"}, test.args...)...)
		got := log.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%v: %q, want %q", test.args, got, test.want)
		}
	}
}

// TestProxyCertificateReplaced: new connections get the certificate that is in the files, or
// the last one that could be read. Open connections stay.
func TestProxyCertificateReplaced(t *testing.T) {
	cert, key := certificateFiles(t, "first.test")
	var log lockedBuffer
	p, o, err := parseProxyFlags(&log, "-listen", "127.0.0.1:0", "-bootstrap", startBroker(t, nil), "-tls-cert", cert, "-tls-key", key)
	if err != nil {
		t.Fatal(err)
	}
	address := proxytest.Start(t, o).Addr().String()
	var open []net.Conn
	for _, step := range []struct {
		change    func()
		name, log string
	}{
		{func() {}, "first.test", "names=[first.test]"},
		{func() {
			newCert, newKey := certificateFiles(t, "the-second.test")
			replaceFile(t, cert, newCert)
			replaceFile(t, key, newKey)
		}, "the-second.test", "names=[the-second.test]"},
		{func() { writeFile(t, cert, []byte("half a certif")) }, "the-second.test", "the old ones stay"},
		{func() { os.Remove(cert) }, "the-second.test", noSuchFile(t)},
		{func() {
			newCert, newKey := certificateFiles(t, "third.test")
			replaceFile(t, cert, newCert)
			replaceFile(t, key, newKey)
		}, "third.test", "names=[third.test]"},
	} {
		step.change()
		p.readTLS()
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		defer conn.Close()
		if name := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; name != step.name {
			t.Errorf("certificate of %s, want %s", name, step.name)
		}
		if !strings.Contains(log.String(), step.log) {
			t.Errorf("%s: %q isn't in the log:\n%s", step.name, step.log, log.String())
		}
		open = append(open, conn)
		for i, conn := range open {
			if err := proxytest.AskGroups(conn); err != nil {
				t.Errorf("%s: connection %d: %v", step.name, i, err)
			}
		}
	}
}

// TestProxyAuthorityRemoved: a client whose authority is gone can't connect again, not even
// by resuming its TLS session.
func TestProxyAuthorityRemoved(t *testing.T) {
	cert, key := certificateFiles(t, "proxy.test")
	authority, clientKey := certificateFiles(t, "client.test")
	pair, err := tls.LoadX509KeyPair(authority, clientKey)
	if err != nil {
		t.Fatal(err)
	}
	p, o, err := parseProxyFlags(io.Discard, "-listen", "127.0.0.1:0", "-bootstrap", startBroker(t, nil), "-tls-cert", cert, "-tls-key", key, "-tls-client-ca", authority)
	if err != nil {
		t.Fatal(err)
	}
	address := proxytest.Start(t, o).Addr().String()
	client := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	ask := func() (resumed bool, err error) {
		conn, err := tls.Dial("tcp", address, client)
		if err != nil {
			return false, err
		}
		defer conn.Close()
		return conn.ConnectionState().DidResume, proxytest.AskGroups(conn)
	}
	for i := range 2 {
		if resumed, err := ask(); err != nil || resumed != (i == 1) {
			t.Errorf("connection %d: resumed %v, %v", i, resumed, err)
		}
	}
	other, _ := certificateFiles(t, "another-client.test")
	replaceFile(t, authority, other)
	p.readTLS()
	if resumed, err := ask(); err == nil {
		t.Errorf("the client has connected again; resumed %v", resumed)
	}
}

// TestProxyTLS: both sides check each other's certificates.
func TestProxyTLS(t *testing.T) {
	brokerCert, brokerKey := certificateFiles(t, "broker.test")
	proxyCert, proxyKey := certificateFiles(t, "proxy.test")
	clientCert, clientKey := certificateFiles(t, "client.test")
	config := func(cert, key, ca string) *tls.Config {
		pool := x509.NewCertPool()
		if text, err := os.ReadFile(ca); !pool.AppendCertsFromPEM(text) {
			t.Fatal(err)
		}
		c := &tls.Config{RootCAs: pool, ClientCAs: pool}
		if cert != "" {
			pair, err := tls.LoadX509KeyPair(cert, key)
			if err != nil {
				t.Fatal(err)
			}
			c.Certificates = []tls.Certificate{pair}
		}
		return c
	}
	broker := config(brokerCert, brokerKey, proxyCert)
	broker.ClientAuth = tls.RequireAndVerifyClientCert
	at := startBroker(t, broker)
	for _, test := range []struct {
		name                 string
		brokerCA, cert, key  string // the proxy's flags
		client, clientSecret string
		works                bool
	}{
		{"all known", brokerCert, proxyCert, proxyKey, clientCert, clientKey, true},
		{"client without a certificate", brokerCert, proxyCert, proxyKey, "", "", false},
		{"unknown client", brokerCert, proxyCert, proxyKey, brokerCert, brokerKey, false},
		{"unknown broker", clientCert, proxyCert, proxyKey, clientCert, clientKey, false},
		{"proxy without a certificate", brokerCert, "", "", clientCert, clientKey, false},
	} {
		args := []string{"-listen", "127.0.0.1:0", "-bootstrap", at, "-tls-cert", proxyCert, "-tls-key", proxyKey, "-tls-client-ca", clientCert, "-broker-ca", test.brokerCA}
		if test.cert != "" {
			args = append(args, "-broker-cert", test.cert, "-broker-key", test.key, "-shared-identity")
		}
		_, o, err := parseProxyFlags(io.Discard, args...)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", proxytest.Start(t, o).Addr().String(), config(test.client, test.clientSecret, proxyCert))
		if err == nil {
			err = proxytest.AskGroups(conn)
			conn.Close()
		}
		if (err == nil) != test.works {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}
