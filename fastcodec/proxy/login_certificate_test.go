package proxy

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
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

// tellsPrincipal answers a Heartbeat with the client's principal.
func tellsPrincipal() *Handler {
	return handle(fastcodec.Heartbeat, func(r *Request) {
		who := r.Session().Principal()
		r.Answer(new(fastcodec.Raw(who.Mechanism + "/" + who.Name)))
	})
}

const noPrincipal = "/"

func wantToldPrincipal(t *testing.T, c net.Conn, want string) {
	t.Helper()
	if got := string(ask(t, c, beatOf(1))[responseFixed:]); got != want {
		t.Errorf("got the principal %q, want %q", got, want)
	}
}

// wantEndedWith checks that a client isn't served, and that the log says why.
func wantEndedWith(t *testing.T, c net.Conn, log *lines, cause error) {
	t.Helper()
	c.Write(beatOf(1))
	if got, _ := io.ReadAll(c); len(got) > 0 {
		t.Errorf("the client got %q", got)
	}
	eventually(t, "the cause in the log", func() bool { return log.count(cause.Error()) > 0 })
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
			config.ClientAuth, config.ClientCAs = mode, x509.NewCertPool()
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
						}
					})
				}
			}
			if n := log.count("WARN"); n != 0 {
				t.Errorf("%v: got %d warnings", mode, n)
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

func TestServerThatCanVerifyCertificatesIsTrusted(t *testing.T) {
	cert := issueCertificate(t, "admin", nil, time.Hour)
	pool := x509.NewCertPool()
	pool.AddCert(cert.Leaf)
	base := withClientAuth(brokertest.TLS(t, "proxy"), tls.RequireAnyClientCert, nil)
	byCertificate := base.Clone()
	byCertificate.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return nil }
	for name, config := range map[string]*tls.Config{
		"VerifyConnection":           withVerifier(base),
		"VerifyPeerCertificate":      byCertificate,
		"RequireAndVerifyClientCert": withClientAuth(base, tls.RequireAndVerifyClientCert, pool),
		"VerifyClientCertIfGiven":    withClientAuth(base, tls.VerifyClientCertIfGiven, pool),
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: config})
			wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), presenting(cert, config)), "SSL/CN=admin")
		})
	}
}

// vouches is the wrapper of a program that has verified the certificate by itself.
type vouches struct{ *tls.Conn }

func (c vouches) ConnectionState() tls.ConnectionState {
	state := c.Conn.ConnectionState()
	state.VerifiedChains = [][]*x509.Certificate{state.PeerCertificates}
	return state
}

func TestProgramsOwnTLSNeedsVerifiedChains(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	cert, none := &base.Certificates[0], new(tls.Certificate)
	strict := withClientAuth(base, tls.RequireAndVerifyClientCert, base.RootCAs)
	lax := withClientAuth(base, tls.RequestClientCert, base.RootCAs)
	itself := func(c *tls.Conn) net.Conn { return c }
	wrapped := func(c *tls.Conn) net.Conn { return struct{ *tls.Conn }{c} }
	const ends = ""
	for name, x := range map[string]struct {
		config *tls.Config
		wrap   func(*tls.Conn) net.Conn
		cert   *tls.Certificate
		want   string
	}{
		"verified":            {strict, itself, cert, "SSL/CN=proxy"},
		"verified, wrapped":   {strict, wrapped, cert, "SSL/CN=proxy"},
		"unverified":          {lax, itself, cert, ends},
		"unverified, wrapped": {lax, wrapped, cert, ends},
		"callback":            {withVerifier(lax), itself, cert, ends},
		"wrapper with chains": {withVerifier(lax), func(c *tls.Conn) net.Conn { return vouches{c} }, cert, "SSL/CN=proxy"},
		"no certificate":      {lax, itself, none, noPrincipal},
	} {
		t.Run(name, func(t *testing.T) {
			listen := listenWrapped(func(c net.Conn) net.Conn { return x.wrap(tls.Server(c, x.config)) })
			s, log := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, ListenFunc: listen})
			if c := tls.Client(connect(t, s.Addr()), presenting(x.cert, base)); x.want == ends {
				wantEndedWith(t, c, log, errUnverified)
			} else {
				wantToldPrincipal(t, c, x.want)
			}
		})
	}
}

func TestLoginFollowsAnyCertificate(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	for mode, before := range map[tls.ClientAuthType]string{tls.RequireAndVerifyClientCert: "CN=proxy", tls.RequireAnyClientCert: ""} {
		config := withClientAuth(base, mode, base.RootCAs)
		checksName := handle(fastcodec.SaslAuthenticate, func(r *Request) {
			if name := r.Session().Principal().Name; name != before {
				t.Errorf("%v: the name before the login is %q, want %q", mode, name, before)
			}
		})
		s, _ := startServer(t, ServerOptions{
			Options:    Options{SASL: true, Handler: Chain(checksName, acceptsAll(), tellsPrincipal())},
			ListenFunc: listenWrapped(func(c net.Conn) net.Conn { return tls.Server(c, config) }),
		})
		c := tls.Client(connect(t, s.Addr()), presenting(&base.Certificates[0], base))
		wantToldPrincipal(t, withLogin(t, c), "PLAIN/a")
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
	pool := x509.NewCertPool()
	pool.AddCert(ca.Leaf)
	withCA := withClientAuth(base, tls.RequestClientCert, pool)
	noCAs := withClientAuth(base, tls.RequireAnyClientCert, nil)
	emptyPool := withClientAuth(base, tls.RequireAnyClientCert, x509.NewCertPool())
	for name, x := range map[string]struct {
		outer, chosen      *tls.Config
		honest, selfSigned string
	}{
		"none is chosen":            {withCA, nil, admin, noPrincipal},
		"chosen has the CA":         {new(tls.Config), withCA, admin, noPrincipal},
		"only outer has the CA":     {withCA, noCAs, admin, noPrincipal},
		"chosen has an empty pool":  {withCA, emptyPool, noPrincipal, noPrincipal},
		"only outer has a callback": {withVerifier(withCA), withCA, admin, noPrincipal},
		"chosen has a callback":     {noCAs, withVerifier(noCAs), admin, admin},
		"callback, none is chosen":  {withVerifier(noCAs), nil, admin, admin},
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
			if n := log.count("WARN"); n != 0 {
				t.Errorf("got %d warnings", n)
			}
		})
	}
}

func TestReloadDoesNotChangeHowAnEarlierHandshakeIsJudged(t *testing.T) {
	lax := withClientAuth(brokertest.TLS(t, "proxy"), tls.RequireAnyClientCert, x509.NewCertPool())
	var current atomic.Pointer[tls.Config]
	current.Store(lax)
	reloading := &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil }}
	s, _ := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: reloading})
	cert := issueCertificate(t, "admin", nil, time.Hour)
	early := tls.Client(connect(t, s.Addr()), presenting(cert, lax))
	if err := early.Handshake(); err != nil {
		t.Fatal(err)
	}
	current.Store(withVerifier(withClientAuth(lax, tls.RequireAnyClientCert, nil)))
	wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), presenting(cert, lax)), "SSL/CN=admin")
	wantToldPrincipal(t, early, noPrincipal)
}

func TestHalfOfClientAuthIsAnError(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	withCA := withClientAuth(base, tls.RequireAndVerifyClientCert, base.RootCAs)
	onlyCAs := withClientAuth(base, tls.NoClientCert, base.RootCAs)
	for name, x := range map[string]struct {
		config, outer *tls.Config
		want          error
	}{
		"ClientCAs":                  {onlyCAs, base, errNoClientAuth},
		"ClientCAs and a callback":   {withVerifier(onlyCAs), base, errNoClientAuth},
		"RequestClientCert":          {withClientAuth(base, tls.RequestClientCert, nil), base, errNoClientCAs},
		"RequireAnyClientCert":       {withClientAuth(base, tls.RequireAnyClientCert, nil), base, errNoClientCAs},
		"VerifyClientCertIfGiven":    {withClientAuth(base, tls.VerifyClientCertIfGiven, nil), withCA, errNoClientCAs},
		"RequireAndVerifyClientCert": {withClientAuth(base, tls.RequireAndVerifyClientCert, nil), withCA, errNoClientCAs},
		"that and a callback":        {withVerifier(withClientAuth(base, tls.RequireAndVerifyClientCert, nil)), withCA, errNoClientCAs},
	} {
		t.Run(name, func(t *testing.T) {
			o := ServerOptions{Options: Options{Handler: tellsPrincipal()}, Listen: "127.0.0.1:0", TLS: x.config}
			if _, err := NewServer(o); !errors.Is(err, x.want) {
				t.Errorf("got %v, want %v", err, x.want)
			}
			cert := &base.Certificates[0]
			switch x.config.ClientAuth {
			case tls.RequireAndVerifyClientCert:
				return // only a certificate of one of the system's CAs passes the handshake
			case tls.VerifyClientCertIfGiven:
				cert = new(tls.Certificate)
			}
			o.TLS = choosing(x.outer, x.config)
			s, log := startServer(t, o)
			wantEndedWith(t, tls.Client(connect(t, s.Addr()), presenting(cert, base)), log, x.want)
		})
	}
}

func TestPrincipalOutlastsItsCertificate(t *testing.T) {
	var elapsed atomic.Int64
	config := brokertest.TLS(t, "proxy")
	config.ClientAuth, config.ClientCAs = tls.RequestClientCert, config.RootCAs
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

// The callback may only log, so ClientCAs applies. Without a name, the client could escape a rule against it.
func TestCertificateThatOnlyACallbackAcceptsEndsItsConnection(t *testing.T) {
	ca := issueCertificate(t, "ca", nil, time.Hour)
	pool := x509.NewCertPool()
	pool.AddCert(ca.Leaf)
	base := brokertest.TLS(t, "proxy")
	asks := withClientAuth(base, tls.RequestClientCert, pool)
	for name, config := range map[string]*tls.Config{
		"one Config":            withVerifier(asks),
		"only outer has the CA": choosing(asks, withVerifier(withClientAuth(base, tls.RequestClientCert, nil))),
	} {
		t.Run(name, func(t *testing.T) {
			s, log := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: config})
			with := func(cert *tls.Certificate) net.Conn { return tls.Client(connect(t, s.Addr()), presenting(cert, base)) }
			wantToldPrincipal(t, with(issueCertificate(t, "admin", ca, time.Hour)), "SSL/CN=admin")
			wantToldPrincipal(t, with(new(tls.Certificate)), noPrincipal)
			wantEndedWith(t, with(issueCertificate(t, "admin", nil, time.Hour)), log, errOnlyCallback)
		})
	}
}

func TestRevokedCertificateCannotResumeItsSession(t *testing.T) {
	cert, errRevoked := issueCertificate(t, "bob", nil, time.Hour), errors.New("revoked")
	pool := x509.NewCertPool()
	pool.AddCert(cert.Leaf)
	for mode, cas := range map[tls.ClientAuthType]*x509.CertPool{tls.RequireAndVerifyClientCert: pool, tls.RequireAnyClientCert: nil} {
		for _, version := range tlsVersions {
			var revoked atomic.Bool
			config := withClientAuth(brokertest.TLS(t, "proxy"), mode, cas)
			config.VerifyPeerCertificate = func(raw [][]byte, chains [][]*x509.Certificate) error {
				if revoked.Load() || !slices.Equal(raw[0], cert.Certificate[0]) || (len(chains) > 0) != (cas != nil) {
					return errRevoked
				}
				return nil
			}
			s, log := startServer(t, ServerOptions{Options: Options{Handler: tellsPrincipal()}, TLS: config})
			own := presenting(cert, config)
			own.MaxVersion = version
			for range 2 {
				wantToldPrincipal(t, tls.Client(connect(t, s.Addr()), own), "SSL/CN=bob")
			}
			revoked.Store(true)
			c := tls.Client(connect(t, s.Addr()), own)
			wantEndedWith(t, c, log, errRevoked)
			if !c.ConnectionState().DidResume {
				t.Errorf("%v, %s: the session wasn't resumed", mode, tls.VersionName(version))
			}
		}
	}
}
