// A Server that adds TLS to the connections of a listener.

package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// mappedListener passes the connections that it accepts through a function.
type mappedListener struct {
	net.Listener
	change func(net.Conn) net.Conn
}

func (l mappedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.change(conn), nil
}

func listenWith(change func(net.Conn) net.Conn) func(context.Context, string, string) (net.Listener, error) {
	return func(_ context.Context, network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		if err != nil {
			return nil, err
		}
		return mappedListener{l, change}, nil
	}
}

// beatCounter counts the writes that have a part of a heartbeat's body.
type beatCounter struct {
	net.Conn
	writes *atomic.Int32
}

func (c beatCounter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("beat")) {
		c.writes.Add(1)
	}
	return c.Conn.Write(p)
}

func TestServerWritesOnceForWhatArrivesTogether(t *testing.T) {
	config := brokertest.TLS(t, "proxy")
	for name, x := range map[string]struct {
		tls    *tls.Config
		change func(net.Conn) net.Conn
		writes int32 // for three requests of four records each
	}{
		"TCP":                {config, func(c net.Conn) net.Conn { return c }, 1},
		"own type":           {config, func(c net.Conn) net.Conn { return struct{ net.Conn }{c} }, 1},
		"the listener's TLS": {nil, func(c net.Conn) net.Conn { return tls.Server(c, config) }, 3},
	} {
		t.Run(name, func(t *testing.T) {
			var writes atomic.Int32
			b := startMovable(t, "one.test")
			o := b.options()
			o.TLS, o.ListenFunc = x.tls, listenWith(x.change)
			o.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := b.dial(ctx, network, address)
				if err != nil {
					return nil, err
				}
				return beatCounter{conn, &writes}, nil
			}
			s, _ := startServer(t, o)
			client := newTLSPeer(connect(t, s.Addr()), config)
			if err := client.Handshake(); err != nil {
				t.Fatal(err)
			}
			var pieces, responses [][]byte
			for id := range int32(3) {
				frame := paddedBeat(id, 12)
				pieces = append(pieces, frame[:len(frame)-12], []byte("beat"), []byte("beat"), []byte("beat"))
				responses = append(responses, response(id, make([]byte, 6)...))
			}
			client.below.Write(client.each(pieces...))
			expectBytes(t, client, join(responses...))
			if n := writes.Load(); n < 1 || n > x.writes {
				t.Errorf("%d writes, want 1 to %d", n, x.writes)
			}
		})
	}
}

func TestTLSFunctionsSeeTheListenersConnectionAndSessionsResume(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	var accepted atomic.Pointer[net.TCPConn]
	var calls atomic.Int32
	check := func(hello *tls.ClientHelloInfo) {
		calls.Add(1)
		if hello.Conn != net.Conn(accepted.Load()) {
			t.Errorf("ClientHelloInfo.Conn is a %T, not the accepted connection", hello.Conn)
		}
	}
	getCertificate := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		check(hello)
		return &base.Certificates[0], nil
	}
	choose := func(chosen *tls.Config) func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			check(hello)
			return chosen, nil
		}
	}
	for name, config := range map[string]*tls.Config{
		"GetCertificate":     {GetCertificate: getCertificate},
		"GetConfigForClient": {GetConfigForClient: choose(&tls.Config{GetCertificate: getCertificate})},
		"no other Config":    {GetConfigForClient: choose(nil), Certificates: base.Certificates},
	} {
		t.Run(name, func(t *testing.T) {
			o := startMovable(t, "one.test").options()
			o.TLS = config
			o.ListenFunc = listenWith(func(c net.Conn) net.Conn {
				accepted.Store(c.(*net.TCPConn))
				return c
			})
			s, _ := startServer(t, o)
			own := &tls.Config{RootCAs: base.RootCAs, ServerName: "proxy", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
			expect := func(what string, resumes bool) {
				client := tls.Client(connect(t, s.Addr()), own)
				defer client.Close()
				ask(t, client, askVersionsV0)
				if client.ConnectionState().DidResume != resumes {
					t.Errorf("%s: resumed is %t", what, !resumes)
				}
			}
			calls.Store(0)
			expect("first connection", false)
			if calls.Load() == 0 {
				t.Error("no function was called")
			}
			expect("automatic keys", true)
			config.SetSessionTicketKeys([][32]byte{{1}})
			expect("after a change of keys", false)
			expect("the program's keys", true)
		})
	}
}

func TestPanicOfTheTLSClockCostsOneConnection(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	var mended atomic.Bool
	o := startMovable(t, "one.test").options()
	o.TLS = &tls.Config{
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &base.Certificates[0], nil },
		Time: func() time.Time {
			if !mended.Load() {
				panic("no clock")
			}
			return time.Now()
		},
	}
	s, _ := startServer(t, o)
	if newTLSPeer(connect(t, s.Addr()), base).Handshake() == nil {
		t.Error("the handshake has succeeded without a clock")
	}
	mended.Store(true)
	ask(t, newTLSPeer(connect(t, s.Addr()), base), askVersionsV0)
}

// As with tls.NewListener, a handshake has the keys that are set when its GetConfigForClient returns.
func TestWithdrawnTicketKeyResumesNoSession(t *testing.T) {
	base := brokertest.TLS(t, "proxy")
	getCertificate := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &base.Certificates[0], nil }
	for _, version := range tlsVersions {
		for _, way := range []string{"returns nil", "returns the same Config", "returns another Config", "set after Accept"} {
			t.Run(tls.VersionName(version)+" "+way, func(t *testing.T) {
				var key atomic.Int32
				config := &tls.Config{GetCertificate: getCertificate}
				setKey := func() { config.SetSessionTicketKeys([][32]byte{{byte(key.Load())}}) }
				chosen := map[string]*tls.Config{"returns the same Config": config, "returns another Config": {GetCertificate: getCertificate}}[way]
				if way != "set after Accept" {
					config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
						setKey()
						return chosen, nil
					}
				}
				o := startMovable(t, "one.test").options()
				o.TLS = config
				s, _ := startServer(t, o)
				own := &tls.Config{RootCAs: base.RootCAs, ServerName: "proxy", MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
				for i, next := range []int32{1, 1, 2, 2} {
					client := tls.Client(connect(t, s.Addr()), own)
					defer client.Close()
					eventually(t, "it is accepted", func() bool { return s.Connections() == i+1 })
					want := key.Swap(next) == next
					if config.GetConfigForClient == nil {
						setKey()
					}
					ask(t, client, askVersionsV0)
					if got := client.ConnectionState().DidResume; got != want {
						t.Errorf("connection %d: resumed is %t", i+1, got)
					}
				}
			})
		}
	}
}
