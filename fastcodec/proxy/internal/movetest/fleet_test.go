package movetest

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A fleet is a rig whose brokers start and stop. Broker N is at bN:9092, and the bootstrap broker has no id.
type fleet struct {
	*rig
	server *proxy.Server

	mu       sync.Mutex
	running  []node
	listed   []node // in Metadata
	producer string // the address that got the latest Produce request
	log      strings.Builder
}

const (
	seed   = "seed:9092"
	nobody = ""
)

func broker(id int32) string { return fmt.Sprintf("b%d:9092", id) }

// port returns an address of the Server.
func port(number int) string { return fmt.Sprint(proxies, "0.1:", number) }

// withFleet runs a test in simulated time, without and with logins.
func withFleet(t *testing.T, test func(*testing.T, *fleet)) {
	for _, sasl := range []bool{false, true} {
		t.Run(fmt.Sprint("sasl=", sasl), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := new(fleet)
				f.rig = &rig{t: t, view: f.brokersFor, down: f.isDown, sasl: sasl}
				test(t, f)
			})
		})
	}
}

// run makes these brokers the only ones that run, and that Metadata names.
func (f *fleet) run(ids ...int32) { f.set(ids, ids) }

func (f *fleet) set(running, listed []int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running, f.listed = nodes("b#:9092", running...), nodes("b#:9092", listed...)
}

func (f *fleet) isDown(address string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return address != seed && !slices.ContainsFunc(f.running, func(n node) bool { return n.address == address })
}

func (f *fleet) brokersFor(q question) []node {
	f.mu.Lock()
	defer f.mu.Unlock()
	if q.key != fastcodec.Produce {
		return f.listed
	}
	f.producer = q.address
	if i := slices.IndexFunc(f.running, func(n node) bool { return n.address == q.address }); i >= 0 {
		return f.running[i:]
	}
	return f.listed
}

// Write takes the Server's log.
func (f *fleet) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.log.Write(p)
}

// logged returns how often the log has a text.
func (f *fleet) logged(text string) int {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Count(f.log.String(), text)
}

// restart ends the Server, if there is one, and starts another. Its Ports default to 19100-19199.
func (f *fleet) restart(o proxy.ServerOptions) {
	if f.server != nil {
		f.server.Close()
	}
	o.Ports = cmp.Or(o.Ports, proxy.PortRange{Low: 19100, High: 19199})
	o.Bootstrap, o.Logger = []string{seed}, slog.New(slog.NewTextHandler(f, nil))
	f.server = f.start(o)
	synctest.Wait()
}

// list returns the brokers that a new client is told.
func (f *fleet) list() (map[int32]string, error) {
	f.t.Helper()
	c := f.mustConnect(front, "me")
	defer c.Close()
	return c.brokers()
}

func (f *fleet) wantPorts(want map[int32]int) {
	f.t.Helper()
	got, err := f.list()
	if err != nil || len(got) != len(want) {
		f.t.Fatalf("Metadata has %v, %v; want the ports %v", got, err, want)
	}
	for id, number := range want {
		if got[id] != port(number) {
			f.t.Fatalf("broker %d is at %s, want port %d", id, got[id], number)
		}
	}
}

// wantReceiver checks which broker gets the records that a client sends to a port without asking for Metadata.
// The client tries twice, since a guest is dismissed once its broker is known.
func (f *fleet) wantReceiver(number int, want string) {
	f.t.Helper()
	for range 2 {
		if c, err := f.connect(port(number), "me"); err == nil {
			c.produce()
			c.Close()
		}
		synctest.Wait()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.producer != want {
		f.t.Fatalf("records for port %d reach %q, want %q", number, f.producer, want)
	}
	f.producer = nobody
}
