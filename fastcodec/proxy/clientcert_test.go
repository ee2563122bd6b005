package proxy

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// issueCertificate returns a certificate with its issuer's chain. Without an issuer it is self-signed.
func issueCertificate(t *testing.T, name string, issuer *tls.Certificate, lifetime time.Duration, uses ...x509.ExtKeyUsage) *tls.Certificate {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(lifetime),
		ExtKeyUsage: uses, IsCA: true, BasicConstraintsValid: true,
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, public, issuer.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: slices.Concat([][]byte{der}, issuer.Certificate), PrivateKey: private, Leaf: leaf}
}

// presenting returns the Config of a client that sends cert whichever CAs the server names, as OpenSSL does.
func presenting(cert *tls.Certificate, server *tls.Config) *tls.Config {
	return &tls.Config{
		ServerName: "proxy", RootCAs: server.RootCAs, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
	}
}

// tellsPrincipal accepts any login, and answers a Heartbeat with the client's principal.
func tellsPrincipal() *Handler {
	return Chain(acceptsAll(), handle(fastcodec.Heartbeat, func(r *Request) {
		who := r.Session().Principal()
		r.Answer(new(fastcodec.Raw(who.Mechanism + "/" + who.Name)))
	}))
}

const noPrincipal = "/"

func wantToldPrincipal(t *testing.T, c net.Conn, want string) {
	t.Helper()
	if got := string(ask(t, c, beatOf(1))[responseFixed:]); got != want {
		t.Errorf("got the principal %q, want %q", got, want)
	}
}

func TestOnlyVerifiedCertificateGivesAPrincipal(t *testing.T) {
	ca := issueCertificate(t, "ca", nil, time.Hour)
	clients := map[string]struct {
		cert *tls.Certificate
		want string
	}{
		"honest":           {issueCertificate(t, "admin", ca, time.Hour), "SSL/CN=admin"},
		"only for clients": {issueCertificate(t, "admin", ca, time.Hour, x509.ExtKeyUsageClientAuth), "SSL/CN=admin"},
		"intermediate CA":  {issueCertificate(t, "admin", issueCertificate(t, "team", ca, time.Hour), time.Hour), "SSL/CN=admin"},
		"self-signed":      {issueCertificate(t, "admin", nil, time.Hour), noPrincipal},
		"foreign CA":       {issueCertificate(t, "admin", issueCertificate(t, "ca", nil, time.Hour), time.Hour), noPrincipal},
		"expired":          {issueCertificate(t, "admin", ca, -time.Hour), noPrincipal},
		"only for servers": {issueCertificate(t, "admin", ca, time.Hour, x509.ExtKeyUsageServerAuth), noPrincipal},
	}
	b := startBroker(t, answers(func(_ fastcodec.APIKey, version int16, _ []byte) []byte { return metadataBody(version) }))
	for _, bootstrap := range [][]string{nil, {b.Addr().String()}} {
		for _, mode := range []tls.ClientAuthType{tls.RequestClientCert, tls.RequireAnyClientCert} {
			config := brokertest.TLS(t, "proxy")
			config.ClientAuth = mode
			config.ClientCAs.AddCert(ca.Leaf)
			s, log := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, Bootstrap: bootstrap, TLS: config})
			for name, x := range clients {
				for _, version := range tlsVersions {
					t.Run(fmt.Sprintf("%d brokers, %v, %s, %s", len(bootstrap), mode, name, tls.VersionName(version)), func(t *testing.T) {
						own := presenting(x.cert, config)
						own.MaxVersion = version
						for _, resumes := range []bool{false, true} {
							c := tls.Client(connect(t, s.Addr()), own)
							wantToldPrincipal(t, c, x.want)
							if c.ConnectionState().DidResume != resumes && name != "expired" { // package tls needn't resume that
								t.Errorf("DidResume isn't %t", resumes)
							}
							wantToldPrincipal(t, withLogin(t, c), "PLAIN/a")
						}
					})
				}
			}
			if n := log.count("RequireAndVerifyClientCert"); n != 1 {
				t.Errorf("%v: got %d warnings, want 1", mode, n)
			}
		}
	}
}

// listenWrapped returns a ListenFunc that wraps each connection.
func listenWrapped(wrap func(net.Conn) net.Conn) func(context.Context, string, string) (net.Listener, error) {
	return func(_ context.Context, network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return wrapsAccepted{l, wrap}, err
	}
}

type wrapsAccepted struct {
	net.Listener
	wrap func(net.Conn) net.Conn
}

func (l wrapsAccepted) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.wrap(c), nil
}

func TestProgramThatCanVerifyCertificatesIsTrusted(t *testing.T) {
	cert := issueCertificate(t, "admin", nil, time.Hour)
	for _, way := range []string{"VerifyConnection", "VerifyPeerCertificate", "ListenFunc", "ClientAuth", "no way"} {
		t.Run(way, func(t *testing.T) {
			config := brokertest.TLS(t, "proxy")
			config.ClientAuth, config.ClientCAs = tls.RequireAnyClientCert, nil
			o := ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: config}
			want, warnings := "SSL/CN=admin", 0
			switch way {
			case "VerifyConnection":
				config.VerifyConnection = func(tls.ConnectionState) error { return nil }
			case "VerifyPeerCertificate":
				config.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return nil }
			case "ListenFunc":
				o.TLS = nil
				o.ListenFunc = listenWrapped(func(c net.Conn) net.Conn { return tls.Server(c, config) })
			case "ClientAuth":
				config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
				config.ClientCAs.AddCert(cert.Leaf)
			default:
				want, warnings = noPrincipal, 1
			}
			s, log := startServer(t, o)
			wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), presenting(cert, config)), want)
			if n := log.count("WARN"); n != warnings {
				t.Errorf("got %d warnings, want %d", n, warnings)
			}
		})
	}
}

// choosing returns a copy of outer whose GetConfigForClient returns chosen.
func choosing(outer, chosen *tls.Config) *tls.Config {
	config := outer.Clone()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return chosen, nil }
	return config
}

// withClientAuth returns a copy of base with other settings for client certificates.
func withClientAuth(base *tls.Config, mode tls.ClientAuthType, cas *x509.CertPool) *tls.Config {
	config := base.Clone()
	config.ClientAuth = mode
	config.ClientCAs = cas
	return config
}

// withVerifier returns a copy of base whose VerifyConnection accepts everybody.
func withVerifier(base *tls.Config) *tls.Config {
	config := base.Clone()
	config.VerifyConnection = func(tls.ConnectionState) error { return nil }
	return config
}

func TestCertificateIsJudgedByTheConfigOfItsHandshake(t *testing.T) {
	const admin = "SSL/CN=admin"
	ca := issueCertificate(t, "ca", nil, time.Hour)
	honest := issueCertificate(t, "admin", ca, time.Hour)
	selfSigned := issueCertificate(t, "admin", nil, time.Hour)
	base := brokertest.TLS(t, "proxy")
	base.ClientCAs.AddCert(ca.Leaf)
	withCA := withClientAuth(base, tls.RequestClientCert, base.ClientCAs)
	noCAs := withClientAuth(base, tls.RequireAnyClientCert, nil)
	emptyPool := withClientAuth(base, tls.RequireAnyClientCert, x509.NewCertPool())
	for name, x := range map[string]struct {
		outer, chosen      *tls.Config
		honest, selfSigned string
		warnings           int
	}{
		"none is chosen":            {withCA, nil, admin, noPrincipal, 1},
		"chosen has the CA":         {new(tls.Config), withCA, admin, noPrincipal, 1},
		"only outer has the CA":     {withCA, noCAs, admin, noPrincipal, 1},
		"chosen has an empty pool":  {withCA, emptyPool, noPrincipal, noPrincipal, 1},
		"neither has a CA":          {noCAs, noCAs, noPrincipal, noPrincipal, 1},
		"only outer has a callback": {withVerifier(withCA), withCA, admin, noPrincipal, 1},
		"chosen has a callback":     {noCAs, withVerifier(noCAs), admin, admin, 0},
		"callback, none is chosen":  {withVerifier(noCAs), nil, admin, admin, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s, log := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: choosing(x.outer, x.chosen)})
			for cert, want := range map[*tls.Certificate]string{honest: x.honest, selfSigned: x.selfSigned} {
				for _, version := range tlsVersions {
					own := presenting(cert, base)
					own.MaxVersion = version
					for _, resumes := range []bool{false, true} {
						c := tls.Client(connect(t, s.Addr()), own)
						wantToldPrincipal(t, c, want)
						if c.ConnectionState().DidResume != resumes {
							t.Errorf("DidResume isn't %t", resumes)
						}
					}
				}
			}
			if n := log.count("WARN"); n != x.warnings {
				t.Errorf("got %d warnings, want %d", n, x.warnings)
			}
		})
	}
}

func TestReloadDoesNotChangeHowAnEarlierHandshakeIsJudged(t *testing.T) {
	lax := withClientAuth(brokertest.TLS(t, "proxy"), tls.RequireAnyClientCert, nil)
	var current atomic.Pointer[tls.Config]
	current.Store(lax)
	reloading := &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil }}
	s, _ := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: reloading})
	cert := issueCertificate(t, "admin", nil, time.Hour)
	early := tls.Client(connect(t, s.Addr()), presenting(cert, lax))
	if err := early.Handshake(); err != nil {
		t.Fatal(err)
	}
	current.Store(withVerifier(lax))
	wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), presenting(cert, lax)), "SSL/CN=admin")
	wantToldPrincipal(t, early, noPrincipal)
}

func TestVerifyingModeWithoutClientCAsGetsOneWarning(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	withCA := withClientAuth(base, tls.VerifyClientCertIfGiven, base.ClientCAs)
	noCAs := withClientAuth(base, tls.VerifyClientCertIfGiven, nil)
	for name, x := range map[string]struct {
		config            *tls.Config
		clients, warnings int
	}{
		"at the start":           {withClientAuth(base, tls.RequireAndVerifyClientCert, nil), 0, 1},
		"no CAs":                 {noCAs, 2, 1},
		"chosen has no CAs":      {choosing(withCA, noCAs), 2, 1},
		"chosen has a CA":        {choosing(noCAs, withCA), 2, 0},
		"callback":               {withVerifier(noCAs), 2, 0},
		"no client certificates": {withClientAuth(base, tls.NoClientCert, nil), 2, 0},
	} {
		s, log := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: x.config})
		for range x.clients {
			wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), presenting(new(tls.Certificate), base)), noPrincipal)
		}
		if n := log.count("every CA that this system trusts"); n != x.warnings {
			t.Errorf("%s: got %d warnings, want %d", name, n, x.warnings)
		}
	}
}

func TestPrincipalOutlastsItsCertificate(t *testing.T) {
	var elapsed atomic.Int64
	config := brokertest.TLS(t, "proxy")
	config.ClientAuth = tls.RequestClientCert
	config.Time = func() time.Time { return time.Now().Add(time.Duration(elapsed.Load())) }
	s, _ := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: config})
	wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), presenting(new(tls.Certificate), config)), noPrincipal)

	own := presenting(&config.Certificates[0], config)
	c := tls.Client(connect(t, s.Addr()), own)
	ask(t, c, askVersionsV0)
	elapsed.Store(int64(2 * time.Hour))
	wantToldPrincipal(t, c, "SSL/CN=proxy")
	wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), own), noPrincipal)
}

// A login that refuses a second user would refuse everybody if the proxy looked through the wrapper.
func TestWrappedTLSGivesALoginNoEarlierPrincipal(t *testing.T) {
	config := brokertest.TLS(t, "proxy")
	config.ClientAuth = tls.RequireAndVerifyClientCert
	sameUser := handle(fastcodec.SaslAuthenticate, func(r *Request) {
		if name := r.Session().Principal().Name; name != "" && name != "a" {
			r.Refuse(fastcodec.CodeSaslAuthenticationFailed, "another user")
		}
	})
	s, _ := startServer(t, ServerOptions{
		Options:    Options{SASL: true, Handler: Chain(sameUser, tellsPrincipal())},
		ListenFunc: listenWrapped(func(c net.Conn) net.Conn { return struct{ *tls.Conn }{tls.Server(c, config)} }),
	})
	c := tls.Client(connect(t, s.Addr()), presenting(&config.Certificates[0], config))
	wantToldPrincipal(t, withLogin(t, c), "PLAIN/a")
}
