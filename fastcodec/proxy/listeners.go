// The listeners of a Server, and the responses that name their addresses.

package proxy

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// nodeListener identifies a listener of a broker or controller, for which the proxy has
// one of its own. A node has one for clients, and any number for controllers.
type nodeListener struct {
	node       int32
	controller string // the name of the controller listener; empty for brokers
}

// listener leads clients to one node.
type listener struct {
	nodeListener
	net.Listener        // nil if clients mean the node by a server name
	host         []byte // as clients see it
	port         int32
	stays        bool                    // it is open even if nobody has named the node
	first        *address                // of the node, by the options; else nil
	upstream     atomic.Pointer[address] // nil until the node's address is known
	named        atomic.Int64            // the round of listeners.tidy in which a broker last named it
}

// listeners are those of a Server. Lookups take no lock.
type listeners struct {
	open                 func(at nodeListener) (*listener, error)
	serve                func(*listener)
	moved                func(l *listener, from *address) // from is nil if the node wasn't known
	brokers, controllers int                              // how many there may be

	all   atomic.Pointer[map[nodeListener]*listener] // replaced, never changed
	round atomic.Int64

	mu     sync.Mutex // held to replace all
	closed bool
}

func (x *listeners) get() map[nodeListener]*listener {
	if m := x.all.Load(); m != nil {
		return *m
	}
	return nil
}

// find returns the proxy's listener for a node, or nil if there is none. host and port
// are the node's current address.
func (x *listeners) find(at nodeListener, host []byte, port int32) *listener {
	l := x.get()[at]
	if l == nil {
		return nil
	}
	if round := x.round.Load(); l.named.Load() != round {
		l.named.Store(round)
	}
	if was := l.upstream.Load(); was == nil || !was.is(host, port) {
		l.upstream.Store(&address{string(host), port})
		x.moved(l, was)
	}
	return l
}

// address is where a node listens.
type address struct {
	host string
	port int32
}

// String returns the address in the form that net.Dial takes.
func (a *address) String() string { return net.JoinHostPort(a.host, strconv.Itoa(int(a.port))) }

func (a *address) is(host []byte, port int32) bool { return a.port == port && a.host == string(host) }

// target is an address that a response names.
type target struct {
	at nodeListener
	address
}

// add opens the listeners that are missing: all of them, or none if there are too many.
func (x *listeners) add(targets []target) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed {
		return net.ErrClosed
	}
	next := maps.Clone(x.get())
	if next == nil {
		next = make(map[nodeListener]*listener)
	}
	missing := make(map[nodeListener]bool)
	brokers, controllers := 0, 0
	count := func(at nodeListener) {
		if at.controller == "" {
			brokers++
		} else {
			controllers++
		}
	}
	for at := range next {
		count(at)
	}
	for _, t := range targets {
		if next[t.at] == nil && !missing[t.at] {
			missing[t.at] = true
			count(t.at)
		}
	}
	if brokers > x.brokers || controllers > x.controllers {
		return fmt.Errorf("%w: %d brokers for %d ports, %d controllers for %d", errPorts, brokers, x.brokers, controllers, x.controllers)
	}
	for _, t := range targets {
		if next[t.at] != nil {
			continue
		}
		l, err := x.open(t.at)
		if err != nil {
			return fmt.Errorf("no listener for node %d: %w", t.at.node, err)
		}
		if t.host != "" {
			l.upstream.Store(&t.address)
		}
		l.named.Store(x.round.Load())
		next[t.at] = l
		// One by one: if the next one fails, this one is there.
		added := maps.Clone(next)
		x.all.Store(&added)
		x.serve(l)
	}
	return nil
}

var errPorts = errors.New("a response names more nodes than there are ports")

// close closes all listeners. There will be no others.
func (x *listeners) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	for _, l := range x.get() {
		l.close()
	}
}

func (l *listener) close() {
	if l.Listener != nil {
		l.Close()
	}
}

const (
	tidyEvery = time.Minute
	// tidyAfter is the number of rounds after which a listener is closed if responses
	// have named other nodes, but not its own.
	tidyAfter = 30
)

// tidy forgets nodes that are gone, and closes their listeners.
func (x *listeners) tidy() {
	x.mu.Lock()
	defer x.mu.Unlock()
	latest := int64(0)
	for _, l := range x.get() {
		latest = max(latest, l.named.Load())
	}
	next := maps.Clone(x.get())
	for at, l := range next {
		switch {
		case latest-l.named.Load() <= tidyAfter:
		case l.stays:
			l.upstream.Store(l.first)
		default:
			l.close()
			delete(next, at)
		}
	}
	x.all.Store(&next)
	x.round.Add(1)
}

// endpoint is the rewrite.EndpointFunc of a Server.
func (s *Server) endpoint(e rewrite.Endpoint) (host []byte, port int32) {
	if l := s.listeners.find(nodeListener{node: e.NodeID}, e.Host, e.Port); l != nil {
		return l.host, l.port
	}
	return nil, -1 // rewrite.ErrResult, at which respond opens the listener
}

// respond edits a response.
func (s *Server) respond(edits *clientEdits, dst, frame []byte, ctx *rewrite.Context) ([]byte, bool, error) {
	if slices.Contains(anew, ctx.Key) {
		written, err := s.writeAnew(frame, ctx)
		if err != nil {
			return dst, false, err
		}
		if written != nil {
			out, changed, err := s.others.With(edits.own).Response(dst, written, ctx)
			if err == nil && !changed {
				out = append(dst, written...)
			}
			return out, err == nil, err
		}
	}
	out, changed, err := edits.rewriter.Response(dst, frame, ctx)
	if errors.Is(err, rewrite.ErrResult) {
		if err = s.openFor(frame, *ctx); err == nil {
			out, changed, err = edits.rewriter.Response(dst, frame, ctx)
		}
	}
	return out, changed, err
}

// openFor opens the missing listeners for the brokers that a response names.
func (s *Server) openFor(frame []byte, ctx rewrite.Context) error {
	s.finding.Lock()
	defer s.finding.Unlock()
	s.found = s.found[:0]
	if _, _, err := s.finder.Response(nil, frame, &ctx); err != nil {
		return err
	}
	return s.listeners.add(s.found)
}

// find is the rewrite.EndpointFunc of Server.finder: it notes addresses.
func (s *Server) find(e rewrite.Endpoint) (host []byte, port int32) {
	s.found = append(s.found, target{nodeListener{node: e.NodeID}, address{string(e.Host), e.Port}})
	return e.Host, e.Port
}

// anew are the APIs with responses that aren't edited in place: those that may name
// controllers, and configs with addresses in their values.
var anew = []fastcodec.APIKey{fastcodec.DescribeQuorum, fastcodec.DescribeCluster, fastcodec.DescribeConfigs}

// writeAnew returns a copy of a response without the addresses of nodes, or nil if the
// response can be edited in place.
func (s *Server) writeAnew(frame []byte, ctx *rewrite.Context) ([]byte, error) {
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], ctx.Key, ctx.Version)
	if err != nil {
		return nil, err
	}
	var response fastcodec.Appender
	switch ctx.Key {
	case fastcodec.DescribeQuorum:
		response, err = s.quorum(body, ctx.Version)
	case fastcodec.DescribeCluster:
		response, err = s.controllers(body, ctx.Version)
	case fastcodec.DescribeConfigs:
		response, err = hideConfigs(body, ctx.Version)
	}
	if response == nil || err != nil {
		return nil, err
	}
	return appendFrame(nil, header.Bytes(), response, ctx.Version)
}

// quorum edits a response to DescribeQuorum. Without ports for controllers it names none
// of their listeners.
func (s *Server) quorum(body []byte, version int16) (fastcodec.Appender, error) {
	var view describequorum.Response
	if err := view.Parse(body, version); err != nil {
		return nil, err
	}
	data := describequorum.NewResponseData()
	view.CopyTo(&data)
	for i := range data.Nodes {
		node := &data.Nodes[i]
		if s.options.Controllers == (PortRange{}) {
			node.Listeners = node.Listeners[:0]
		}
		for j := range node.Listeners {
			l := &node.Listeners[j]
			host, port, err := s.controller(nodeListener{node.NodeID, string(l.Name)}, l.Host, int32(l.Port))
			if err != nil {
				return nil, err
			}
			l.Host, l.Port = host, uint16(port)
		}
	}
	return &data, nil
}

// controllers edits a response to DescribeCluster that names controllers, not brokers.
func (s *Server) controllers(body []byte, version int16) (fastcodec.Appender, error) {
	const controllers = 2
	var view describecluster.Response
	if err := view.Parse(body, version); err != nil || view.EndpointType() != controllers {
		return nil, err
	}
	data := describecluster.NewResponseData()
	view.CopyTo(&data)
	if s.options.Controllers == (PortRange{}) {
		data.Brokers = data.Brokers[:0]
	}
	for i := range data.Brokers {
		b := &data.Brokers[i]
		var err error
		if b.Host, b.Port, err = s.controller(nodeListener{b.BrokerID, unnamedController}, b.Host, b.Port); err != nil {
			return nil, err
		}
	}
	return &data, nil
}

// unnamedController stands for the name of a controller's listener where only its address is known.
const unnamedController = "CONTROLLER"

// controller returns the address of the listener in front of a controller.
func (s *Server) controller(at nodeListener, host []byte, port int32) ([]byte, int32, error) {
	for known, l := range s.listeners.get() {
		if to := l.upstream.Load(); known.node == at.node && known.controller != "" && to != nil && to.is(host, port) {
			at = known
		}
	}
	l := s.listeners.find(at, host, port)
	if l == nil {
		if err := s.listeners.add([]target{{at, address{string(host), port}}}); err != nil {
			return nil, 0, err
		}
		l = s.listeners.find(at, host, port)
	}
	return l.host, l.port, nil
}

// hideConfigs hides the values of configs that hold addresses, as brokers hide those of
// passwords.
func hideConfigs(body []byte, version int16) (fastcodec.Appender, error) {
	const broker = 4
	var view describeconfigs.Response
	if err := view.Parse(body, version); err != nil {
		return nil, err
	}
	data, hidden := describeconfigs.NewResponseData(), false
	view.CopyTo(&data)
	for _, r := range data.Results {
		for i := range r.Configs {
			c := &r.Configs[i]
			if r.ResourceType != broker || !slices.ContainsFunc(addressConfigs, func(end string) bool { return strings.HasSuffix(string(c.Name), end) }) {
				continue
			}
			c.Value, c.IsSensitive, hidden = nil, true, true
			for j := range c.Synonyms {
				c.Synonyms[j].Value = nil
			}
		}
	}
	if !hidden {
		return nil, nil
	}
	return &data, nil
}

// addressConfigs are the ends of the names of broker configs that hold addresses.
var addressConfigs = []string{"listeners", "bootstrap.servers", "quorum.voters", "zookeeper.connect", "host.name"}
