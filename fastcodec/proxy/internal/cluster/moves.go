// Addresses that pass from one node to another, as those of pods do.
//
// A client can't notice such a move, since the address that it knows stays the same. If it connects
// before the Server has learned of the move, it reaches the wrong node, and would stay there.
//
// A new address alone is no reason to end a connection: if Bootstrap names two listeners, each node's
// address alternates. A connection also stays if its node shares the address with other nodes, as
// behind a load balancer.

package cluster

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// An owner is a broker or a controller, whichever of its listeners is meant.
type owner struct {
	node       int32
	controller bool
}

func (at nodeListener) owner() owner { return owner{at.node, at.controller != ""} }

// owners has the nodes at each address, by the address's normal form.
type owners map[address][]owner

func (all owners) add(o owner, a *address) { all[a.normal()] = append(all[a.normal()], o) }

func (all owners) has(o owner, a *address) bool { return slices.Contains(all[a.normal()], o) }

// owners returns the nodes by their addresses, none of which may be nil.
func (named targets) owners() owners {
	all := owners{}
	for at, a := range named {
		all.add(at.owner(), a)
	}
	return all
}

// owners returns the nodes at all known addresses.
func (x *Cluster) owners() owners {
	all := owners{}
	for at, l := range x.listeners.get() {
		if a := l.upstream.Load(); a != nil {
			all.add(at.owner(), a)
		}
	}
	return all
}

// A destination is the node that a client means, and where its connection leads. The addresses are
// in their normal form.
type destination struct {
	meant  owner
	dialed address
	peer   address // of the socket, which tells what a host name stood for; dialed unless it is TCP
}

// isWrong reports whether the connection leads to an address that only other nodes have.
func (d destination) isWrong(all owners) bool {
	nodes := slices.Concat(all[d.dialed], all[d.peer])
	return len(nodes) > 0 && !slices.Contains(nodes, d.meant)
}

// clients are those that are connected to a node. They are grouped by destination, so that a review
// takes no longer with many of them.
type clients struct {
	mu  sync.Mutex
	all map[destination]map[*Client]bool
}

func (x *clients) add(d destination, c *Client) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.all[d] == nil {
		x.all[d] = map[*Client]bool{}
	}
	x.all[d][c] = true
}

func (x *clients) remove(d destination, c *Client) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.all[d], c)
	if len(x.all[d]) == 0 {
		delete(x.all, d)
	}
}

// takeWrong removes and returns the clients that are at a wrong node.
func (x *clients) takeWrong(all owners) (wrong []*Client) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for d, group := range x.all {
		if d.isWrong(all) {
			wrong = slices.AppendSeq(wrong, maps.Keys(group))
			delete(x.all, d)
		}
	}
	return wrong
}

// follow keeps a client for review, until ctx ends. conn is the result of dialing an address of a node.
func (x *Cluster) follow(ctx context.Context, c *Client, at nodeListener, dialed *address, conn net.Conn) {
	d := destination{at.owner(), dialed.normal(), dialed.normal()}
	if peer, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		d.peer = new(parseAddress(peer.String())).normal()
	}
	x.clients.add(d, c)
	context.AfterFunc(ctx, func() { x.clients.remove(d, c) })
	if x.upstream(at) != dialed { // news came during the dial
		x.dismissWrong()
	}
}

func (x *Cluster) dismissWrong() {
	for _, c := range x.clients.takeWrong(x.owners()) {
		c.Dismiss()
	}
}

// reviewResponse reviews the brokers of an edited response, if there is news. before is the number
// of arrivals before the edit.
func (x *Cluster) reviewResponse(frame []byte, ctx *rewrite.Context, before int64) {
	complete := ctx.Key == fastcodec.Metadata || ctx.Key == fastcodec.DescribeCluster
	now := x.arrivals.Load()
	if complete {
		before = min(before, x.reviewed.Load())
	}
	if now == before {
		return
	}
	named, err := brokersIn(frame, *ctx)
	if err != nil || len(named) == 0 {
		return
	}
	x.review(named.owners(), complete)
	if complete {
		x.reviewed.Store(now)
	}
}

// review dismisses the clients that are at a wrong node. Call it once all addresses of a response
// are noted. complete says that the response lists all brokers, or all controllers.
func (x *Cluster) review(named owners, complete bool) {
	if len(named) == 0 {
		return
	}
	x.displace(named, complete)
	x.dismissWrong()
}

// displace forgets the address of each node that has left it to another: a response names a later
// arrival there, and not the node itself.
//
// An incomplete response proves that only for a node that has moved. One that appears there for the
// first time, such as a coordinator, may share the address.
func (x *Cluster) displace(named owners, complete bool) {
	listeners := x.listeners.get()
	type use struct {
		address
		controller bool
	}
	latest := map[use]int64{} // arrival
	for at, l := range listeners {
		a := l.upstream.Load()
		if a != nil && named.has(at.owner(), a) && (complete || l.hasMoved.Load()) {
			u := use{a.normal(), at.owner().controller}
			latest[u] = max(latest[u], l.arrival.Load())
		}
	}
	for at, l := range listeners {
		a := l.upstream.Load()
		if a == nil || named.has(at.owner(), a) {
			continue
		}
		if l.arrival.Load() < latest[use{a.normal(), at.owner().controller}] && l.upstream.CompareAndSwap(a, nil) {
			x.options.Logger.Info("address belongs to another node", "broker", at.node, "address", a.String())
			x.Rediscover() // the node may have taken an address at which clients of another one wait
		}
	}
}

// inherited returns the listener to use for a controller's listener whose name is new: one of the same
// controller that has left its address, or else at. The options and DescribeCluster don't
// name listeners, so after a move neither name nor address shows which port clients know.
func (x *Cluster) inherited(at nodeListener, named owners) nodeListener {
	listeners := x.listeners.get()
	if listeners[at] != nil {
		return at
	}
	for known, l := range listeners {
		mayBeSame := known.owner() == at.owner() && (known.controller == unnamedController || at.controller == unnamedController)
		if mayBeSame && l.hasLeft(named) {
			return known
		}
	}
	return at
}

// hasLeft reports whether a list of all controllers shows that a listener is no longer at its address.
// An address that only the options have named may be a tunnel, so its absence proves nothing.
func (l *listener) hasLeft(named owners) bool {
	a := l.upstream.Load()
	if a == nil {
		return true
	}
	return !named.has(l.owner(), a) && (l.confirmed.Load() || len(named[a.normal()]) > 0)
}
