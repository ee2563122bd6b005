package reopen

import (
	"errors"
	"net"
	"strconv"
	"syscall"
	"testing"
)

// isBound reports whether a socket without SO_REUSEADDR finds the address in use.
func isBound(t *testing.T, address string) bool {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 0) })
	}}
	l, err := config.Listen(t.Context(), "tcp", address)
	if err == nil {
		l.Close()
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

// freePort returns a port that is free at all addresses. One that is free at a single address
// can still have another program's closed connections at the others.
func freePort(t *testing.T) string {
	l, err := net.Listen("tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
}

func TestHoldHasTheAddressesOfItsListener(t *testing.T) {
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("no IPv6: ", err)
	}
	probe.Close()
	for host, want := range map[string]map[string]bool{
		"127.0.0.1": {"127.0.0.1": true, "127.0.0.2": false, "::1": false},
		"::1":       {"127.0.0.1": false, "::1": true},
		"0.0.0.0":   {"127.0.0.2": true, "::1": true},
		"::":        {"127.0.0.2": true, "::1": true},
		"":          {"127.0.0.2": true, "::1": true},
	} {
		t.Run(host, func(t *testing.T) {
			port := freePort(t)
			l, err := Listen(t.Context(), "tcp", net.JoinHostPort(host, port))
			if err != nil {
				t.Fatal(err)
			}
			l = Wrap(l, func(l net.Listener) net.Listener { return struct{ net.Listener }{l} })
			l.(Listener).Listener.Close()
			for other, bound := range want {
				if got := isBound(t, net.JoinHostPort(other, port)); got != bound {
					t.Errorf("%s is bound: %v, want %v", other, got, bound)
				}
			}
			l.Close()
			if isBound(t, net.JoinHostPort(host, port)) {
				t.Error("the port is still bound after Close")
			}
		})
	}
}

func TestFailedListenHoldsNothing(t *testing.T) {
	first, err := Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := first.Addr().String()
	if _, err := Listen(t.Context(), "tcp", address); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("error %v, want EADDRINUSE", err)
	}
	first.Close()
	if isBound(t, address) {
		t.Error("the port is still bound")
	}
}
