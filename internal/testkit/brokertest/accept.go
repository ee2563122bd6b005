package brokertest

import (
	"net"
	"syscall"
	"testing"
)

// A failingListener fails at its first Accept, and is closed at the second.
type failingListener struct {
	net.Listener
	accepts int
}

func (l *failingListener) Accept() (net.Conn, error) {
	l.accepts++
	if l.accepts == 1 {
		return nil, syscall.EMFILE
	}
	return nil, net.ErrClosed
}

// CheckAcceptLoop checks that serve outlasts a lack of file descriptors, and returns once its listener is closed.
func CheckAcceptLoop(t testing.TB, serve func(net.Listener)) {
	t.Helper()
	var l failingListener
	serve(&l)
	if l.accepts != 2 {
		t.Errorf("%d calls of Accept, want 2", l.accepts)
	}
}
