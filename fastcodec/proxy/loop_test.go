// Setups that only look as if the Server connected to itself.

package proxy

import (
	"context"
	"errors"
	"net"
	"testing"
)

func TestBrokerThatIsDownUnderSplitDNSIsNotReportedAsALoop(t *testing.T) {
	b := startMovable(t, "public.test")
	o := b.options()
	o.Advertise = "public.test:1"
	o.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == "public.test:1" {
			return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
		}
		return b.dial(ctx, network, address)
	}
	_, log := startServer(t, o)
	if wantHangUp(t, connect(t, portOf(t, log, "")), askVersionsV0); log.count("this proxy") > 0 {
		t.Error("the log reports a loop")
	}
}

// wildcardListener claims to listen at all addresses.
type wildcardListener struct {
	net.Listener
	port int
}

func (l wildcardListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6unspecified, Port: l.port} }

// macOS and Windows let a broker have 127.0.0.1:9092 beside a proxy at :9092.
func TestBrokerOnLoopbackAtThePortOfAWildcardListenerIsReached(t *testing.T) {
	b := startMovable(t, "broker.test")
	o := b.options()
	o.ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error) {
		l, err := listenAnywhere(ctx, network, address)
		return wildcardListener{l, b.Addr().(*net.TCPAddr).Port}, err
	}
	s, _ := startServer(t, o)
	ask(t, connect(t, s.first.(wildcardListener).Listener.Addr()), askVersionsV0)
}

func TestWildcardListenerAsBootstrapAddressIsRefusedAtTheFirstDial(t *testing.T) {
	var n testNetwork
	o := ServerOptions{Options: Options{SASL: true}, Bootstrap: []string{"self.test:1"}, DialFunc: n.dial}
	o.ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error) {
		l, err := listenAnywhere(ctx, network, address)
		if err != nil {
			return nil, err
		}
		n.hosts.Store("self.test:1", l.Addr())
		return wildcardListener{l, l.Addr().(*net.TCPAddr).Port}, nil
	}
	s, log := startServer(t, o)
	wantHangUp(t, connect(t, s.first.(wildcardListener).Listener.Addr()), askVersionsV0)
	eventually(t, "a log line", func() bool { return log.count("a bootstrap address is this proxy") == 1 })
	if dials := n.dials.Load(); dials != 2 {
		t.Errorf("%d dials, want the client's and a probe", dials)
	}
}
