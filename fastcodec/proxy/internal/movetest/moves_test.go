package movetest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// stays connects a client to node 1, calls then, and checks that the client is still connected.
func stays(t *testing.T, v view, then func(r *rig, first conn)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, v)
		r.start(proxy.ServerOptions{Bootstrap: []string{"lb:9092"}})
		synctest.Wait()
		first := r.mustConnect(front, "zone-a")
		healthy := r.mustConnect(r.mustList(first)[1], "zone-a")
		then(r, first)
		time.Sleep(3 * time.Second) // for lookups
		if err := healthy.ping(); err != nil {
			t.Errorf("a healthy client was disconnected: %v", err)
		}
	})
}

func TestAnotherClientIsToldAnotherNode(t *testing.T) {
	stays(t, func(q question) []node {
		if q.clientID == "zone-b" {
			return nodes("lb:9092", 2)
		}
		return nodes("lb:9092", 1)
	}, func(r *rig, _ conn) {
		r.mustList(r.mustConnect(front, "zone-b"))
	})
}

func TestCoordinatorFromTheOtherListener(t *testing.T) {
	var second atomic.Bool // Metadata comes from the second listener
	stays(t, func(q question) []node {
		switch {
		case q.key == fastcodec.FindCoordinator:
			return nodes("lb:9092", 2)
		case second.Load():
			return nodes("b#:9093", 1, 2)
		}
		return nodes("lb:9092", 1, 2)
	}, func(r *rig, first conn) {
		second.Store(true)
		r.mustList(first)
		r.check(first.coordinator())
	})
}

// Node 2 has got the old address of node 1, and node 3 still tells the old addresses. docs/limits.md
// describes the result.
func TestStaleBrokerDisconnectsOnlyTheClientsOfAReusedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(q question) []node {
			if q.address == "b3:1" {
				return nodes("b#:1", 1, 2, 3)
			}
			return []node{{1, "b7:1"}, {2, "b1:1"}, {3, "b3:1"}}
		})
		r.start(proxy.ServerOptions{Bootstrap: []string{"b7:1"}})
		synctest.Wait()
		conns := map[int32]conn{}
		for id, port := range r.mustList(r.mustConnect(front, "a")) {
			conns[id] = r.mustConnect(port, "a")
		}
		r.mustList(conns[3])
		synctest.Wait()
		for id, c := range conns {
			if err := c.ping(); (err != nil) != (id == 2) {
				t.Errorf("the client of node %d: %v", id, err)
			}
		}
	})
}

// A Server has room for 1,000 brokers, and forgets one that responses haven't named for 30 minutes.
func TestFullTableOfBrokersEmpties(t *testing.T) {
	for name, sasl := range map[string]bool{"lookups": false, "SASL": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lowest atomic.Int32
				r := newRig(t, func(question) (all []node) {
					for i := range int32(100) {
						all = append(all, node{lowest.Load() + i, "lb:9092"})
					}
					return all
				})
				r.sasl = sasl
				r.start(proxy.ServerOptions{Bootstrap: []string{"lb:9092"}})
				for ; lowest.Load() < 1000; lowest.Add(100) {
					r.mustList(r.mustConnect(front, "a"))
				}
				time.Sleep(30 * time.Second) // so that no request coincides with the Server's own work, once per minute
				for minute := range 35 {
					_, err := r.mustConnect(front, "a").brokers()
					if minute <= 30 && err == nil || minute > 32 && err != nil {
						t.Fatalf("after %d minutes, Metadata returns the error %v", minute, err)
					}
					time.Sleep(time.Minute)
				}
			})
		})
	}
}
