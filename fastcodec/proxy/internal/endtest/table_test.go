// Package endtest checks that a relay's Link, ServeConn and a Server end and stop their connections alike.
// Each row of its table runs against each of them, without TLS and with both versions of it.
package endtest

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A row is one way in which a connection ends.
type row struct {
	name     string
	subjects subject
	run      func(*world)
}

// A subject is what stands between a client and its broker. Several can be joined with |.
type subject uint8

const (
	direct subject = 1 << iota // nothing, so a row that holds for it expects what a broker does
	link
	zeroOptions // ServeConn, which then streams requests
	serveConn   // with a Handler and Observe, so it holds them
	server

	proxies       = zeroOptions | serveConn | server
	forwarders    = link | proxies
	withFunctions = link | serveConn | server
	all           = direct | forwarders
)

func (s subject) String() string {
	return map[subject]string{direct: "direct", link: "Link", zeroOptions: "zero Options", serveConn: "ServeConn", server: "Server"}[s]
}

// each calls f in a subtest for each of a row's subjects, and each version of TLS.
func (r row) each(t *testing.T, f func(*testing.T, subject, uint16)) {
	for s := direct; s <= server; s <<= 1 {
		if r.subjects&s == 0 {
			continue
		}
		for name, version := range map[string]uint16{"plain": 0, "TLS 1.2": tls.VersionTLS12, "TLS 1.3": tls.VersionTLS13} {
			t.Run(r.name+"/"+s.String()+"/"+name, func(t *testing.T) { f(t, s, version) })
		}
	}
}

func TestTable(t *testing.T) {
	for _, r := range slices.Concat(endings, stops) {
		r.each(t, func(t *testing.T, s subject, version uint16) {
			synctest.Test(t, func(t *testing.T) { r.run(newWorld(t, s, version, new(brokertest.Network))) })
		})
	}
}

// Only sockets take the paths with raw system calls. The clock is real, so no row here limits a time.
func TestOnSockets(t *testing.T) {
	for _, r := range []row{
		{"busy producer with acks 0", forwarders, func(w *world) { stopBusyProducer(w, 0, time.Minute) }},
		{"busy producer with acks 1", forwarders, func(w *world) { stopBusyProducer(w, 1, time.Minute) }},
		{"silent producer never reads", forwarders, stopDeafProducer},
	} {
		r.each(t, func(t *testing.T, s subject, version uint16) {
			t.Parallel() // it mostly waits
			r.run(newWorld(t, s, version, loopback{}))
		})
	}
}

type network interface {
	Listen(ctx context.Context, network, address string) (net.Listener, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

type loopback struct{}

func (loopback) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, network, address)
}

func (loopback) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

// A world has a subject and a broker. A row sets its options, and then calls connect.
type world struct {
	*testing.T
	subject subject
	tls     uint16 // the version on both sides, or 0
	lazyTLS bool   // the program leaves the client's handshake to the subject's first read
	broker  kafka

	onRequest func() error                    // the program's function, which needs one of withFunctions
	beneath   func(net.Conn) net.Conn         // what the subject puts beneath TLS to the broker
	dialTime  time.Duration                   // how long the subject's dial takes
	dial      func() (net.Conn, error)        // replaces that dial
	front     func(net.Conn) net.Conn         // wraps the subject's end of the client's connection, beneath TLS
	shutdown  func(ctx context.Context) error // the subject's method
	abort     func()                          // ends the subject's connection at once

	network network
	config  *tls.Config
	server  *proxy.Server
	result  chan error // of Serve or ServeConn
	running sync.WaitGroup
}

func newWorld(t *testing.T, s subject, version uint16, n network) *world {
	same := func(conn net.Conn) net.Conn { return conn }
	w := &world{T: t, subject: s, tls: version, network: n, beneath: same, front: same, result: make(chan error, 2)}
	t.Cleanup(w.running.Wait)
	if version != 0 {
		w.config = brokertest.TLS(t, "broker")
		w.config.ServerName, w.config.MaxVersion = "broker", version
		w.config.CurvePreferences = []tls.CurveID{tls.CurveP256} // the quickest
	}
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// own closes conn at the end of the row.
func (w *world) own(conn net.Conn) net.Conn {
	context.AfterFunc(w.Context(), func() { conn.Close() })
	return conn
}

// listen returns the address of a listener that calls serve for each connection.
func (w *world) listen(serve func(net.Conn)) string {
	l, err := w.network.Listen(w.Context(), "tcp", "127.0.0.1:0")
	w.must(err)
	w.Cleanup(func() { l.Close() })
	w.running.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			w.own(conn)
			w.running.Go(func() { serve(conn) })
		}
	})
	return l.Addr().String()
}

// open connects to an address, and completes its part of the TLS handshake.
func (w *world) open(address string, beneath func(net.Conn) net.Conn) (net.Conn, error) {
	conn, err := w.network.Dial(w.Context(), "tcp", address)
	if err != nil {
		return nil, err
	}
	conn = beneath(w.own(conn))
	if w.tls == 0 {
		return conn, nil
	}
	secure := tls.Client(conn, w.config)
	return secure, secure.Handshake()
}

// connect starts the broker and the subject, and returns a client.
func (w *world) connect() *client { return w.connectTo(w.start()) }

func (w *world) connectTo(address string) *client {
	conn, err := w.open(address, func(conn net.Conn) net.Conn { return conn })
	if w.network != (loopback{}) {
		synctest.Wait() // until a Server counts the client
	}
	return &client{Conn: conn, world: w, openErr: err}
}

// start starts the broker and the subject, and returns the address for clients.
func (w *world) start() string {
	broker := w.listen(func(conn net.Conn) { w.broker.serve(w, conn) })
	dial := func(ctx context.Context) (net.Conn, error) {
		if w.dial != nil {
			return w.dial()
		}
		if !sleep(ctx, w.dialTime) {
			return nil, ctx.Err()
		}
		return w.open(broker, w.beneath)
	}
	switch w.subject {
	case direct:
		return broker
	case link:
		return w.startLink(dial)
	case server:
		return w.startServer(dial)
	}
	return w.startProxy(dial)
}

// serveEach is like listen, but adds TLS, and keeps what serve returns.
func (w *world) serveEach(serve func(net.Conn) error) string {
	return w.listen(func(conn net.Conn) {
		conn = w.front(conn)
		if w.tls != 0 {
			secure := tls.Server(relay.BeneathTLS(conn), w.config)
			if !w.lazyTLS {
				secure.Handshake()
			}
			conn = secure
		}
		w.result <- serve(conn)
	})
}

func (w *world) startLink(dial proxy.Dial) string {
	l := new(relay.Link[struct{}])
	if w.onRequest != nil {
		l.OnRequest = func(*relay.Request[struct{}]) error { return w.onRequest() }
	}
	w.shutdown = l.Shutdown
	return w.serveEach(func(client net.Conn) error {
		return l.Serve(client, func() (net.Conn, error) { return dial(w.Context()) })
	})
}

func (w *world) handler() *proxy.Handler {
	h := new(proxy.Handler)
	h.HandleRequest(proxy.AnyAPI, func(r *proxy.Request) {
		if w.onRequest == nil {
			return
		}
		if err := w.onRequest(); err != nil {
			r.Close(err)
		}
	})
	return h
}

func (w *world) startProxy(dial proxy.Dial) string {
	var o proxy.Options
	if w.subject == serveConn {
		o.Handler, o.Observe = w.handler(), func(proxy.Exchange) {}
		o.Edits.Endpoints.Response = func(rewrite.Endpoint) ([]byte, int32) { return []byte("proxy"), 1 }
	}
	p, err := proxy.New(o)
	w.must(err)
	ctx, cancel := context.WithCancel(w.Context())
	w.shutdown, w.abort = p.Shutdown, cancel
	return w.serveEach(func(client net.Conn) error { return p.ServeConn(ctx, client, dial) })
}

func (w *world) startServer(dial proxy.Dial) string {
	o := proxy.ServerOptions{
		Listen:    "127.0.0.1:0",
		Bootstrap: []string{"broker.test:9092"},
		TLS:       w.config,
		Logger:    slog.New(slog.DiscardHandler),
		ListenFunc: func(ctx context.Context, network, address string) (net.Listener, error) {
			l, err := w.network.Listen(ctx, network, address)
			return wrappingListener{l, w.front}, err
		},
		DialFunc: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
	}
	if w.onRequest != nil {
		o.Handler = w.handler()
	}
	s, err := proxy.NewServer(o)
	w.must(err)
	w.must(s.Start())
	w.server, w.shutdown = s, s.Shutdown
	w.abort = func() { s.Close() }
	w.Cleanup(w.abort)
	return s.Addr().String()
}

type wrappingListener struct {
	net.Listener
	wrap func(net.Conn) net.Conn
}

func (l wrappingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.wrap(conn), nil
}

// hide returns a wrapper that has only the methods of net.Conn, like one that counts bytes.
func hide(conn net.Conn) net.Conn { return struct{ net.Conn }{conn} }

// sleep reports whether d has passed before ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// errAny stands for any error but nil.
var errAny = errors.New("an error")

func matches(err, want error) bool { return errors.Is(err, want) || want == errAny && err != nil }

// endsWithin waits until the subject is done with its connection. It returns the result of Serve
// or ServeConn, and false for the subjects that have none.
func (w *world) endsWithin(limit time.Duration) (result error, ok bool) {
	w.Helper()
	switch w.subject {
	case direct:
		time.Sleep(limit)
	case server:
		for waited := time.Duration(0); w.server.Connections() > 0; waited += limit / 100 {
			if waited >= limit {
				w.Fatalf("the connection is open after %v", limit)
			}
			time.Sleep(limit / 100)
		}
	default:
		select {
		case result = <-w.result:
			return result, true
		case <-time.After(limit):
			w.Fatalf("the call hasn't returned after %v", limit)
		}
	}
	return nil, false
}

// wantEnd is like endsWithin, and checks the result.
func (w *world) wantEnd(want error, limit time.Duration) {
	w.Helper()
	if err, ok := w.endsWithin(limit); ok && !matches(err, want) {
		w.Errorf("the call returns %v, want %v", err, want)
	}
}

// wantStored checks the number of stored requests, once the broker has had time for them.
func (w *world) wantStored(want int) {
	w.Helper()
	time.Sleep(time.Minute)
	if got := w.broker.count(fastcodec.Produce); got != want {
		w.Errorf("%d requests are stored, want %d", got, want)
	}
}

// A stopping is a call of Shutdown.
type stopping struct {
	*world
	done chan struct{}
	err  error
	took time.Duration
}

// patience is how long the context of a stop lasts.
const patience = time.Minute

// stop calls Shutdown once nothing else happens, and returns when that call waits.
func (w *world) stop() *stopping {
	synctest.Wait()
	defer synctest.Wait()
	return w.stopWithin(patience)
}

// stopWithin calls Shutdown in a new goroutine.
func (w *world) stopWithin(limit time.Duration) *stopping {
	s := &stopping{world: w, done: make(chan struct{})}
	w.running.Go(func() {
		defer close(s.done)
		ctx, cancel := context.WithTimeout(w.Context(), limit)
		defer cancel()
		begun := time.Now()
		s.err = w.shutdown(ctx)
		s.took = time.Since(begun)
	})
	return s
}

// returns checks the result of Shutdown, and that it comes in less than the given time.
func (s *stopping) returns(want error, limit time.Duration) {
	s.Helper()
	<-s.done
	if !matches(s.err, want) || s.took >= limit {
		s.Errorf("Shutdown returns %v after %v; want %v within %v", s.err, s.took, want, limit)
	}
}

// ends is like returns. Serve or ServeConn must return the same.
func (s *stopping) ends(want error, limit time.Duration) {
	s.Helper()
	s.returns(want, limit)
	s.wantEnd(want, min(limit, 10*time.Second))
}
