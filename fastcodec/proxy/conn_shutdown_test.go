// What only the proxy has at a stop. The table in internal/endtest has the stops that it shares with a relay's Link.

package proxy

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestConnectionThatEndsForItsOwnReasonFailsNoShutdown(t *testing.T) {
	t.Parallel() // it mostly waits
	for _, reason := range []string{"earlier panic", "refusal", "client left"} {
		called, release := make(chan *Session, 1), make(chan struct{})
		h := handle(fastcodec.Heartbeat, func(r *Request) {
			if r.Value == nil {
				r.Value = true
				called <- r.Session()
			}
			switch reason {
			case "earlier panic":
				panic("bug")
			case "refusal":
				<-release
				r.Close(nil)
			default:
				r.Hold()
			}
		})
		s, _ := startServer(t, ServerOptions{Options: Options{Handler: h}})
		c := connect(t, s.Addr())
		c.Write(bytes.Repeat(request(fastcodec.Heartbeat, 0, 1, "me"), 3))
		session := <-called
		if reason == "earlier panic" {
			io.ReadAll(c) // the proxy lingers until c is closed
		}
		done := make(chan error)
		go func() { done <- s.Shutdown(context.Background()) }()
		eventually(t, "the shutdown has begun", func() bool { return session.drain.asked.Load() || session.Context().Err() != nil })
		close(release)
		c.CloseWrite()
		if err := <-done; err != nil {
			t.Errorf("%s: %v", reason, err)
		}
	}
}

func TestFailedConnectionStopsAWriteToTheBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openEnds(t, newProxy(t, Options{Edits: hideAddresses}), func(*testing.T) (net.Conn, net.Conn) {
			outer, inner := net.Pipe()
			return outer, halfClosing{inner}
		})
		e.client.Write(request(fastcodec.Heartbeat, 0, 1, "me"))
		synctest.Wait()
		e.broker.Write(response(99))
		synctest.Wait()
		if got, _ := io.ReadAll(e.broker); len(got) > 0 {
			t.Errorf("the broker got %x while the client's input was being discarded", got)
		}
	})
}

func TestShutdownForwardsWhatItHasReadOrFails(t *testing.T) {
	t.Parallel() // it mostly waits
	one := request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...)
	sent := bytes.Repeat(one, 20)
	for _, during := range []string{"Hold", "dial", "last frame", "failing dial", "further requests"} {
		waits, release, got := make(chan struct{}), make(chan struct{}), make(chan []byte, 1)
		hold := !strings.HasSuffix(during, "dial")
		h := handle(fastcodec.Produce, func(r *Request) {
			if hold {
				resume := r.Hold()
				hold = false
				go func() { close(waits); <-release; resume() }()
			}
		})
		s, _ := startServer(t, ServerOptions{Options: Options{Handler: h}, Bootstrap: []string{"broker.test:1"},
			DialFunc: func(context.Context, string, string) (net.Conn, error) {
				if strings.HasSuffix(during, "dial") {
					<-release
				}
				if during == "failing dial" {
					return nil, io.ErrClosedPipe
				}
				near, far := net.Pipe()
				go func() {
					if all, _ := io.ReadAll(far); bytes.HasPrefix(all, one) {
						got <- all
					}
				}()
				return near, nil
			}})
		c, first, rest := connect(t, s.Addr()), sent, []byte(nil)
		switch during {
		case "last frame":
			first, rest = sent[:len(sent)-5], sent[len(sent)-5:]
		case "further requests":
			first, rest = sent[:len(one)], sent[len(one):]
		}
		served := func(ok func(*conn) bool) func() bool {
			return func() bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return slices.ContainsFunc(slices.Collect(maps.Keys(s.conns)), ok)
			}
		}
		if c.Write(first); !strings.HasSuffix(during, "dial") {
			<-waits
		}
		eventually(t, "the request is read", served(func(c *conn) bool { return c.begun.Load() }))
		done := make(chan error)
		go func() { done <- s.Shutdown(t.Context()) }()
		eventually(t, "the shutdown has begun", served(func(c *conn) bool { return c.session.drain.asked.Load() }))
		c.Write(rest)
		close(release)
		io.ReadAll(c)
		c.Close()
		if err := <-done; (err != nil) != (during == "failing dial") {
			t.Errorf("%s: Shutdown returned %v", during, err)
		} else if err == nil {
			equal(t, during, <-got, sent)
		}
	}
}

func TestShutdownForwardsAPausedRequestAndThoseReadWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(t, asSidecar(Options{Handler: handle(fastcodec.Heartbeat, func(r *Request) {
			if r.Value == nil {
				r.Value = "held"
				time.AfterFunc(3*time.Second, r.Hold())
			}
		})}))
		client, front := brokertest.Pipe(1 << 20)
		broker, back := brokertest.Pipe(1 << 20)
		go p.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) { return back, nil })
		sent := join(wholeBeat(1), wholeBeat(2))
		client.Write(sent)
		synctest.Wait()
		begun, done := time.Now(), make(chan error)
		go func() { done <- p.Shutdown(t.Context()) }()
		expectBytes(t, broker, sent)
		answers := join(response(1, beaten...), response(2, beaten...))
		carry(t, broker, client, answers, answers)
		if err := <-done; err != nil || time.Since(begun) > 8*time.Second {
			t.Errorf("Shutdown returns %v after %v", err, time.Since(begun))
		}
	})
}
