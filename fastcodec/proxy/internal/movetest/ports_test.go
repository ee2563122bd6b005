package movetest

import (
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func TestHighIDsWrapAround(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		ports := map[int32]int{0: 19100, 1001: 19101, 103: 19103, 4: 19104, 99: 19199, 1<<31 - 1: 19147}
		f.run(0, 1001, 103, 4, 99, 1<<31-1)
		f.restart(proxy.ServerOptions{})
		f.wantPorts(ports)
		for id, number := range ports {
			f.wantReceiver(number, broker(id))
			f.restart(proxy.ServerOptions{})
			f.wantReceiver(number, broker(id))
		}
	})
}

func TestAdvisedPortsSeparateTheUsualIDs(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		var ids []int32
		for _, first := range []int32{0, 100, 200, 300, 1000, 2000, 3000} {
			for i := range int32(8) {
				ids = append(ids, first+i)
			}
		}
		f.run(ids...)
		f.restart(proxy.ServerOptions{Ports: proxy.PortRange{Low: 19100, High: 19191}})
		if all, err := f.list(); err != nil || len(all) != 56 {
			t.Errorf("%d brokers, %v", len(all), err)
		}
	})
}

func TestWideRangeTakesHighIDs(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.run(1, 101, 1002)
		f.restart(proxy.ServerOptions{Ports: proxy.PortRange{Low: 19000, High: 19999}})
		f.wantPorts(map[int32]int{1: 19001, 101: 19101, 1002: 19002})
	})
}

func TestWrappedBrokerInOptions(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.set([]int32{1001}, nil)
		f.restart(proxy.ServerOptions{Brokers: map[int32]string{1001: broker(1001)}})
		f.wantReceiver(19101, broker(1001))
	})
}

func TestAdvertiseHasTheWrappedBrokersOwnID(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.run(101)
		f.restart(proxy.ServerOptions{Advertise: "b{node}.example:{port}"})
		if all, err := f.list(); all[101] != "b101.example:19101" {
			t.Error(all, err)
		}
	})
}

func (f *fleet) wantConflict(text string) {
	f.t.Helper()
	if all, err := f.list(); err == nil {
		f.t.Fatalf("two brokers need one port, and a client is told %v", all)
	}
	if err := f.server.PortConflict(); err == nil || !strings.Contains(err.Error(), text) || f.logged(text) == 0 {
		f.t.Fatalf("PortConflict returns %v, and the log has %q %d times", err, text, f.logged(text))
	}
}

func TestConflictNamesItsCure(t *testing.T) {
	const cure = "brokers 101 and 1 both need port 19101: give broker 1 a port outside Ports with Map (-map 1=HOST:PORT)"
	withFleet(t, func(t *testing.T, f *fleet) {
		f.run(101, 2)
		f.restart(proxy.ServerOptions{})
		f.wantPorts(map[int32]int{101: 19101, 2: 19102})
		healthy := f.mustConnect(port(19101), "me")

		f.run(1, 101, 2)
		f.wantConflict(cure)
		if err := f.mustConnect(front, "me").describe(); err == nil {
			t.Error("DescribeCluster names both brokers")
		}
		if err := f.mustConnect(front, "me").coordinator(); err == nil {
			t.Error("FindCoordinator names the broker without a port")
		}
		f.wantReceiver(19101, broker(101))
		f.check(healthy.ping())

		f.run(101, 2)
		f.wantPorts(map[int32]int{101: 19101, 2: 19102})
		f.check(f.server.PortConflict())

		f.run(1, 101, 2)
		f.restart(proxy.ServerOptions{Map: map[int32]string{1: port(19300)}})
		f.wantReceiver(19101, broker(101)) // before any client has asked for Metadata
		f.wantReceiver(19300, broker(1))
		f.wantPorts(map[int32]int{1: 19300, 101: 19101, 2: 19102})
	})
}

// A load balancer sends no clients to a proxy that isn't ready.
func TestConflictEndsWithoutClients(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.run(1)
		f.restart(proxy.ServerOptions{})
		f.wantPorts(map[int32]int{1: 19101})
		f.run(1, 101)
		f.wantConflict("brokers 1 and 101")
		lasts, ends := time.Hour, 6*time.Second
		if f.sasl { // the Server can't ask
			lasts, ends = 59*time.Second, 2*time.Second
		}
		time.Sleep(lasts)
		if f.server.PortConflict() == nil {
			t.Errorf("no conflict after %v", lasts)
		}
		f.run(1)
		time.Sleep(ends)
		f.check(f.server.PortConflict())
	})
}

// A new Server can't know which of the two its clients were told.
func TestContestedPortLeadsNowhereAfterRestart(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.run(1, 2, 101)
		f.restart(proxy.ServerOptions{})
		f.wantConflict("brokers 1 and 101")
		f.wantReceiver(19101, nobody)
		f.wantReceiver(19102, broker(2))
	})
}

func TestPortPassesOnOnceItsBrokerIsForgotten(t *testing.T) {
	for _, ids := range [][2]int32{{1, 101}, {101, 1}, {101, 201}} {
		withFleet(t, func(t *testing.T, f *fleet) {
			before, after := ids[0], ids[1]
			f.run(2, before)
			f.restart(proxy.ServerOptions{})
			f.wantPorts(map[int32]int{2: 19102, before: 19101})
			f.run(2, after)
			for minute := range 35 {
				f.list()
				if minute < 30 {
					f.wantReceiver(19101, nobody)
				}
				time.Sleep(time.Minute)
			}
			f.wantPorts(map[int32]int{2: 19102, after: 19101})
			f.wantReceiver(19101, broker(after))
		})
	}
}

func TestMapBesideTheSameRemainder(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.run(1, 101, 2)
		f.restart(proxy.ServerOptions{Map: map[int32]string{101: port(19300), 2: port(19102)}})
		f.wantPorts(map[int32]int{1: 19101, 101: 19300, 2: 19102})
		f.wantReceiver(19101, broker(1))
		f.wantReceiver(19300, broker(101))
		f.wantReceiver(19102, broker(2))
	})
}
