// Clusters in which no client is at a wrong broker, although responses seem to contradict each other.

package movetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// dice are seeded, and safe for concurrent use.
type dice struct {
	mu     sync.Mutex
	random *rand.Rand
}

func (d *dice) roll(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.random.IntN(n)
}

// A shape is a kind of cluster, and the way to it.
type shape struct {
	name      string
	bootstrap string
	view      view
	resolve   func(address string) string
	inner     int // proxies between the Server and the brokers
}

// seconds returns the simulated time, which begins at a full hour.
func seconds() int32 { return int32(time.Now().Unix() % 3600) }

func (q question) zone() int32 { return int32(q.clientID[len(q.clientID)-1]) % 3 }

// three is a cluster whose nodes 1 to 3 have addresses of one pattern.
func three(pattern string) view {
	return func(question) []node { return nodes(pattern, 1, 2, 3) }
}

// twoListeners is like three, but has the second pattern unless it is asked at port 9092.
func twoListeners(first, second string) view {
	return func(q question) []node {
		if strings.HasSuffix(q.address, ":9092") {
			return nodes(first, 1, 2, 3)
		}
		return nodes(second, 1, 2, 3)
	}
}

// byZone is a cluster that tells each zone two nodes of its own.
func byZone(pattern string) view {
	return func(q question) []node { return nodes(pattern, 1+q.zone(), 4+q.zone()) }
}

// lagging is like three, but half of its lists lack the node that has last restarted.
func lagging(d *dice, pattern string) view {
	return func(question) []node {
		all, down := nodes(pattern, 1, 2, 3), int(seconds()/20%3)
		if d.roll(2) == 0 {
			return slices.Delete(all, down, down+1)
		}
		return all
	}
}

// except is like usual, but answers one API by other.
func except(usual view, key fastcodec.APIKey, other view) view {
	return func(q question) []node {
		if q.key == key {
			return other(q)
		}
		return usual(q)
	}
}

// toRouter resolves all names to one IP address.
func toRouter(address string) string {
	if strings.HasPrefix(address, "10.") {
		return address
	}
	return "10.0.0.99" + address[strings.LastIndex(address, ":"):]
}

func shapes(d *dice) []shape {
	const own, shared, routed = "10.0.0.#:9092", "lb:9092", "b#.x:9092"
	return []shape{
		{name: "plain", bootstrap: "10.0.0.1:9092", view: three(own)},
		{name: "one address", bootstrap: shared, view: three(shared)},
		{name: "SNI router", bootstrap: "boot.x:9092", view: three(routed), resolve: toRouter},
		{name: "SNI router, lists lag", bootstrap: "boot.x:9092", view: lagging(d, routed), resolve: toRouter},
		{name: "two listeners", bootstrap: "10.0.0.1:9092,10.0.0.1:9093", view: twoListeners(own, "10.0.0.#:9093")},
		{name: "two listeners, one routed", bootstrap: "10.0.0.1:9092,boot.x:443", view: twoListeners(own, "b#.x:443"), resolve: toRouter},
		{name: "two listeners, both routed", bootstrap: "boot.x:9092,boot.x:443", view: twoListeners(routed, "b#.x:443"), resolve: toRouter},
		{name: "two listeners, one shared", bootstrap: "10.0.0.1:9092,lb:9093", view: twoListeners(own, "lb:9093")},
		{name: "two listeners, both shared", bootstrap: "lb:9092,lb:9093", view: twoListeners(shared, "lb:9093")},
		{name: "a list per zone, own addresses", bootstrap: shared, view: byZone(own)},
		{name: "a list per zone, one address", bootstrap: shared, view: byZone(shared)},
		{name: "a list per zone, one name in several spellings", bootstrap: "agents:9092", view: func(q question) []node {
			return nodes([]string{"Agents:9092", "aGents:9092", "agEnts:9092"}[q.zone()], 1+q.zone())
		}},
		{name: "one address, each node names only itself", bootstrap: shared, view: func(question) []node {
			return nodes(shared, int32(1+d.roll(3)))
		}},
		{name: "one address, lists lag", bootstrap: shared, view: lagging(d, shared)},
		{name: "one address, a new id every 10 s", bootstrap: shared, view: func(question) []node {
			n := seconds() / 10
			return nodes(shared, n, n+1, n+2)
		}},
		{name: "new addresses every 30 s, lists lag", bootstrap: "boot:9092", view: func(question) []node {
			return nodes(fmt.Sprintf("10.0.%d.#:9092", int(seconds()/30)+d.roll(2)), 1, 2, 3)
		}},
		{name: "only Metadata has IP addresses", bootstrap: "boot:9092", view: except(three("b#:9092"), fastcodec.Metadata, three(own)),
			resolve: func(address string) string { return strings.Replace(address, "b", "10.0.0.", 1) }},
		{name: "the coordinator has an id of its own", bootstrap: shared, view: func(q question) []node {
			if q.key == fastcodec.FindCoordinator {
				return nodes(shared, 999)
			}
			return nodes(shared, 0)
		}},
		{name: "the coordinator has an id of its own, at any broker", bootstrap: "boot:9092",
			view: except(three(own), fastcodec.FindCoordinator, func(question) []node {
				return nodes(fmt.Sprintf("10.0.0.%d:9092", 1+d.roll(3)), 999)
			})},
		{name: "coordinators at the load balancer", bootstrap: shared, view: except(three(own), fastcodec.FindCoordinator, three(shared))},
		{name: "DescribeCluster has a fenced broker at another's address", bootstrap: "boot:9092",
			view: except(three(own), fastcodec.DescribeCluster, func(question) []node {
				return append(nodes(own, 1, 2, 3), node{4, "10.0.0.2:9092"})
			})},
		{name: "through another proxy", bootstrap: "10.0.0.1:9092", view: three(own), inner: 1},
		{name: "through two proxies side by side", bootstrap: "10.0.0.1:9092", view: three(own), inner: 2},
	}
}

// start starts the brokers and Servers of a shape. Any node may be the coordinator or a new leader.
func (s shape) start(t *testing.T, d *dice) *rig {
	r := newRig(t, func(q question) []node {
		all := s.view(q)
		if q.key == fastcodec.FindCoordinator || q.key == fastcodec.Produce {
			return all[d.roll(len(all)):]
		}
		return all
	})
	r.resolve = s.resolve
	var inner []string
	for i := range s.inner {
		inner = append(inner, fmt.Sprintf("%s1.%d:9092", proxies, i+1))
		r.start(proxy.ServerOptions{Listen: inner[i], Bootstrap: []string{s.bootstrap}})
	}
	if inner != nil {
		s.bootstrap = strings.Join(inner, ",")
	}
	r.start(proxy.ServerOptions{Bootstrap: []string{s.bootstrap}})
	return r
}

// work is a client that keeps a connection to each listed node, and checks them all in each round.
// It returns an error once one has ended.
func work(r *rig, d *dice, clientID string, rounds int) error {
	first, err := r.connect(front, clientID)
	if err != nil {
		return err
	}
	conns := map[int32]conn{}
	refresh := func() error {
		ports, err := first.brokers()
		if err != nil {
			return err
		}
		maps.DeleteFunc(conns, func(id int32, c conn) bool { return ports[id] == "" && c.Close() == nil })
		for id, port := range ports {
			if _, ok := conns[id]; ok {
				continue
			}
			if conns[id], err = r.connect(port, clientID); err != nil {
				return err
			}
		}
		return nil
	}
	requests := []func() error{refresh, first.coordinator, first.produce, first.describe}
	for next := refresh; rounds > 0; rounds-- {
		if err := next(); err != nil {
			return err
		}
		time.Sleep(5 * time.Second)
		for id, c := range conns {
			if err := c.ping(); err != nil {
				return fmt.Errorf("node %d after %d s: %w", id, seconds(), err)
			}
		}
		next = requests[d.roll(len(requests))]
	}
	return nil
}

func TestHealthyClientsStay(t *testing.T) {
	rounds := testenv.Scale(24, 240) // of 5 s
	d := new(dice)
	for _, s := range shapes(d) {
		t.Run(s.name, func(t *testing.T) {
			d.random = rand.New(rand.NewPCG(1, 2))
			synctest.Test(t, func(t *testing.T) {
				r := s.start(t, d)
				var clients sync.WaitGroup
				for i := range 12 {
					time.Sleep(70 * time.Millisecond)
					clients.Go(func() {
						if err := work(r, d, fmt.Sprint("client", i), rounds); err != nil {
							t.Errorf("client %d: %v", i, err)
						}
					})
				}
				clients.Wait()
			})
		})
	}
}
