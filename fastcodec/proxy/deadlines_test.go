package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// withoutDeadlines is like a channel of SSH, which has CloseWrite but no deadlines.
type withoutDeadlines struct{ staysOpen }

func (withoutDeadlines) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (withoutDeadlines) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (withoutDeadlines) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }

// The broker never closes, and nothing can interrupt a read from it.
func TestBrokerWithoutDeadlinesIsLeftAfterAcks0(t *testing.T) {
	endAfterAcks0(t, false, func() (broker, back net.Conn) {
		broker, back = net.Pipe()
		return broker, withoutDeadlines{staysOpen{back}}
	})
}

// endAfterAcks0 checks that a connection with acks 0 ends, for each reason to end it. connect returns
// the broker's end and the proxy's.
func endAfterAcks0(t *testing.T, closesAtEOF bool, connect func() (broker, back net.Conn)) {
	closes := handle(fastcodec.LeaveGroup, func(r *Request) { r.Close(nil) })
	for name, x := range map[string]struct {
		end  func(c *conn, client net.Conn)
		want error
	}{
		"the client leaves": {func(_ *conn, client net.Conn) { client.(halfCloser).CloseWrite() }, nil},
		"shutdown":          {func(c *conn, _ net.Conn) { c.drain() }, nil},
		"a Handler closes":  {func(_ *conn, client net.Conn) { client.Write(request(fastcodec.LeaveGroup, 0, 3, "me")) }, ErrRefused},
	} {
		for _, owes := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, request in flight: %t", name, owes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					client, front := halfClosingPipe()
					broker, back := connect()
					c := newProxy(t, Options{Edits: hideAddresses, Handler: closes}).newConn(t.Context(), front)
					defer c.end(nil)
					result := make(chan error, 1)
					go func() {
						result <- c.serve(t.Context(), func(context.Context) (net.Conn, error) { return back, nil })
					}()
					carry(t, client, broker, withAcks0(1), withAcks0(1))
					if owes {
						carry(t, client, broker, beatOf(2), beatOf(2))
					}
					x.end(c, client)
					time.Sleep(lingerMost)
					if owes {
						carry(t, broker, client, response(2, beaten...), response(2, beaten...))
					}
					if closesAtEOF {
						go func() {
							io.Copy(io.Discard, broker)
							broker.Close()
						}()
					}
					select {
					case err := <-result:
						if !errors.Is(err, x.want) {
							t.Errorf("%v, want %v", err, x.want)
						}
					case <-time.After(owedMost):
						t.Error("the connection doesn't end")
					}
				})
			})
		}
	}
}

// ignoresDeadlines is like a wrapper whose methods for deadlines do nothing.
type ignoresDeadlines struct{ closesWriter }

func (ignoresDeadlines) SetDeadline(time.Time) error      { return nil }
func (ignoresDeadlines) SetReadDeadline(time.Time) error  { return nil }
func (ignoresDeadlines) SetWriteDeadline(time.Time) error { return nil }

// The broker closes at the end of its input, once it has answered. Nothing else can interrupt a read from it.
func TestBrokerWithIgnoredDeadlinesIsLeftAfterAcks0(t *testing.T) {
	endAfterAcks0(t, true, func() (broker, back net.Conn) {
		back, broker = halfClosingPipe()
		return broker, ignoresDeadlines{back.(closesWriter)}
	})
}

// halfClosingPipe is like net.Pipe, but the first end has CloseWrite.
func halfClosingPipe() (net.Conn, net.Conn) {
	sends, receives := net.Pipe()
	reads, writes := net.Pipe()
	return closesWriter{twoPipes{reads, sends}}, twoPipes{receives, writes}
}

// twoPipes reads from one connection and writes to another.
type twoPipes struct {
	net.Conn
	out io.WriteCloser
}

func (p twoPipes) Write(b []byte) (int, error) { return p.out.Write(b) }
func (p twoPipes) Close() error                { return errors.Join(p.Conn.Close(), p.out.Close()) }

type closesWriter struct{ twoPipes }

func (p closesWriter) CloseWrite() error { return p.out.Close() }
