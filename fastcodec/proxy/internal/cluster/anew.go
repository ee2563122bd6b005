// The responses that a Server parses and writes anew, since a Rewriter can't hide their addresses.

package cluster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"net"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// anew has the APIs with responses that aren't edited in place: those that may name
// controllers, and configs with addresses in their values.
// Each has its own pools of editors, so that a frequent API doesn't keep the memory of a rare one.
var anew = map[fastcodec.APIKey]*editors{
	fastcodec.DescribeQuorum:  {create: func() editor { return &quorumEditor{named: newOwners()} }},
	fastcodec.DescribeCluster: {create: func() editor { return &nodesEditor{named: newOwners()} }},
	fastcodec.DescribeConfigs: {create: func() editor { return new(configsEditor) }},
}

// editors has the unused editors of one API.
type editors struct {
	create       func() editor
	small, large sync.Pool
}

// poolFor returns the pool for a frame. There are two, so that small frames don't keep the memory of a large one.
func (all *editors) poolFor(frame []byte) *sync.Pool {
	if len(frame) > 256<<10 {
		return &all.large
	}
	return &all.small
}

// An editor has the memory to edit the responses of one API.
type editor interface {
	// edit returns a response without the addresses of nodes, or nil if the body has none.
	// The result refers to body, and is valid until the next call.
	edit(x *Cluster, body []byte, version int16) (fastcodec.Appender, error)
}

// WritesAnew reports whether Respond needs an API's responses even without edits. x may be nil.
func (x *Cluster) WritesAnew(key fastcodec.APIKey) bool { return x != nil && anew[key] != nil }

// HideConfigs is like Respond, for a response to DescribeConfigs in a proxy without a Cluster.
func HideConfigs(rewriter *rewrite.Rewriter, dst, frame []byte, ctx *rewrite.Context) ([]byte, bool, error) {
	var none *Cluster // a configsEditor needs none
	return none.writeAnew(rewriter, dst, frame, ctx)
}

// writeAnew is Respond for the APIs in anew. It replaces the addresses, and leaves the other edits to rewriter.
func (x *Cluster) writeAnew(rewriter *rewrite.Rewriter, dst, frame []byte, ctx *rewrite.Context) ([]byte, bool, error) {
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], ctx.Key, ctx.Version)
	if err != nil {
		return dst, false, err
	}
	unused := anew[ctx.Key].poolFor(frame)
	e, ok := unused.Get().(editor)
	if !ok {
		e = anew[ctx.Key].create()
	}
	defer unused.Put(e)
	response, err := e.edit(x, body, ctx.Version)
	if err != nil {
		return dst, false, err
	}
	if response == nil {
		return rewriter.Response(dst, frame, ctx)
	}
	out, err := appendWithBody(dst, frame, body, response, ctx.Version)
	if err != nil {
		return dst, false, err
	}
	written := pool.Get(len(out) - len(dst)) // a Rewriter can't write over its input
	defer pool.Put(written)
	written.Set(out[len(dst):])
	out, changed, err := rewriter.Response(out[:len(dst)], written.B, ctx)
	if err == nil && !changed {
		out = append(out[:len(dst)], written.B...)
	}
	return out, err == nil, err
}

// appendWithBody appends a copy of a frame with m in place of its body.
func appendWithBody(dst, frame, body []byte, m fastcodec.Appender, version int16) ([]byte, error) {
	out, err := m.AppendTo(append(dst, frame[:len(frame)-len(body)]...), version)
	if err == nil {
		binary.BigEndian.PutUint32(out[len(dst):], uint32(len(out)-len(dst)-fastcodec.SizePrefix))
	}
	return out, err
}

// A quorumEditor edits responses to DescribeQuorum. Without ports for controllers, it removes their listeners.
type quorumEditor struct {
	view  describequorum.Response
	data  describequorum.ResponseData
	named *owners
	texts fastcodec.Interner
}

func (e *quorumEditor) edit(x *Cluster, body []byte, version int16) (fastcodec.Appender, error) {
	if err := e.view.Parse(body, version); err != nil {
		return nil, err
	}
	e.view.BorrowTo(&e.data)
	if x.options.Controllers == (PortRange{}) {
		for i := range e.data.Nodes {
			e.data.Nodes[i].Listeners = nil
		}
		return &e.data, nil
	}
	e.named.reset()
	for _, node := range e.data.Nodes {
		for _, l := range node.Listeners {
			e.named.add(owner{node.NodeID, true}, address{e.texts.String(l.Host), int32(l.Port)})
		}
	}
	defer x.review(e.named)
	for _, node := range e.data.Nodes {
		for i := range node.Listeners {
			l := &node.Listeners[i]
			at := x.inherited(nodeListener{node.NodeID, e.texts.String(l.Name)}, e.named)
			host, port, err := x.controller(at, l.Host, int32(l.Port))
			if err != nil {
				return nil, err
			}
			l.Host, l.Port = host, uint16(port)
		}
	}
	return &e.data, nil
}

// A nodesEditor edits responses to DescribeCluster, which list either brokers or controllers.
type nodesEditor struct {
	view  describecluster.Response
	data  describecluster.ResponseData
	named *owners
	texts fastcodec.Interner
}

func (e *nodesEditor) edit(x *Cluster, body []byte, version int16) (fastcodec.Appender, error) {
	const ofControllers = 2
	if err := e.view.Parse(body, version); err != nil {
		return nil, err
	}
	e.view.BorrowTo(&e.data)
	controllers := e.data.EndpointType == ofControllers
	e.named.reset()
	for _, b := range e.data.Brokers {
		if len(b.Host) > 0 {
			e.named.add(owner{b.BrokerID, controllers}, address{e.texts.String(b.Host), b.Port})
		}
	}
	defer x.review(e.named)
	if controllers {
		return &e.data, e.editControllers(x)
	}
	return &e.data, e.editBrokers(x)
}

func (e *nodesEditor) editControllers(x *Cluster) (err error) {
	if x.options.Controllers == (PortRange{}) {
		e.data.Brokers = e.data.Brokers[:0]
	}
	for i := range e.data.Brokers {
		b := &e.data.Brokers[i]
		at := x.inherited(nodeListener{b.BrokerID, unnamedController}, e.named)
		if b.Host, b.Port, err = x.controller(at, b.Host, b.Port); err != nil {
			return err
		}
	}
	return nil
}

func (e *nodesEditor) editBrokers(x *Cluster) error {
	for i := range e.data.Brokers {
		b := &e.data.Brokers[i]
		if len(b.Host) == 0 {
			continue
		}
		at := nodeListener{node: b.BrokerID}
		l := x.find(at, b.Host, b.Port)
		if l == nil {
			err := x.add(brokerTargets(e.data.Brokers[i:]))
			if l = x.find(at, b.Host, b.Port); l == nil {
				return cmp.Or(err, net.ErrClosed)
			}
		}
		b.Host, b.Port = l.host, l.port
	}
	return nil
}

// brokerTargets returns those brokers that have an address.
func brokerTargets(brokers []describecluster.ResponseBrokerData) targets {
	all := targets{}
	for _, b := range brokers {
		if len(b.Host) > 0 {
			all[nodeListener{node: b.BrokerID}] = &address{string(b.Host), b.Port}
		}
	}
	return all
}

// unnamedController stands for the name of a controller's listener where only its address is known.
const unnamedController = "CONTROLLER"

// knownController returns the controller listener that at's node has at host and port. If none is known, it returns at.
func (x *Cluster) knownController(at nodeListener, host []byte, port int32) nodeListener {
	for known, l := range x.listeners.get() {
		if to := l.upstream.Load(); known.node == at.node && known.controller != "" && to != nil && to.is(host, port) {
			return known
		}
	}
	return at
}

// controller returns the address of the listener in front of a controller.
func (x *Cluster) controller(at nodeListener, host []byte, port int32) ([]byte, int32, error) {
	at = x.knownController(at, host, port)
	var err error
	if x.listeners.get()[at] == nil {
		err = x.add(targets{at: {string(host), port}})
	}
	l := x.find(at, host, port)
	if l == nil {
		return nil, 0, cmp.Or(err, net.ErrClosed)
	}
	l.confirmed.Store(true)
	return l.host, l.port, nil
}

// A configsEditor hides the values of configs that hold addresses, as brokers hide those of passwords.
type configsEditor struct {
	view describeconfigs.Response
	data describeconfigs.ResponseData
}

func (e *configsEditor) edit(_ *Cluster, body []byte, version int16) (fastcodec.Appender, error) {
	const broker = 4
	if err := e.view.Parse(body, version); err != nil {
		return nil, err
	}
	ofBroker := false
	for r := range e.view.Results().All() {
		ofBroker = ofBroker || r.ResourceType() == broker
	}
	if !ofBroker {
		return nil, nil // the configs of all topics would make a large struct
	}
	e.view.BorrowTo(&e.data)
	hidden := false
	for _, r := range e.data.Results {
		for i := range r.Configs {
			c := &r.Configs[i]
			if r.ResourceType != broker || !slices.ContainsFunc(addressConfigs, func(end string) bool { return bytes.HasSuffix(c.Name, []byte(end)) }) {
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
	return &e.data, nil
}

// addressConfigs are the ends of the names of broker configs that hold addresses.
var addressConfigs = []string{"listeners", "bootstrap.servers", "quorum.voters", "zookeeper.connect", "host.name"}
