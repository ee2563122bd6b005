package account

import (
	"context"
	"net"
	"testing"
)

type login struct {
	Login
	expired bool
}

func (l *login) Expire() { l.expired = true }

// A socket can't be compared with ==.
type socket struct {
	net.Conn
	ports []int
}

func (s socket) LocalAddr() net.Addr  { return &net.TCPAddr{Port: s.ports[0]} }
func (s socket) RemoteAddr() net.Addr { return &net.TCPAddr{Port: s.ports[1]} }

func between(ports ...int) net.Conn { return socket{ports: ports} }

type wrapper struct{ net.Conn }

func TestTakeReturnsOnlyTheLoginOfTheResult(t *testing.T) {
	pipe, otherPipe := net.Pipe()
	for name, x := range map[string]struct {
		offered, result net.Conn
		taken           bool
	}{
		"same addresses":     {between(1, 2), between(1, 2), true},
		"wrapped":            {between(1, 2), wrapper{between(1, 2)}, true},
		"same pipe":          {pipe, pipe, true},
		"another pipe":       {pipe, otherPipe, false},
		"another peer":       {between(1, 2), between(1, 3), false},
		"another connection": {between(1, 2), between(3, 2), false},
		"failed dial":        {between(1, 2), nil, false},
	} {
		var logins Logins
		var slower, own, late login
		ctx := logins.Context(t.Context())
		Offer(ctx, between(8, 9), &slower)
		Offer(ctx, x.offered, &own)
		got := logins.Take(x.result)
		Offer(ctx, x.offered, &late)
		if (got == &own) != x.taken || (got != nil) != x.taken || own.expired == x.taken {
			t.Errorf("%s: got %v, and the login is %+v", name, got, own)
		}
		if !slower.expired || !late.expired {
			t.Errorf("%s: other logins don't expire: %+v, %+v", name, slower, late)
		}
	}
}

func TestLoginWithoutAProxyExpires(t *testing.T) {
	var l login
	Offer(context.Background(), between(1, 2), &l)
	if !l.expired {
		t.Error("it doesn't")
	}
}
