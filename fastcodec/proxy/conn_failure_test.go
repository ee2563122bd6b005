// What clients see of brokers that are down or odd.

package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestOutageResetsTheClient(t *testing.T) {
	cert, roots := certificate(t, "proxy.test")
	for _, outage := range []string{"refuses", "resets", "has a stand-in"} {
		for _, secure := range []bool{false, true} {
			t.Run(fmt.Sprint(outage, " TLS=", secure), func(t *testing.T) {
				b := startMovable(t, "one.test")
				b.hosts.Delete("one.test:1")
				o := b.options()
				o.SASL, o.Brokers = outage == "has a stand-in", map[int32]string{1: "one.test:1"}
				if outage == "resets" {
					b.hosts.Store("one.test:1", startBroker(t, func(c net.Conn) {
						c.Read(make([]byte, 1))
						c.(*net.TCPConn).SetLinger(0)
					}).Addr())
				}
				if secure {
					o.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
				}
				_, log := startServer(t, o)
				var c net.Conn = connect(t, portOf(t, log, ""))
				if secure {
					c = tls.Client(c, &tls.Config{RootCAs: roots, ServerName: "proxy.test"})
				}
				if o.SASL {
					wantLoginReset(t, c)
				} else {
					wantReset(t, c)
				}
			})
		}
	}
}

func TestUnreadableRefusalOfAPIVersionsNamesVersion0(t *testing.T) {
	for body, highest := range map[string]int16{
		"\x00\x23\x01\x00\x12\x00\x00\x00\x02\x00\x00\x00\x00": 0, // librdkafka's mock cluster
		"\x00\x23":                         0,
		"\x00\x23\x00\x00\x00\x01\x00\x12": 0,
		"\x00\x23\x00\x00\x00\x01\x00\x12\x00\x00\x00\x02": 2,
	} {
		e, sent := openEnds(t, newProxy(t, Options{Edits: hideAddresses}), overTCP), versionsRequest(t, -1)
		carry(t, e.client, e.broker, sent, sent)
		carry(t, e.broker, e.client, response(7, []byte(body)...), fastcodec.AppendVersionReply(nil, 7, 0, highest))
		carry(t, e.client, e.broker, askVersionsV0, askVersionsV0)
	}
}

func TestServeConnWithoutABrokerNamesTheCause(t *testing.T) {
	for want, dial := range map[string]Dial{
		"needs a Dial":                      nil,
		"neither a connection nor an error": func(context.Context) (net.Conn, error) { return nil, nil },
	} {
		outer, inner := net.Pipe()
		go outer.Write(askVersionsV0)
		if err := newProxy(t, Options{}).ServeConn(t.Context(), inner, dial); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %.80v, want %q", err, want)
		}
		wantHangUp(t, outer, nil)
	}
}

func TestShutdownDuringADialForwardsTheRequest(t *testing.T) {
	b, dialing, proceed := startMovable(t, "one.test"), make(chan bool), make(chan bool)
	o := b.options()
	o.SASL = true
	o.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		dialing <- true
		<-proceed
		return b.dial(ctx, network, address)
	}
	s, _ := startServer(t, o)
	context.AfterFunc(s.ctx, func() { close(proceed) })
	go func() { <-dialing; s.Shutdown(t.Context()) }()
	// A reset would follow the answer to ApiVersions, and Windows drops unread bytes at a reset.
	ask(t, connect(t, s.Addr()), handshake(1, 1, "PLAIN"))
}

// stuckListener accepts connections whose Close blocks until a channel is closed.
type stuckListener struct {
	net.Listener
	until <-chan struct{}
}

type stuckConn struct {
	net.Conn
	until <-chan struct{}
}

func (l stuckListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return stuckConn{c, l.until}, err
}

func (c stuckConn) Close() error { <-c.until; return c.Conn.Close() }

func TestSilentClientWhoseCloseBlocksDelaysNoOther(t *testing.T) {
	o := startMovable(t, "one.test").options()
	o.MaxConnections = 1
	o.ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error) {
		l, err := listenAnywhere(ctx, network, address)
		return stuckListener{l, t.Context().Done()}, err
	}
	s, _ := startServer(t, o)
	connect(t, s.Addr())
	eventually(t, "it is admitted", func() bool { return s.Connections() == 1 })
	ask(t, connect(t, s.Addr()), askVersionsV0)
}

// restartedWithSASL returns a broker, the bootstrap broker, and the port of the first at a Server that doesn't know it yet.
func restartedWithSASL(t *testing.T) (b, other *movableBroker, port net.Addr) {
	b, other = startMovable(t, "one.test"), startMovable(t, "one.test")
	b.hosts.Store("seed.test:1", other.Addr())
	o := b.options()
	o.SASL, o.Ports = true, PortRange{100, 101}
	o.ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error) {
		l, err := listenAnywhere(ctx, network, address)
		if err == nil && strings.HasSuffix(address, ":101") {
			port = l.Addr()
		}
		return l, err
	}
	startServer(t, o)
	return b, other, port
}

func TestBootstrapBrokerListsNoGroupsForAnUnknownOne(t *testing.T) {
	for _, firstTry := range []func(*testing.T, net.Conn){
		wantLoginReset,
		func(t *testing.T, c net.Conn) { wantReset(t, withUnknownLogin(t, c)) },
	} {
		b, other, port := restartedWithSASL(t)
		firstTry(t, connect(t, port))
		if ask(t, loggedInAt(t, port), listGroupsV0); b.listed.Load() != 1 || other.listed.Load() != 0 {
			t.Errorf("the broker got %d requests, the other %d", b.listed.Load(), other.listed.Load())
		}
	}
}

func TestGuestThatAsksForNoMetadataFindsItsBroker(t *testing.T) {
	beat := request(fastcodec.Heartbeat, 0, 1, "me")
	for _, firstTry := range []func(*testing.T, net.Conn){
		wantLoginReset,
		func(t *testing.T, c net.Conn) {
			ask(t, withUnknownLogin(t, c), beat) // a wrong broker says NOT_COORDINATOR
			wantHangUp(t, c, nil)
		},
	} {
		b, _, port := restartedWithSASL(t)
		firstTry(t, connect(t, port))
		before := b.accepted.Load()
		if ask(t, loggedInAt(t, port), beat); b.accepted.Load() == before {
			t.Error("the second connection doesn't reach the broker either")
		}
	}
}

func wantReset(t *testing.T, c net.Conn) {
	t.Helper()
	wantResetAt(t, c, listGroupsV0)
}

// wantResetAt sends a request, and wants a reset in place of its response.
func wantResetAt(t *testing.T, c net.Conn, request []byte) {
	t.Helper()
	_, err := c.Write(request) // only the first call after a reset reports it
	if err == nil {
		_, err = c.Read(make([]byte, 1))
	}
	if !isReset(err) {
		skipIfResetsGetLost(t, err)
		t.Errorf("got %v, want a reset", err)
	}
}

func isReset(err error) bool {
	_, ok := errors.AsType[syscall.Errno](err)
	return ok
}

// skipIfResetsGetLost skips the rest of a test if err, which should be a reset, may be one after all.
// Wine reports a reset that arrives before the read as EOF.
func skipIfResetsGetLost(t *testing.T, err error) {
	t.Helper()
	if err != io.EOF {
		return
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 10 {
		client := connect(t, l.Addr())
		server, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		server.(*net.TCPConn).SetLinger(0)
		server.Close()
		if _, err := client.Read(make([]byte, 1)); err == io.EOF {
			t.Skip("this system reports some resets as EOF, also without a proxy")
		}
	}
}

func TestFetchV18IsLoggedWithTheVersionsOfTheProxy(t *testing.T) {
	s, log := startServer(t, startMovable(t, "one.test").options())
	wantHangUp(t, connect(t, s.Addr()), request(fastcodec.Fetch, 18, 1, "me"))
	eventually(t, "the log has the range", func() bool { return log.count("want 0 to 15") > 0 })
}

func TestShutdownResetsOnlyClientsThatHaveJustConnected(t *testing.T) {
	s, _ := startServer(t, startMovable(t, "one.test").options())
	silent, greeted, working := connect(t, s.Addr()), connect(t, s.Addr()), connect(t, s.Addr())
	ask(t, greeted, askVersionsV0)
	ask(t, greeted, askVersionsV0) // as after a refused version
	ask(t, working, askVersionsV0)
	ask(t, working, listGroupsV0)
	done := make(chan error)
	go func() { done <- s.Shutdown(t.Context()) }()
	ends := map[net.Conn]error{}
	for _, c := range []net.Conn{silent, greeted, working} {
		_, ends[c] = c.Read(make([]byte, 1))
		c.Close()
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	if err := ends[working]; isReset(err) {
		t.Errorf("the working client: %v", err)
	}
	for name, c := range map[string]net.Conn{"silent": silent, "greeted": greeted} {
		if err := ends[c]; !isReset(err) {
			skipIfResetsGetLost(t, err)
			t.Errorf("the %s client: got %v, want a reset", name, err)
		}
	}
}
