package movetest

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// refuses reports whether a port refuses a connection. It sends nothing, so the Server dials no broker.
func (f *fleet) refuses(number int) bool {
	synctest.Wait()
	c, err := f.network.Dial(f.t.Context(), "tcp", port(number))
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// outage starts a Server for the brokers 1 and id, and stops the latter. Metadata then has the listed ones,
// and a client tries the stopped broker's port, which is returned.
func (f *fleet) outage(o proxy.ServerOptions, id int32, listed ...int32) (number int) {
	f.t.Helper()
	f.run(1, id)
	f.restart(o)
	all, err := f.list()
	f.check(err)
	_, told := node{id, all[id]}.hostPort()
	f.set([]int32{1}, listed)
	f.wantReceiver(int(told), nobody)
	return int(told)
}

func TestPortOfABrokerThatIsDownRefuses(t *testing.T) {
	for name, test := range map[string]struct {
		o  proxy.ServerOptions
		id int32
	}{
		"low id":     {id: 2},
		"wrapped id": {id: 102},
		"Map":        {proxy.ServerOptions{Map: map[int32]string{2: port(32767)}}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, func(t *testing.T, f *fleet) {
				number := f.outage(test.o, test.id, 1)
				for round := range 3 {
					time.Sleep(5 * time.Second) // the longest pause of franz-go
					if !f.refuses(number) || f.refuses(19101) {
						t.Fatalf("round %d: the stopped broker's port refuses: %v; the other one: %v", round, f.refuses(number), f.refuses(19101))
					}
					time.Sleep(3 * time.Second)
					f.wantReceiver(number, nobody)
				}
				f.server.Close()
				time.Sleep(time.Minute)
				if !f.refuses(number) {
					t.Error("the port opens after the Server has ended")
				}
			})
		})
	}
}

func TestPortOfTheOnlyBootstrapBrokerRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(fleet)
		f.rig = &rig{t: t, view: f.brokersFor, down: f.isDown}
		f.run(1, 102)
		f.start(proxy.ServerOptions{Bootstrap: []string{broker(102)}, Ports: proxy.PortRange{Low: 19100, High: 19199}})
		synctest.Wait()
		f.run(1)
		for round := range 3 {
			f.wantReceiver(19102, nobody)
			time.Sleep(5 * time.Second)
			if !f.refuses(19102) || f.refuses(19101) {
				t.Fatalf("round %d: the stopped broker's port refuses: %v; the other one: %v", round, f.refuses(19102), f.refuses(19101))
			}
			time.Sleep(3 * time.Second)
		}
		f.run(1, 102)
		f.wantReceiver(19102, broker(102))
	})
}

func TestPortOpensBeforeAResponseNamesItsBroker(t *testing.T) {
	for name, ask := range map[string]func(conn) error{
		"Metadata":        func(c conn) error { _, err := c.brokers(); return err },
		"FindCoordinator": conn.coordinator,
		"DescribeCluster": conn.describe,
		"Produce":         conn.produce,
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, func(t *testing.T, f *fleet) {
				if !f.refuses(f.outage(proxy.ServerOptions{}, 102, 1)) {
					t.Fatal("the port is open")
				}
				f.run(102, 1)
				f.check(ask(f.mustConnect(front, "me")))
				f.mustConnect(port(19102), "me")
			})
		})
	}
}

// The client has the news from another Server behind the same address.
func TestPortOpensWithoutMetadata(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.outage(proxy.ServerOptions{}, 2, 1)
		f.set([]int32{1, 2}, []int32{1})
		time.Sleep(7 * time.Second)
		synctest.Wait()
		f.wantReceiver(19102, broker(2))
	})
}

func TestPortStaysOpen(t *testing.T) {
	for name, outage := range map[string]func(*fleet) int{
		"Metadata has the broker": func(f *fleet) int { return f.outage(proxy.ServerOptions{}, 2, 1, 2) },
		"Metadata has no broker":  func(f *fleet) int { return f.outage(proxy.ServerOptions{}, 2) },
		"AnyPorts":                func(f *fleet) int { return f.outage(proxy.ServerOptions{Ports: proxy.AnyPorts}, 2, 1) },
		"ListenFunc":              func(f *fleet) int { return f.outage(proxy.ServerOptions{ListenFunc: f.network.Listen}, 2, 1) },
		"ephemeral port without a hold": func(f *fleet) int {
			return f.outage(proxy.ServerOptions{Ports: proxy.PortRange{Low: 32766, High: 32770}}, 2, 1)
		},
		"the broker answers again": func(f *fleet) int {
			f.outage(proxy.ServerOptions{}, 2)
			f.set([]int32{1, 2}, nil)
			f.mustConnect(port(19102), "me")
			f.set([]int32{1, 2}, []int32{1})
			f.connect(port(19150), "me") // an unknown broker makes the Server ask
			return 19102
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, func(t *testing.T, f *fleet) {
				number := outage(f)
				for range 70 {
					if f.refuses(number) {
						t.Fatal("the port refuses connections")
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

func TestPortThatAnotherProcessHasTakenIsTriedAgain(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.outage(proxy.ServerOptions{}, 2, 1)
		other, err := f.network.Listen(t.Context(), "tcp", port(19102))
		f.check(err)
		time.Sleep(time.Minute)
		if n := f.logged(`ERROR msg="a broker's port can't be opened again" address=` + port(19102)); n != 1 {
			t.Errorf("%d errors in the log, want 1", n)
		}
		f.set([]int32{1, 2}, []int32{1})
		other.Close()
		time.Sleep(2 * time.Second)
		f.wantReceiver(19102, broker(2))
	})
}
