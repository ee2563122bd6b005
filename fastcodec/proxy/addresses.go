// Where a Server listens for each broker, and which address clients are told.

package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/internal/hostport"
)

// check checks what can be wrong with the addresses of the options.
func (o *ServerOptions) check() error {
	if o.Listen == "" {
		return errors.New("a Server needs an address to listen at")
	}
	if !o.Ports.valid() || !o.Controllers.valid() {
		return fmt.Errorf("ports %d-%d, controllers %d-%d", o.Ports.Low, o.Ports.High, o.Controllers.Low, o.Controllers.High)
	}
	if p, c := o.Ports, o.Controllers; p != (PortRange{}) && c != (PortRange{}) && p.Low <= c.High && c.Low <= p.High {
		return fmt.Errorf("some ports are for brokers and for controllers: %d-%d and %d-%d", p.Low, p.High, c.Low, c.High)
	}
	if len(o.ControllerAddresses) > 0 && o.Controllers == (PortRange{}) {
		return errors.New("ControllerAddresses needs ports in Controllers")
	}
	if err := o.readAddresses(); err != nil {
		return err
	}
	_, first, err := net.SplitHostPort(o.Listen)
	if err != nil {
		return err
	}
	if port, _ := strconv.Atoi(first); port > 0 && port >= o.Ports.Low && port <= o.Ports.High {
		return fmt.Errorf("port %d of Listen is also that of broker %d: Ports are %d-%d", port, port-o.Ports.Low, o.Ports.Low, o.Ports.High)
	}
	for node := range o.Brokers {
		if err := o.reachable(node); err != nil {
			return err
		}
	}
	host, _, err := o.advertised(1, 1)
	if err != nil {
		return err
	}
	if o.SNI {
		if node, ok := o.nodeOf(host); o.TLS == nil || !ok || node != 1 {
			return errors.New("SNI needs TLS, and {node} in the host of Advertise, once and without {port}")
		}
		if !strings.Contains(host, ".") {
			return fmt.Errorf("SNI with names like %q: Java clients send no server name without a dot", host)
		}
	}
	return nil
}

// readAddresses replaces the addresses by copies in the form that net.Dial takes.
func (o *ServerOptions) readAddresses() error {
	read := func(text string) ([]string, error) {
		list, err := hostport.List(text)
		if _, _, noPort := net.SplitHostPort(text); err != nil && noPort == nil && o.DialFunc != nil {
			return []string{text}, nil // DialFunc may have names of its own
		}
		return list, err
	}
	var bootstrap []string
	for _, text := range o.Bootstrap {
		if len(bootstrap) > 0 && strings.TrimSpace(text) == "" {
			continue // what strings.Split makes of a trailing comma
		}
		list, err := read(text)
		if err != nil {
			return fmt.Errorf("bootstrap: %w", err)
		}
		bootstrap = append(bootstrap, list...)
	}
	o.Bootstrap, o.Listen, o.Advertise = bootstrap, strings.TrimSpace(o.Listen), strings.TrimSpace(o.Advertise)
	o.Brokers, o.ControllerAddresses = maps.Clone(o.Brokers), maps.Clone(o.ControllerAddresses)
	for _, nodes := range []map[int32]string{o.Brokers, o.ControllerAddresses} {
		for node, text := range nodes {
			list, err := read(text)
			if err != nil {
				return fmt.Errorf("node %d: %w", node, err)
			}
			if len(list) > 1 {
				return fmt.Errorf("node %d: want one address, not %q", node, text)
			}
			nodes[node] = list[0]
		}
	}
	return nil
}

// javaSendsSNI reports whether Java names a host in its TLS handshake. It doesn't for IP
// addresses, and for names that break the rules of RFC 1123.
func javaSendsSNI(host string) bool {
	for label := range strings.SplitSeq(host, ".") {
		if label == "" || len(label) > 63 || label != strings.Trim(label, "-") || strings.Contains(label, "_") {
			return false
		}
	}
	return net.ParseIP(host) == nil
}

// reachable returns an error if there is no port for a broker.
func (o *ServerOptions) reachable(node int32) error {
	if _, ok := o.Map[node]; ok || o.SNI || o.Ports == (PortRange{}) || node >= 0 && int(node) < o.Ports.len() {
		return nil
	}
	return fmt.Errorf("broker %d needs port %d, and Ports are %d-%d", node, int64(o.Ports.Low)+int64(node), o.Ports.Low, o.Ports.High)
}

// advertised returns the address that clients are told for a broker whose listener has the
// given port. host is empty if the options don't say it.
func (o *ServerOptions) advertised(node int32, port int) (host string, _ int32, err error) {
	host, text, err := net.SplitHostPort(o.Advertise)
	if err != nil {
		host, text = strings.Trim(o.Advertise, "[]"), "{port}" // only a host
	}
	fill := strings.NewReplacer("{node}", strconv.Itoa(int(node)), "{port}", strconv.Itoa(port)).Replace
	n, err := strconv.ParseUint(fill(text), 10, 16)
	if err != nil || n == 0 || hostport.CheckHost(fill(host)) != nil {
		return "", 0, fmt.Errorf("Advertise %q: want HOST or HOST:PORT, with {node} and {port} in them", o.Advertise)
	}
	return fill(host), int32(n), nil
}

// nodeOf returns the broker that a client means by a server name. ok is false if it means
// none.
func (o *ServerOptions) nodeOf(server string) (node int32, ok bool) {
	host, _, err := net.SplitHostPort(o.Advertise)
	if err != nil {
		host = o.Advertise
	}
	before, after, _ := strings.Cut(strings.ToLower(host), "{node}")
	server = strings.ToLower(server)
	if len(server) <= len(before)+len(after) || !strings.HasPrefix(server, before) || !strings.HasSuffix(server, after) {
		return 0, false
	}
	n, err := strconv.ParseUint(server[len(before):len(server)-len(after)], 10, 31)
	return int32(n), err == nil
}

// listen opens a listener for clients.
func (s *Server) listen(address string) (net.Listener, error) {
	ctx, cancel := context.WithTimeout(s.ctx, max(s.options.DialTimeout, time.Minute))
	defer cancel()
	l, err := contained(ctx, "listen at "+address, func() (net.Listener, error) { return s.options.ListenFunc(s.ctx, "tcp", address) })
	if err == nil && s.options.TLS != nil {
		l = tls.NewListener(l, s.options.TLS)
	}
	return l, err
}

// openKnown opens the listeners of all nodes whose ports are known from the start.
func (s *Server) openKnown() error {
	o, targets := &s.options, map[int32]target{}
	if o.Ports != (PortRange{}) && !o.SNI {
		for node := range int32(o.Ports.len()) {
			targets[node] = target{at: nodeListener{node: node}}
		}
	}
	for node := range o.Map {
		targets[node] = target{at: nodeListener{node: node}}
	}
	for node, to := range o.Brokers {
		targets[node] = target{at: nodeListener{node: node}, address: parseAddress(to)}
	}
	all := slices.Collect(maps.Values(targets))
	for node, to := range o.ControllerAddresses {
		all = append(all, target{nodeListener{node, unnamedController}, parseAddress(to)})
	}
	slices.SortFunc(all, func(a, b target) int { return cmp.Compare(a.at.node, b.at.node) })
	return s.listeners.add(all)
}

func parseAddress(text string) address {
	host, port, _ := net.SplitHostPort(text)
	n, _ := strconv.Atoi(port)
	return address{cmp.Or(host, "localhost"), int32(n)}
}

// open opens the listener for a node.
func (s *Server) open(at nodeListener) (*listener, error) {
	o := &s.options
	host, _, err := net.SplitHostPort(o.Listen)
	if err != nil {
		return nil, err
	}
	l, to := &listener{nodeListener: at}, net.JoinHostPort(host, "0")
	mapped, ok := o.Map[at.node]
	switch {
	case at.controller != "":
		l.Listener, err = s.openController(host, at.node)
	case o.SNI:
		l.port = int32(s.first.Addr().(*net.TCPAddr).Port)
	case ok:
		to, l.stays = mapped, true
	case o.Ports != (PortRange{}):
		err = o.reachable(at.node)
		to, l.stays = net.JoinHostPort(host, strconv.Itoa(o.Ports.Low+int(at.node))), true
	}
	if err == nil && l.Listener == nil && l.port == 0 {
		l.Listener, err = s.listen(to)
	}
	if err != nil {
		return nil, err
	}
	known := map[string]map[int32]string{"": o.Brokers, unnamedController: o.ControllerAddresses}
	if first, ok := known[at.controller][at.node]; ok {
		a := parseAddress(first)
		l.first, l.stays = &a, true
	}
	if l.Listener != nil {
		l.port = int32(l.Addr().(*net.TCPAddr).Port)
	}
	name, port, err := o.advertised(at.node, int(l.port))
	if name == "" {
		name = hostOf(to)
	}
	l.host, l.port = []byte(name), port
	return l, err
}

// openController opens a listener for a controller: at the port Low + its node id, or at the
// next free one, as a controller can have several listeners.
func (s *Server) openController(host string, node int32) (l net.Listener, err error) {
	ports := s.options.Controllers
	for i := range ports.len() {
		port := ports.Low + (int(uint32(node)%uint32(ports.len()))+i)%ports.len()
		if l, err = s.listen(net.JoinHostPort(host, strconv.Itoa(port))); err == nil {
			break
		}
	}
	return l, err
}

// hostOf returns the host to tell clients for a listener at an address.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return host
	}
	if name, err := os.Hostname(); err == nil {
		return name
	}
	return "localhost"
}

// moved is called when a broker's address is known or has changed.
func (s *Server) moved(l *listener, from *address) {
	if from != nil {
		s.options.Logger.Info("broker moved", "broker", l.node, "from", from.String(), "to", l.upstream.Load().String())
	} else {
		s.options.Logger.Info("broker known", "broker", l.node, "clients", net.JoinHostPort(string(l.host), strconv.Itoa(int(l.port))), "at", l.upstream.Load().String())
	}
	s.dismiss(l.node)
}

// dismiss ends the connections of a broker's guests, since the broker is known now: the clients
// connect again, to the broker that they mean.
func (s *Server) dismiss(node int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, other := range s.guests {
		if other == node {
			c.drain()
		}
	}
}

// connect connects a client to the broker that it means. l is the listener that it has
// connected to, or nil if that is the first one.
func (s *Server) connect(ctx context.Context, c *conn, l *listener) (net.Conn, error) {
	c.session.node = -1
	if s.proxy.alone {
		return noBroker(ctx)
	}
	if err := s.refuseProbe(c.in.Bytes()); err != nil {
		return nil, err
	}
	var node int32
	if l != nil {
		node = l.node
	} else {
		secure, ok := c.client.(*tls.Conn)
		if ok = ok && s.options.SNI; ok {
			node, ok = s.options.nodeOf(secure.ConnectionState().ServerName)
		}
		if !ok {
			return s.dialBootstrap(ctx)
		}
	}
	// It is a guest first. So it notices if the broker becomes known just now.
	s.mu.Lock()
	s.guests[c] = node
	s.mu.Unlock()
	if l == nil {
		l = s.listeners.get()[nodeListener{node: node}]
	}
	if l != nil {
		if to := l.upstream.Load(); to != nil {
			s.mu.Lock()
			delete(s.guests, c)
			s.mu.Unlock()
			c.session.node = node
			return s.dialNode(ctx, c, l, to)
		}
	}
	c.session.anyNode = true
	return s.dialBootstrap(ctx)
}

// serveListener begins to serve the clients of a node.
func (s *Server) serveListener(l *listener) {
	to := l.upstream.Load()
	if l.Listener == nil { // by server name: clients may have meant the node before
		if to != nil {
			s.moved(l, nil)
		}
		return
	}
	if to != nil {
		s.options.Logger.Info("listening", "address", l.Addr().String(), "broker", l.node, "at", to.String())
	}
	s.work.Go(func() { s.accept(l, l) })
}

// expectLess returns an ApiVersions request without the node and cluster ids that the proxy
// can't translate yet. From version 5 on, brokers refuse clients that expect others (KIP-1242).
func (s *Session) expectLess(frame []byte) ([]byte, error) {
	h, body, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
	if err != nil {
		return nil, err
	}
	var req apiversions.Request
	if err := req.Parse(body, h.Version()); err != nil {
		return nil, err
	}
	c := s.proxy.cluster
	untold := c != nil && c.real.Load() == nil && string(req.ClusterID()) == string(c.shown)
	if !untold && !s.anyNode {
		return frame, nil
	}
	data := apiversions.NewRequestData()
	req.CopyTo(&data)
	if untold {
		data.ClusterID = nil
	}
	if s.anyNode {
		data.NodeID = -1
	}
	return appendFrame(nil, h.Bytes(), &data, h.Version())
}
