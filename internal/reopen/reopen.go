// Package reopen marks the listeners that a proxy.Server may close and open again, as it does while a broker is down.
// A user's ListenFunc gets no such calls, since it may hand out sockets that the process has inherited.
package reopen

import (
	"context"
	"io"
	"net"
	"syscall"
)

// A Listener comes from a function that can listen at its address again once it is closed.
type Listener struct {
	net.Listener
	// Hold keeps the system from handing out the port, even while the embedded listener is closed. It may be nil.
	Hold io.Closer
}

// Close closes the listener and releases its port.
func (l Listener) Close() error {
	if l.Hold != nil {
		l.Hold.Close()
	}
	return l.Listener.Close()
}

// Listen is like [net.ListenConfig.Listen] for TCP, but its result has the type [Listener].
// On Linux, that has a Hold unless the address leaves the port to the system.
func Listen(ctx context.Context, network, address string) (net.Listener, error) {
	var l Listener
	config := net.ListenConfig{Control: func(network, resolved string, _ syscall.RawConn) error {
		if l.Hold == nil { // package net tries again if Multipath TCP fails
			l.Hold = hold(network, resolved) // now, since no socket can be bound to a port that listens
		}
		return nil
	}}
	var err error
	if l.Listener, err = config.Listen(ctx, network, address); err != nil {
		if l.Hold != nil {
			l.Hold.Close()
		}
		return nil, err
	}
	return l, nil
}

// A ListenFunc is a function like [net.ListenConfig.Listen].
type ListenFunc = func(ctx context.Context, network, address string) (net.Listener, error)

// Allow returns a function like listen whose results have the type [Listener], without a Hold.
// It is for networks in memory.
func Allow(listen ListenFunc) ListenFunc {
	return func(ctx context.Context, network, address string) (net.Listener, error) {
		l, err := listen(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return Listener{Listener: l}, nil
	}
}

// Wrap returns wrap(l). If l is a [Listener], so is the result, and it has the same Hold.
func Wrap(l net.Listener, wrap func(net.Listener) net.Listener) net.Listener {
	if marked, ok := l.(Listener); ok {
		return Listener{wrap(marked.Listener), marked.Hold}
	}
	return wrap(l)
}
