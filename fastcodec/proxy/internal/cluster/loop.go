// Addresses of brokers that lead back to the Server, which would connect to itself without end.
//
// Comparing names isn't enough. A load balancer has any name, and with split DNS one name leads
// clients to the proxy and the proxy to the broker. So a Server looks at where a socket ends, and
// sends a probe that it recognizes if it comes back.

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	kafka "github.com/kafkawire/kafkawire/fastcodec/client"
)

const (
	// probeEvery is the minimum time between two probes of an address.
	probeEvery = time.Second
	// probeAfter is the number of dials after which even an inconspicuous address is probed.
	probeAfter = 100
	// refuseLoopFor is how long an address isn't dialed after it has led back.
	refuseLoopFor = 5 * time.Second
)

// loopState is the part of a route that tells whether it leads back.
type loopState struct {
	found, probed atomic.Pointer[time.Time]
	dials         atomic.Int32 // since probed
	logged        atomic.Bool
}

var errLoop = errors.New("leads back to this proxy")

func loopError(r *route) error { return fmt.Errorf("%s %w", r.address, errLoop) }

// checkLoop returns an error if a route is known to lead back, and starts a probe if one is due.
func (x *Cluster) checkLoop(r *route, advertised bool) error {
	l := &r.loop
	if within(l.found.Load(), refuseLoopFor) {
		return loopError(r)
	}
	suspect, probed := l.dials.Add(1) >= probeAfter || advertised, l.probed.Load()
	if suspect && !within(probed, probeEvery) && l.probed.CompareAndSwap(probed, new(time.Now())) {
		l.dials.Store(0)
		go x.probe(r)
	}
	return nil
}

// probe sends an ApiVersions request whose client id names this Server and the route.
func (x *Cluster) probe(r *route) {
	ctx, cancel := context.WithTimeout(x.ctx, x.options.DialTimeout)
	defer cancel()
	conn, err := x.dialRoute(ctx, r)
	if err != nil {
		return
	}
	if c, err := kafka.New(ctx, conn, kafka.Options{ClientID: x.probeID + r.address, MaxResponse: maxOwnResponse}); err == nil {
		c.Close()
	}
}

// probeReturns sends a probe, and reports whether it has reached this Server.
func (x *Cluster) probeReturns(r *route) bool {
	x.probe(r)
	return within(r.loop.found.Load(), refuseLoopFor)
}

// refuseProbe returns an error if the first bytes of a client are a probe of this Server.
func (x *Cluster) refuseProbe(first []byte) error {
	_, _, _, id, _ := fastcodec.PeekRequest(first[fastcodec.SizePrefix:])
	if address, ok := strings.CutPrefix(string(id), x.probeID); ok {
		return x.foundLoop(x.routes.get(address))
	}
	return nil
}

// foundLoop records that a route leads back, and returns the error for its connections.
func (x *Cluster) foundLoop(r *route) error {
	r.loop.found.Store(new(time.Now()))
	r.loop.dials.Store(probeAfter) // the next dial probes again
	x.logLoop(r, loopError(r))
	return loopError(r)
}

// logLoop logs, once per route, which setting names the Server.
func (x *Cluster) logLoop(r *route, cause error) {
	if r.loop.logged.Swap(true) {
		return
	}
	text := "a bootstrap address is this proxy"
	for _, l := range x.listeners.get() {
		if to := l.upstream.Load(); to != nil && to.String() == r.address {
			text = fmt.Sprintf("broker %d advertises this proxy", l.node)
		}
	}
	x.options.Logger.Error(text, "address", r.address, "error", cause)
}

// advertises reports whether clients are told an address for any node.
func (x *Cluster) advertises(address string) bool {
	a := parseAddress(address)
	for _, l := range x.listeners.get() {
		if l.port == a.port && strings.EqualFold(string(l.host), a.host) {
			return true
		}
	}
	return false
}

// accepts reports whether an outgoing connection ends at one of the Server's listeners. For a
// wildcard address that takes a probe: on some systems a broker can share its port.
func (x *Cluster) accepts(conn net.Conn, r *route) bool {
	from, _ := conn.LocalAddr().(*net.TCPAddr)
	to, _ := conn.RemoteAddr().(*net.TCPAddr)
	if from == nil || to == nil || !to.IP.IsLoopback() && !to.IP.Equal(from.IP) {
		return false
	}
	endsAt := func(a net.Addr) bool {
		at, ok := a.(*net.TCPAddr)
		return ok && at.Port == to.Port && (at.IP.IsUnspecified() && x.probeReturns(r) || at.IP.Equal(to.IP))
	}
	for _, l := range x.listeners.get() {
		if l.Listener != nil && endsAt(l.Addr()) {
			return true
		}
	}
	return endsAt(x.first)
}
