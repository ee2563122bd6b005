// Server: a proxy in front of a cluster, with a listener for each broker.

package proxy

import (
	"container/list"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// ServerOptions say what a Server does. Listen is needed, and Bootstrap if there are brokers.
type ServerOptions struct {
	// Options are those of the connections. The Server sets Edits.Endpoints.Response.
	Options
	// Listen is the address that clients connect to first.
	Listen string
	// Bootstrap are addresses of brokers, any of which may be down. Without any, the Server
	// is a broker by itself: see Server. They have the forms of Kafka's bootstrap.servers.
	Bootstrap []string
	// Brokers are addresses of brokers that are known from the start, by node id. Clients can
	// then connect to them again at once after the Server was restarted.
	Brokers map[int32]string
	// Advertise is the address that clients are told for each broker, HOST or HOST:PORT. In
	// it, {node} stands for the broker's node id, and {port} for the port of its listener,
	// which is the default. The default host is the one in the listener's address, or the
	// name of this machine if the listener accepts connections at any address.
	Advertise string
	// Map has addresses to listen at for certain brokers, by node id.
	Map map[int32]string
	// Ports are the ports for brokers that aren't in Map, on the host of Listen: broker N has
	// port Low + N. All are open from the start. Until a broker is known, its port leads to
	// one of Bootstrap. The zero value means any free port, which is another one after each
	// start.
	Ports PortRange
	// SNI says that clients reach all brokers at Listen, and that the server name in their
	// TLS handshake tells which one they mean. It needs TLS, and Advertise with {node} in the
	// host, as in "b{node}.kafka.example:9093". Other names lead to one of Bootstrap.
	SNI bool
	// Controllers are the ports for controllers. The zero value means that clients can't
	// reach controllers, and don't see their addresses.
	Controllers PortRange
	// ControllerAddresses are addresses of controllers that are known from the start, by node
	// id. Their ports are then open even if no broker answers. It needs Controllers.
	ControllerAddresses map[int32]string
	// BrokerOffset is added to the node ids of brokers as clients see them.
	BrokerOffset int32
	// ClusterID, if not empty, is what clients see in place of the cluster's id.
	ClusterID string
	// TLS is for the connections of clients. They are plaintext if it is nil.
	TLS *tls.Config
	// MaxConnections is the number of clients at once; 0 means no limit. At the limit a
	// new client takes the place of one that hasn't sent a request, if there is one.
	MaxConnections int
	// DialTimeout bounds the time to connect to a broker. Default 10 seconds.
	DialTimeout time.Duration
	// Logger defaults to slog.Default().
	Logger *slog.Logger
	// ListenFunc and DialFunc default to those of package net. The method DialContext of a
	// tls.Dialer connects to the brokers with TLS. If it has a client certificate and the
	// brokers don't ask for SASL, all clients are the owner of that certificate for them.
	ListenFunc func(ctx context.Context, network, address string) (net.Listener, error)
	DialFunc   func(ctx context.Context, network, address string) (net.Conn, error)
}

// PortRange is a range of ports, both ends included.
type PortRange struct{ Low, High int }

// anyPorts is the number of listeners if there is no range.
const anyPorts = 1000

func (r PortRange) len() int {
	if r == (PortRange{}) {
		return anyPorts
	}
	return r.High - r.Low + 1
}

func (r PortRange) valid() bool { return r.Low >= 0 && r.Low <= r.High && r.High <= 65535 }

// Server is a proxy in front of one cluster. Clients first connect to
// ServerOptions.Listen. For each broker that a response names, the Server opens another
// listener, and puts its address in the place of the broker's. If the address of a broker
// changes, its listener stays the same.
//
// A Server without Bootstrap connects to no broker: its Handler answers all requests, as a
// mock broker does. Clients can use the APIs for which the Handler has a function; the
// Server answers ApiVersions accordingly, unless there is a function for it. Most producers
// need Metadata, InitProducerId and Produce; clients say that the broker is too old if they
// need another API. A request that isn't answered ends its connection. Of the options, only
// Handler, Limits, SASL, Edits.Versions, Listen, MaxConnections, Logger and ListenFunc matter.
type Server struct {
	options   ServerOptions
	log       limitedLog
	proxy     *Proxy
	others    *rewrite.Rewriter // makes all edits but those of addresses
	listeners listeners
	cluster   clusterID
	first     net.Listener
	routes    routes
	discovery discovery
	probeID   string // begins the client id of this Server's probes

	finding sync.Mutex        // guards found
	finder  *rewrite.Rewriter // notes the addresses in a response
	found   []target

	ctx    context.Context // ends with the Server
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu     sync.Mutex
	conns  map[*conn]struct{}
	silent list.List // of *conn, by age; some have sent a request since
	// guests are clients of brokers that aren't known yet, by node id. They are connected to
	// one of Bootstrap.
	guests map[*conn]int32
	ending func(*conn) // called for new connections; nil while the Server runs
}

// NewServer checks the options and returns a Server. Nothing is opened yet.
func NewServer(o ServerOptions) (*Server, error) {
	if o.Listen == "" {
		return nil, errors.New("proxy: a Server needs an address to listen at")
	}
	if err := o.check(); err != nil {
		return nil, fmt.Errorf("proxy: %w", err)
	}
	if o.DialTimeout == 0 {
		o.DialTimeout = 10 * time.Second
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.ListenFunc == nil {
		o.ListenFunc = new(net.ListenConfig).Listen
	}
	if o.DialFunc == nil {
		o.DialFunc = new(net.Dialer).DialContext
	}
	s := &Server{options: o, log: limitedLog{log: o.Logger}, conns: make(map[*conn]struct{}), guests: make(map[*conn]int32)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	var err error
	if len(o.Bootstrap) == 0 {
		s.proxy, err = newStandalone(o.Options)
		return s, err
	}
	s.routes.all, s.probeID = make(map[string]*route), "kafkawire-probe-"+rand.Text()+"-"
	s.discovery.init()
	s.listeners = listeners{open: s.open, serve: s.serveListener, moved: s.moved, brokers: max(anyPorts, o.Ports.len()) + len(o.Map), controllers: o.Controllers.len()}
	if by := int64(o.BrokerOffset); by != 0 {
		o.Edits.Brokers = rewrite.IDs{
			Response: func(id int64) int64 { return id + by },
			Request:  func(id int64) int64 { return id - by },
		}
	}
	if o.ClusterID != "" {
		s.cluster.shown, o.cluster = []byte(o.ClusterID), &s.cluster
		o.Edits.Clusters = rewrite.Names{Response: s.cluster.response, Request: s.cluster.request}
	}
	o.respond, o.responds = s.respond, anew
	for _, r := range []struct {
		rewriter **rewrite.Rewriter
		edits    rewrite.Edits
	}{
		{&s.finder, rewrite.Edits{Endpoints: rewrite.Endpoints{Response: s.find}}},
		{&s.others, o.Edits},
	} {
		if *r.rewriter, err = rewrite.Compile(r.edits); err != nil {
			return nil, err
		}
	}
	o.Edits.Endpoints.Response = s.endpoint
	s.proxy, err = New(o.Options)
	return s, err
}

// Start opens the listener at ServerOptions.Listen and returns. The Server then runs
// until Shutdown or Close. Call it once.
func (s *Server) Start() error {
	l, err := s.listen(s.options.Listen)
	if err != nil {
		return err
	}
	s.first = l
	s.proxy.memory.Log = func(err error) { s.log.error(slog.LevelWarn, nil, "waiting for memory", err) }
	if s.proxy.alone {
		var apis []string
		for key := range fastcodec.APIKeys() {
			if _, _, ok := s.proxy.edits.Versions.Range(key); ok {
				apis = append(apis, key.String())
			}
		}
		s.options.Logger.Info("listening", "address", l.Addr().String(), "apis", apis)
		s.work.Go(func() { s.accept(l, nil) })
		return nil
	}
	if err := s.openKnown(); err != nil {
		s.Close()
		return err
	}
	attrs := []any{"address", l.Addr().String(), "bootstrap", s.options.Bootstrap}
	if p := s.options.Ports; p != (PortRange{}) && !s.options.SNI {
		attrs = append(attrs, "ports", fmt.Sprintf("%d-%d", p.Low, p.High))
	}
	s.options.Logger.Info("listening", attrs...)
	if host, _, _ := s.options.advertised(1, 1); s.options.SNI && !javaSendsSNI(host) {
		s.options.Logger.Warn("Java clients send no server name (SNI) for this host, and will reach the wrong brokers", "host", host,
			"want", "a DNS name of letters, digits and inner hyphens")
	}
	s.work.Go(func() { s.accept(l, nil) })
	if !s.options.SASL {
		s.work.Go(s.discover)
	}
	s.work.Go(func() {
		for s.sleep(tidyEvery) {
			s.listeners.tidy()
			s.routes.tidy()
		}
	})
	return nil
}

// sleep waits, and returns false if the Server ends before.
func (s *Server) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.ctx.Done():
		return false
	}
}

// Addr returns the address that clients connect to first. Call it after Start.
func (s *Server) Addr() net.Addr { return s.first.Addr() }

// Connections returns the number of clients that are connected.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// Shutdown ends the Server: it takes no new connections and requests, and requests in
// flight are answered first. If ctx ends before that, Shutdown closes the remaining
// connections and returns the error of ctx, even if a Handler's function hasn't returned.
func (s *Server) Shutdown(ctx context.Context) error {
	select {
	case <-s.stop((*conn).drain):
		return nil
	case <-ctx.Done():
		s.closeWithin(50 * time.Millisecond)
		return ctx.Err()
	}
}

// Close ends the Server at once. It waits up to a second for running functions of the
// options to return.
func (s *Server) Close() error {
	s.closeWithin(time.Second)
	return nil
}

func (s *Server) closeWithin(wait time.Duration) {
	select {
	case <-s.stop(func(c *conn) { c.end(net.ErrClosed) }):
	case <-time.After(wait):
	}
}

// stop closes the listeners and ends the connections. The channel is closed when all have ended.
func (s *Server) stop(end func(*conn)) <-chan struct{} {
	s.mu.Lock()
	s.ending = end
	conns := make([]*conn, 0, len(s.conns))
	for c := range s.conns {
		conns = append(conns, c)
	}
	s.mu.Unlock()
	s.cancel()
	if s.first != nil {
		s.first.Close()
	}
	for _, c := range conns {
		go end(c) // closing a TLS connection can wait for the client
	}
	done := make(chan struct{})
	go func() {
		s.listeners.close()
		s.work.Wait()
		close(done)
	}()
	return done
}

// accept serves the clients of a listener until it is closed. node is nil for the first one.
func (s *Server) accept(l net.Listener, node *listener) {
	defer l.Close()
	for {
		client, err := l.Accept()
		if err == nil {
			s.work.Go(func() { s.serve(client, node) })
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		// No more file descriptors, or the like.
		s.log.error(slog.LevelError, nil, "accept", err)
		s.mu.Lock()
		dropped := s.dropSilent()
		s.mu.Unlock()
		if !dropped && !s.sleep(100*time.Millisecond) {
			return
		}
	}
}

// serve serves one client.
func (s *Server) serve(client net.Conn, node *listener) {
	c := s.proxy.newConn(context.Background(), client)
	c.abandon = func() {
		s.forget(c)
		s.log.error(slog.LevelWarn, client, "connection abandoned", errBlocked)
	}
	if !s.admit(c) {
		s.log.error(slog.LevelWarn, client, "connection refused", fmt.Errorf("%d clients are connected", s.options.MaxConnections))
		client.Close()
		return
	}
	err := withoutPanic(func() error { // of a function in ServerOptions.TLS
		return c.serve(s.ctx, func(ctx context.Context) (net.Conn, error) { return s.connect(ctx, c, node) })
	})
	c.end(err)
	s.forget(c)
	switch {
	case err == nil || err == io.EOF || errors.Is(err, net.ErrClosed):
		return
	case isNetwork(err):
		s.log.error(slog.LevelDebug, client, "connection failed", err)
	default:
		s.log.error(slog.LevelWarn, client, "connection failed", err)
		if _, inFrame := errors.AsType[*FrameError](err); !inFrame && c.broker != nil && c.session.node >= 0 {
			s.discovery.request() // something else may have the broker's address now
		}
	}
	if err := withoutPanic(func() error { c.session.noteFailure(err); return nil }); err != nil {
		s.log.error(slog.LevelError, nil, "Observe failed", err)
	}
}

// forget removes a connection that has ended.
func (s *Server) forget(c *conn) {
	s.mu.Lock()
	delete(s.conns, c)
	delete(s.guests, c)
	s.silent.Remove(c.silent)
	s.mu.Unlock()
}

// admit adds a connection if there is room for it.
func (s *Server) admit(c *conn) bool {
	s.mu.Lock()
	if s.options.MaxConnections > 0 && len(s.conns) >= s.options.MaxConnections && !s.dropSilent() {
		s.mu.Unlock()
		return false
	}
	s.conns[c] = struct{}{}
	c.silent = s.silent.PushBack(c)
	ending := s.ending
	s.mu.Unlock()
	if ending != nil {
		ending(c)
	}
	return true
}

// dropSilent ends the oldest connection that hasn't sent a request. It returns false if
// there is none. The caller holds mu.
func (s *Server) dropSilent() bool {
	for s.silent.Len() > 0 {
		c := s.silent.Remove(s.silent.Front()).(*conn)
		if !c.begun.Load() && !c.hasEnded() {
			delete(s.conns, c)
			c.end(errSilent)
			return true
		}
	}
	return false
}

var errSilent = errors.New("no request, and others wait for the connection")

// clusterID replaces the cluster id in responses, and restores it in requests: from
// ApiVersions v5 on, brokers refuse a client that expects another cluster.
type clusterID struct {
	shown []byte
	real  atomic.Pointer[[]byte] // nil until a response had it
}

func (c *clusterID) response(old, scratch []byte) ([]byte, rewrite.Action) {
	if len(old) == 0 {
		return nil, rewrite.Keep
	}
	if known := c.real.Load(); known == nil || string(*known) != string(old) {
		id := append([]byte(nil), old...)
		c.real.Store(&id)
	}
	return c.shown, rewrite.Replace
}

func (c *clusterID) request(old, scratch []byte) ([]byte, rewrite.Action) {
	known := c.real.Load()
	switch {
	case string(old) != string(c.shown):
		return nil, rewrite.Keep // the broker refuses it
	case known == nil:
		return nil, rewrite.Refuse // the client will try again
	}
	return *known, rewrite.Replace
}
