package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/unsafeio/sockets"
)

// countsBytes counts what passes a connection.
type countsBytes struct {
	net.Conn
	read, written *atomic.Int64
}

func (c countsBytes) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read.Add(int64(n))
	return n, err
}

func (c countsBytes) Write(p []byte) (int, error) {
	c.written.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func TestResetBeforeTheFirstRequestIsNoError(t *testing.T) {
	config := brokertest.TLS(t, "proxy")
	config.ServerName = "proxy"
	mutual := config.Clone()
	mutual.ClientAuth, mutual.ClientCAs = tls.VerifyClientCertIfGiven, config.RootCAs
	for name, x := range map[string]struct {
		server    *tls.Config
		handshake uint16 // its version, if the client makes one
		sent      []byte
		anonymous bool
		failures  int
	}{
		"plaintext":                {},
		"before a handshake":       {server: config},
		"after TLS 1.2":            {server: config, handshake: tls.VersionTLS12},
		"after TLS 1.3":            {server: config, handshake: tls.VersionTLS13},
		"after a certificate":      {server: mutual, handshake: tls.VersionTLS13},
		"without a certificate":    {server: mutual, handshake: tls.VersionTLS13, anonymous: true},
		"within a handshake":       {server: config, sent: []byte("\x16\x03\x01"), failures: 1},
		"within a frame":           {sent: beatOf(1)[:2], failures: 1},
		"within a frame under TLS": {server: config, handshake: tls.VersionTLS13, sent: beatOf(1)[:6], failures: 1},
	} {
		var observed, sent, arrived, ignored atomic.Int64
		o := ServerOptions{Options: Options{Handler: tellsPrincipal(), Observe: func(Exchange) { observed.Add(1) }}, TLS: x.server}
		losesUnread := runtime.GOOS != "linux" // at a reset
		reset := make(chan struct{})
		if losesUnread {
			o.ListenFunc = listenWrapped(func(c net.Conn) net.Conn { return countsBytes{c, &arrived, &ignored} })
		} else if x.server == mutual {
			mutual.VerifyConnection = func(tls.ConnectionState) error { // so that the session ticket follows the reset
				<-reset
				return nil
			}
		}
		s, log := startServer(t, o)
		tcp := connect(t, s.Addr())
		var c net.Conn = countsBytes{tcp, &ignored, &sent}
		if x.handshake != 0 {
			own := config.Clone()
			own.MaxVersion = x.handshake
			own.ClientSessionCache = tls.NewLRUClientSessionCache(1) // asks for a ticket
			if x.anonymous {
				own.Certificates = nil
			}
			c = tls.Client(c, own)
		}
		if _, err := c.Write(x.sent); err != nil { // an empty write makes the handshake too
			t.Fatal(err)
		}
		eventually(t, "the proxy reads", func() bool { return s.Connections() == 1 && (!losesUnread || arrived.Load() == sent.Load()) })
		tcp.SetLinger(0)
		tcp.Close()
		close(reset)
		eventually(t, "the connection ends", func() bool { return s.Connections() == 0 })
		s.Shutdown(t.Context()) // waits for the log and Observe
		if log.count("WARN") != x.failures || int(observed.Load()) != x.failures {
			t.Errorf("%s: got %d failures and the log %q, want %d", name, observed.Load(), log.b.String(), x.failures)
		}
	}
}

// resetAtWrite reports a reset to all writes once reset is true.
type resetAtWrite struct {
	net.Conn
	reset *bool
}

func (c resetAtWrite) Write(p []byte) (int, error) {
	if *c.reset {
		return 0, &net.OpError{Op: "write", Err: os.NewSyscallError("write", syscall.ECONNRESET)}
	}
	return c.Conn.Write(p)
}

func TestServeConnTellsALostTicketFromAFailedHandshake(t *testing.T) {
	for _, lost := range []string{"ticket", "first hello", "second hello"} {
		for _, own := range []bool{false, true} { // whether the proxy has added TLS itself
			server := brokertest.TLS(t, "proxy")
			client := server.Clone()
			client.ServerName = "proxy"
			client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
			server.ClientAuth, server.ClientCAs = tls.RequireAndVerifyClientCert, server.RootCAs
			if lost != "first hello" {
				server.CurvePreferences = []tls.CurveID{tls.CurveP384} // for which the client sends a key only on request
			}
			reset := false
			server.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
				reset = lost != "ticket"
				return nil, nil
			}
			server.VerifyConnection = func(tls.ConnectionState) error {
				reset = true
				return nil
			}
			near, far := overTCP(t)
			go tls.Client(near, client).Handshake()
			far = resetAtWrite{far, &reset}
			if own {
				far = sockets.BeneathTLS(far, false)
			}
			err := newProxy(t, Options{}).ServeConn(t.Context(), tls.Server(far, server), noBroker)
			if err == nil || (err == io.EOF) != (lost == "ticket") {
				t.Errorf("%s lost, own TLS %v: got %v", lost, own, err)
			}
		}
	}
}

func TestNetworkErrorOfATLSCallbackIsLogged(t *testing.T) {
	dial := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	write := &net.OpError{Op: "write", Err: os.NewSyscallError("write", syscall.EPIPE)}
	for _, x := range []struct {
		way string // in which TLS is added
		err error
	}{
		{"TLS", write},
		{"TLS", dial},
		{"ListenFunc", dial},
		{"wrapped", dial},
	} {
		config := brokertest.TLS(t, "proxy")
		config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, config.RootCAs
		config.VerifyConnection = func(tls.ConnectionState) error { return fmt.Errorf("revocation service: %w", x.err) }
		o := ServerOptions{Options: Options{Handler: tellsPrincipal()}}
		switch x.way {
		case "TLS":
			o.TLS = config
		case "ListenFunc":
			o.ListenFunc = listenWrapped(func(c net.Conn) net.Conn { return tls.Server(c, config) })
		case "wrapped":
			o.ListenFunc = listenWrapped(func(c net.Conn) net.Conn { return struct{ net.Conn }{tls.Server(c, config)} })
		}
		s, log := startServer(t, o)
		io.ReadAll(tls.Client(connect(t, s.Addr()), presenting(&config.Certificates[0], config)))
		eventually(t, "the connection ends", func() bool { return s.Connections() == 0 })
		s.Shutdown(t.Context()) // waits for the log
		if log.count("WARN") != 1 || log.count("revocation service") != 1 {
			t.Errorf("%s, %v: got the log %q, want one warning with the cause", x.way, x.err, log.b.String())
		}
	}
}
