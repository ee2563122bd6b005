package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

func overWrappedTLS(t *testing.T) (net.Conn, net.Conn) {
	return connectTLS(t, tls.VersionTLS13, BeneathTLS)
}

func TestBeneathTLSJoinsFiveRequests(t *testing.T) {
	twice := func(c net.Conn) net.Conn { return BeneathTLS(BeneathTLS(c)) }
	for _, beneath := range []func(net.Conn) net.Conn{BeneathTLS, twice} {
		f := openFront(t, tls.VersionTLS13, beneath)
		requests := [][]byte{beatOf(1), beatOf(2), beatOf(3), beatOf(4), beatOf(5)}
		f.client.below.Write(f.client.each(requests...))
		expectOneWrite(t, f.broker, join(requests...))
	}
}

func TestBeneathTLSTakesTheResultOfAFailedDial(t *testing.T) {
	if got := BeneathTLS(nil); got != nil {
		t.Errorf("got %v, want nil", got)
	}
	BeneathTLS((*net.TCPConn)(nil)) // must not panic
}

func TestBeneathTLSWithoutTLSKeepsHalfClosing(t *testing.T) {
	e := openEnds(t, newProxy(t, Options{Edits: hideAddresses}), func(t *testing.T) (net.Conn, net.Conn) {
		far, near := overTCP(t)
		return far, BeneathTLS(near)
	})
	carry(t, e.client, e.broker, beatOf(1), beatOf(1))
	e.client.(halfCloser).CloseWrite()
	if _, err := e.broker.Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the broker reads %v, want EOF", err)
	}
	carry(t, e.broker, e.client, response(1, beaten...), response(1, beaten...))
}

// Only a *tls.Conn gives a principal.
func TestBeneathTLSAboveTLSHidesNothing(t *testing.T) {
	_, secure := overTLS(t)
	c := newProxy(t, Options{}).newConn(context.Background(), BeneathTLS(secure))
	defer c.end(nil)
	if c.session.client != secure {
		t.Errorf("the session has a %T", c.session.client)
	}
}

func TestBeneathTLSAllowsConcurrentCalls(t *testing.T) {
	const goroutines, size = 4, 4 << 20 // more than a socket buffers
	from, to := overTCP(t)
	from, to = BeneathTLS(from), BeneathTLS(to)
	var writers, readers sync.WaitGroup
	var got [goroutines]atomic.Int64
	for i := range byte(goroutines) {
		writers.Go(func() { from.Write(bytes.Repeat([]byte{i}, size)) })
		readers.Go(func() {
			all, _ := io.ReadAll(to)
			for writer := range byte(goroutines) {
				got[writer].Add(int64(bytes.Count(all, []byte{writer})))
			}
		})
	}
	writers.Wait()
	from.Close()
	readers.Wait()
	for writer := range got {
		if n := got[writer].Load(); n != size {
			t.Errorf("%d bytes of writer %d have arrived, want %d", n, writer, size)
		}
	}
}
