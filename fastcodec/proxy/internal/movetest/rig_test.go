// Package movetest checks how a Server follows nodes and their addresses, through its exported API.
// The network is in memory, and time is simulated.
package movetest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

const (
	proxies = "10.9."              // begins the addresses of proxies; all others lead to a broker
	front   = proxies + "0.1:9092" // where clients connect first
)

type node struct {
	id      int32
	address string
}

// nodes returns the nodes with the given ids. In the pattern of their addresses, # stands for the id.
func nodes(pattern string, ids ...int32) (all []node) {
	for _, id := range ids {
		all = append(all, node{id, strings.ReplaceAll(pattern, "#", fmt.Sprint(id))})
	}
	return all
}

func (n node) hostPort() ([]byte, int32) {
	host, port, _ := strings.Cut(n.address, ":")
	number, _ := strconv.Atoi(port)
	return []byte(host), int32(number)
}

// A question is a request that has reached a broker.
type question struct {
	address  string // of the broker, as it was dialed
	clientID string
	key      fastcodec.APIKey
}

// A view returns the nodes that a broker knows. A response that names only one takes the first.
type view func(question) []node

// A rig is a network with brokers, Servers and clients.
type rig struct {
	t       *testing.T
	view    view
	resolve func(address string) string // returns the IP address and port that a name stands for; may be nil
	sasl    bool                        // clients log in, so Servers make no lookups

	mu        sync.Mutex
	listeners map[string]*listener
	lastPort  uint16
}

func newRig(t *testing.T, v view) *rig {
	return &rig{t: t, view: v, listeners: map[string]*listener{}, lastPort: 30000}
}

// start starts a Server that ends with the test. It listens at front, unless o names another address.
func (r *rig) start(o proxy.ServerOptions) {
	o.Listen, o.SASL = cmp.Or(o.Listen, front), r.sasl
	o.ListenFunc, o.DialFunc, o.Logger = r.listen, r.dial, slog.New(slog.DiscardHandler)
	s, err := proxy.NewServer(o)
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { s.Close() })
}

type listener struct {
	addr   net.Addr
	conns  chan net.Conn
	ctx    context.Context
	cancel context.CancelFunc
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.cancel()
	return nil
}

func (r *rig) listen(_ context.Context, _, address string) (net.Listener, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := netip.MustParseAddrPort(address)
	if at.Port() == 0 {
		r.lastPort++
		at = netip.AddrPortFrom(at.Addr(), r.lastPort)
	}
	l := &listener{addr: net.TCPAddrFromAddrPort(at), conns: make(chan net.Conn)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	r.listeners[at.String()] = l
	return l, nil
}

// A socket is a connection whose peer has an IP address.
type socket struct {
	net.Conn
	peer net.Addr
}

func (s socket) RemoteAddr() net.Addr { return s.peer }

func (r *rig) dial(_ context.Context, _, address string) (net.Conn, error) {
	near, far := net.Pipe()
	if !strings.HasPrefix(address, proxies) {
		go r.serve(far, address)
	} else if !r.deliver(far, address) {
		return nil, fmt.Errorf("dial %s: connection refused", address)
	}
	if r.resolve != nil {
		address = r.resolve(address)
	}
	if peer, err := netip.ParseAddrPort(address); err == nil {
		return socket{near, net.TCPAddrFromAddrPort(peer)}, nil
	}
	return near, nil
}

// deliver reports whether a listener at address has accepted c.
func (r *rig) deliver(c net.Conn, address string) bool {
	r.mu.Lock()
	l := r.listeners[address]
	r.mu.Unlock()
	if l == nil {
		return false
	}
	select {
	case l.conns <- c:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// serve is the broker at an address.
func (r *rig) serve(c net.Conn, address string) {
	defer c.Close()
	requests := fastcodec.NewReader(c, fastcodec.Limits{})
	for {
		frame, err := requests.Next()
		if err != nil {
			return
		}
		h, _, err := fastcodec.ParseRequest(frame.Payload())
		if err != nil {
			r.t.Error(err)
			return
		}
		out, err := fastcodec.AppendResponse(nil, h.Reply(), r.answer(question{address, string(h.ClientID()), h.Key()}))
		if err != nil {
			r.t.Error(err)
			return
		}
		frame.Release()
		c.Write(out) // after an error, the next read fails
	}
}

func (r *rig) answer(q question) fastcodec.Appender {
	switch q.key {
	case fastcodec.Metadata:
		d := metadata.NewResponseData()
		for _, n := range r.view(q) {
			host, port := n.hostPort()
			d.Brokers = append(d.Brokers, metadata.ResponseBrokerData{NodeID: n.id, Host: host, Port: port})
		}
		return &d
	case fastcodec.DescribeCluster:
		d := describecluster.NewResponseData()
		for _, n := range r.view(q) {
			host, port := n.hostPort()
			d.Brokers = append(d.Brokers, describecluster.ResponseBrokerData{BrokerID: n.id, Host: host, Port: port})
		}
		return &d
	case fastcodec.FindCoordinator:
		n := r.view(q)[0]
		host, port := n.hostPort()
		return &findcoordinator.ResponseData{NodeID: n.id, Host: host, Port: port}
	case fastcodec.Produce:
		n := r.view(q)[0]
		host, port := n.hostPort()
		return &produce.ResponseData{NodeEndpoints: []produce.ResponseNodeEndpointData{{NodeID: n.id, Host: host, Port: port}}}
	case fastcodec.SaslHandshake:
		return new(saslhandshake.ResponseData)
	case fastcodec.SaslAuthenticate:
		return new(saslauthenticate.ResponseData)
	}
	return new(apiversions.ResponseData)
}

// A conn is a client's connection to a Server.
type conn struct{ *client.Conn }

// connect returns a connection on which a broker has answered.
func (r *rig) connect(address, clientID string) (conn, error) {
	raw, err := r.dial(r.t.Context(), "tcp", address)
	if err != nil {
		return conn{}, err
	}
	var c conn
	c.Conn, err = client.New(r.t.Context(), raw, client.Options{ClientID: clientID, NoAPIVersions: true})
	if err == nil && r.sasl {
		err = c.logIn()
	}
	if err == nil {
		err = c.ping()
	}
	return c, err
}

func (r *rig) mustConnect(address, clientID string) conn {
	r.t.Helper()
	c, err := r.connect(address, clientID)
	r.check(err)
	return c
}

func (r *rig) mustList(c conn) map[int32]string {
	r.t.Helper()
	ports, err := c.brokers()
	r.check(err)
	return ports
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (c conn) logIn() error {
	err := c.DoVersion(context.Background(), 1, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}, new(saslhandshake.Response))
	if err != nil {
		return err
	}
	return c.DoVersion(context.Background(), 1, &saslauthenticate.RequestData{AuthBytes: []byte("\x00me\x00secret")}, new(saslauthenticate.Response))
}

func (c conn) ping() error {
	return c.DoVersion(context.Background(), 0, new(apiversions.RequestData), new(apiversions.Response))
}

// brokers returns the Server's address for each node that Metadata names.
func (c conn) brokers() (map[int32]string, error) {
	var resp metadata.Response
	if err := c.DoVersion(context.Background(), 9, new(metadata.NewRequestData()), &resp); err != nil {
		return nil, err
	}
	all := map[int32]string{}
	for b := range resp.Brokers().All() {
		all[b.NodeID()] = fmt.Sprintf("%s:%d", b.Host(), b.Port())
	}
	return all, nil
}

func (c conn) coordinator() error {
	return c.DoVersion(context.Background(), 3, new(findcoordinator.NewRequestData()), new(findcoordinator.Response))
}

func (c conn) produce() error {
	return c.DoVersion(context.Background(), 11, &produce.RequestData{Acks: -1}, new(produce.Response))
}

func (c conn) describe() error {
	return c.DoVersion(context.Background(), 0, new(describecluster.NewRequestData()), new(describecluster.Response))
}
