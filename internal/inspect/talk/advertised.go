// The addresses that brokers advertise, and whether clients reach them.

package talk

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
)

const (
	maxRoutes  = 100_000
	maxAdverts = 10_000
	maxTold    = 64 // different ports in a Metadata response
)

// advert is an address in a Metadata response.
type advert struct {
	teller netip.AddrPort // the broker that sent the response
	via    *route         // to the teller
	at     time.Time
	node   int32
	only   bool // the response has no other broker
	host   string
	target netip.AddrPort // as targetOf returns it
}

func (a *advert) String() string {
	who := "it"
	if !a.only {
		who = fmt.Sprintf("broker %d", a.node)
	}
	return fmt.Sprintf("the broker at %v says that %s is at %s", a.teller, who, net.JoinHostPort(a.host, strconv.Itoa(int(a.target.Port()))))
}

var localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// canonical maps the addresses that "localhost" and 0.0.0.0 lead to onto one.
func canonical(ip netip.Addr) netip.Addr {
	if ip.IsUnspecified() || ip == netip.IPv6Loopback() {
		return localhost
	}
	return ip.Unmap()
}

// targetOf returns where clients connect to. For a host name, only the port is known.
func targetOf(host string, port uint16) netip.AddrPort {
	ip, _ := netip.ParseAddr(host)
	if strings.EqualFold(host, "localhost") {
		ip = localhost
	}
	return netip.AddrPortFrom(canonical(ip), port)
}

// route summarizes the connections from one host to one address.
type route struct {
	routeID
	reached  bool      // one was accepted
	ipv4     bool      // the last such one was IPv4; only routes to localhost have both
	worked   bool      // one had a request that is no part of bootstrapping
	tls      bool      // the broker has answered one by TLS
	largest  int       // size of the largest request that got a response
	answered time.Time // when the last response arrived

	// From the first Metadata response that only advertises other addresses or host names.
	told  *advert
	ports []uint16
}

type routeID struct {
	client netip.Addr
	broker netip.AddrPort
}

// routeOf returns the route of a connection. Beyond maxRoutes, it isn't remembered.
func (t *Talk) routeOf(client, broker netip.AddrPort) *route {
	id := routeID{canonical(client.Addr()), netip.AddrPortFrom(canonical(broker.Addr()), broker.Port())}
	r := t.routes[id]
	if r == nil {
		r = &route{routeID: id}
		if len(t.routes) < maxRoutes {
			t.routes[id] = r
		}
	}
	return r
}

// learnAddresses notes the brokers in a Metadata response.
func (c *conn) learnAddresses(m *tap.Message) {
	t, r := c.t, c.route
	var resp metadata.Response
	if !c.Broker.IsValid() || resp.Parse(m.Body, m.Version) != nil {
		return
	}
	first, same := r.ports == nil && c.whole, false
	for b := range resp.Brokers().All() {
		a := advert{teller: c.Broker, via: r, at: c.Last, node: b.NodeID(), only: resp.Brokers().Len() == 1, host: clip(b.Host(), maxName)}
		a.target = targetOf(a.host, uint16(b.Port()))
		for _, id := range []routeID{{r.client, a.target}, {localhost, a.target}} { // the source of a connection to oneself
			if t.adverts[id] == nil && len(t.adverts) < maxAdverts {
				t.adverts[id] = new(a)
			}
		}
		same = same || a.target == r.broker
		if first && len(r.ports) < maxTold && !slices.Contains(r.ports, a.target.Port()) {
			r.told, r.ports = new(a), append(r.ports, a.target.Port())
		}
	}
	if same || len(r.ports) == maxTold {
		r.told = nil
	}
}

// advertOf returns the advert that a route follows, or nil. If it has a host name, that is a guess.
func (t *Talk) advertOf(r *route) *advert {
	if a := t.adverts[r.routeID]; a != nil {
		return a
	}
	return t.adverts[routeID{r.client, netip.AddrPortFrom(netip.Addr{}, r.broker.Port())}]
}

// misled says which broker has sent the client to an address that it has never reached, or returns "".
func (c *conn) misled() string {
	a := c.t.advertOf(c.route)
	switch {
	case a == nil || c.route.reached || a.at.After(c.First):
		return ""
	case !a.target.Addr().IsValid() && a.only && a.via.worked && a.teller.Port() == a.target.Port():
		return "" // the name stands for the teller, which the client uses
	case !a.target.Addr().IsValid() && a.only:
		return fmt.Sprintf("; %v: if that name leads here, see its advertised.listeners", a)
	case !a.target.Addr().IsValid():
		return fmt.Sprintf("; the broker at %v advertises names such as %s: if one leads here and that broker runs, see its advertised.listeners", a.teller, a.host)
	case !a.only:
		return fmt.Sprintf("; %v: if that broker runs, see its advertised.listeners", a)
	}
	return fmt.Sprintf("; %v: see its advertised.listeners", a)
}

// untried returns a sentence for each host that has learned the brokers' addresses, and then neither
// tried one nor did anything else.
func (t *Talk) untried() (notes []string) {
	if len(t.routes) >= maxRoutes || len(t.adverts) >= maxAdverts {
		return nil // the attempt may be among what wasn't remembered
	}
	tried := map[netip.AddrPort]bool{} // the client's address and the broker's port
	for _, r := range t.routes {
		if a := t.advertOf(r); a != nil && (r.worked || r.told == nil || r.told.teller != a.teller) {
			tried[netip.AddrPortFrom(r.client, r.broker.Port())] = true
		}
	}
	for _, r := range t.routes {
		a := r.told
		if a == nil || r.worked || len(t.Ports) > 0 && !t.isBroker(a.target.Port()) {
			continue
		}
		from := r.client
		if a.target.Addr().IsLoopback() {
			from = localhost
		}
		if slices.ContainsFunc(r.ports, func(port uint16) bool { return tried[netip.AddrPortFrom(from, port)] }) {
			continue
		}
		switch {
		case a.target.Addr().IsValid() || !slices.Contains(r.ports, r.broker.Port()):
			notes = append(notes, fmt.Sprintf("%v, but the capture has no connection from %v to that address; if the client fails, see advertised.listeners", a, r.client))
		case t.End.Sub(a.at) >= patience: // the name may stand for the teller, so the client must have had time
			notes = append(notes, fmt.Sprintf("%v, and %v only asks for metadata; if the client fails, check that it can resolve that name, and see advertised.listeners", a, r.client))
		}
	}
	slices.Sort(notes)
	return notes
}
