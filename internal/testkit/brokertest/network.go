package brokertest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// Network connects dialers and listeners in memory, so it works in a synctest bubble. Its addresses
// are IP addresses with ports, and its connections are like those of Pipe. The zero value is ready to use.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	ports     uint16 // counts the ports that it has chosen
}

// bufferSize is the number of bytes that a connection of a Network buffers in each direction.
const bufferSize = 32 << 10

// at returns an address for the host. It chooses a port if that is 0.
func (n *Network) at(host netip.Addr, port uint16) net.Addr {
	if port == 0 {
		n.ports++
		port = 30000 + n.ports
	}
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(host, port))
}

// Listen is like net.ListenConfig.Listen.
func (n *Network) Listen(_ context.Context, _, address string) (net.Listener, error) {
	want, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{address: n.at(want.Addr(), want.Port()), conns: make(chan net.Conn)}
	if old := n.listeners[l.address.String()]; old != nil && old.open.Err() == nil {
		return nil, fmt.Errorf("listen %s: %w", address, syscall.EADDRINUSE)
	}
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
	}
	l.open, l.close = context.WithCancel(context.Background())
	n.listeners[l.address.String()] = l
	return l, nil
}

// Dial is like net.Dialer.DialContext. It returns when the listener has accepted the connection.
func (n *Network) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	n.mu.Lock()
	l, from := n.listeners[address], n.at(netip.AddrFrom4([4]byte{10, 255, 0, 1}), 0)
	n.mu.Unlock()
	if l != nil {
		near, far := newPipe(bufferSize, from, l.address)
		select {
		case l.conns <- far:
			return near, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-l.open.Done():
		}
	}
	return nil, &net.OpError{Op: "dial " + address, Err: syscall.ECONNREFUSED}
}

type listener struct {
	address net.Addr
	conns   chan net.Conn
	open    context.Context
	close   context.CancelFunc
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close()
	return nil
}
