// Random histories of brokers that restart at each other's addresses, as pods do.

package movetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// pods are four brokers at five addresses, which all tell the same list.
type pods struct {
	*rig
	random *rand.Rand
	links  []link

	mu      sync.Mutex
	running []node
	dialed  string // the last address of a pod that the Server has dialed
}

// A link is a client's connection to the port of a node.
type link struct {
	conn
	meant   int32
	reached string // empty for the bootstrap broker
}

func (p *pods) list(question) []node {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.running)
}

func (p *pods) noteDial(address string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if strings.HasPrefix(address, "pod") {
		p.dialed = address
	}
	return address
}

func (p *pods) index(id int32) int {
	return slices.IndexFunc(p.running, func(n node) bool { return n.id == id })
}

func (p *pods) inUse(address string) bool {
	return slices.ContainsFunc(p.running, func(n node) bool { return n.address == address })
}

// toggle starts a broker at a free address, or stops it unless it is the last one.
func (p *pods) toggle(id int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch i := p.index(id); {
	case i < 0:
		free := slices.DeleteFunc(nodes("pod#:1", 1, 2, 3, 4, 5), func(n node) bool { return p.inUse(n.address) })
		p.running = append(p.running, node{id, free[p.random.IntN(len(free))].address})
	case len(p.running) > 1:
		p.links = slices.DeleteFunc(p.links, func(l link) bool { return l.reached == p.running[i].address && l.Close() == nil })
		p.running = slices.Delete(p.running, i, i+1)
	}
	p.random.Shuffle(len(p.running), func(i, j int) { p.running[i], p.running[j] = p.running[j], p.running[i] }) // for another coordinator
}

// link connects a client to the port of a node, and keeps it if a broker runs where it has arrived.
func (p *pods) link(id int32, port string) {
	p.mu.Lock()
	p.dialed = ""
	p.mu.Unlock()
	c, err := p.connect(port, "a")
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && (p.dialed == "" || p.inUse(p.dialed)) {
		p.links = append(p.links, link{c, id, p.dialed})
	}
}

// play runs a history, and checks its clients once all brokers run again. It returns how many of
// them had reached a wrong broker.
func play(t *testing.T, seed uint64, sasl bool) (wrong int) {
	p := &pods{random: rand.New(rand.NewPCG(seed, 0)), running: nodes("pod#:1", 1, 2, 3, 4)}
	p.rig = newRig(t, p.list)
	p.resolve, p.sasl = p.noteDial, sasl
	p.start(proxy.ServerOptions{Bootstrap: []string{"seed:1"}})
	first := p.mustConnect(front, "a")
	ports := p.mustList(first)
	for range 60 {
		switch id := 1 + p.random.Int32N(4); p.random.IntN(8) {
		case 0, 1, 2:
			p.toggle(id)
		case 3:
			p.mustList(first)
		case 4:
			p.check(first.coordinator())
		default:
			p.link(id, ports[id])
		}
		time.Sleep(300 * time.Millisecond)
		synctest.Wait()
	}
	for id := int32(1); id <= 4; id++ {
		if p.index(id) < 0 {
			p.toggle(id)
		}
	}
	p.mustList(first)
	time.Sleep(3 * time.Second)
	for _, l := range p.links {
		want := p.running[p.index(l.meant)].address
		if l.reached != want {
			wrong++
		}
		if err := l.ping(); (err == nil) != (l.reached == want) {
			t.Errorf("seed %d: node %d is at %s, and its client at %q gets the error %v", seed, l.meant, want, l.reached, err)
		}
	}
	return wrong
}

func TestExactlyTheClientsAtAWrongPodAreDisconnected(t *testing.T) {
	seeds := uint64(testenv.Scale(20, 1000))
	for _, sasl := range []bool{false, true} {
		t.Run(fmt.Sprint("SASL=", sasl), func(t *testing.T) {
			wrong := 0
			for seed := range seeds {
				synctest.Test(t, func(t *testing.T) { wrong += play(t, seed, sasl) })
			}
			if wrong == 0 {
				t.Error("no client has reached a wrong broker, so the histories show nothing")
			}
			t.Logf("%d clients had reached a wrong broker", wrong)
		})
	}
}
