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

func TestContextThatEndsAfterTheLastResponseFailsNoShutdown(t *testing.T) {
	t.Parallel() // it mostly waits
	silent := request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...)
	for _, client := range []string{"idle", "acks 0"} {
		arrived := make(chan struct{})
		h := handle(fastcodec.Produce, func(r *Request) {
			if client == "idle" {
				r.Answer(&fastcodec.Raw{0, 0, 0, 0, 0, 0, 0, 0}) // no topics
			}
			close(arrived)
		})
		s, _ := startServer(t, ServerOptions{Options: Options{Handler: h}, Bootstrap: []string{"broker.test:1"},
			DialFunc: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				go io.Copy(io.Discard, far)
				return near, nil
			}})
		c := connect(t, s.Addr())
		if client == "idle" {
			c.Write(request(fastcodec.Produce, 7, 1, "me", produceBody(7, 1, "null")...))
		} else {
			c.Write(silent)
		}
		<-arrived
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Shutdown(ctx) }()
		io.ReadAll(c) // the proxy now waits for c to close
		cancel()
		// With acks 0, nothing shows that the broker has read the request.
		if err := <-done; (err != nil) != (client == "acks 0") {
			t.Errorf("%s: error %v", client, err)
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

func TestShutdownGivesUpOnlyResponsesThatCanBeAskedForAgain(t *testing.T) {
	of := func(key fastcodec.APIKey) []byte { return request(key, 1, 1, "me") }
	produce := func(acks int16) []byte {
		return request(fastcodec.Produce, 7, 2, "me", produceBody(7, acks, "null")...)
	}
	fetch, unread := request(fastcodec.Fetch, 12, 1, "me", 0), response(1, 0, 0, 0, 0)
	for name, test := range map[string]struct {
		requests, responses []byte // the client reads nothing
		ends                bool
	}{
		"JoinGroup":                  {of(fastcodec.JoinGroup), nil, true},
		"SyncGroup":                  {of(fastcodec.SyncGroup), nil, true},
		"Fetch":                      {fetch, nil, true},
		"stalled consumer":           {fetch, unread, true},
		"stalled producer":           {produce(1), response(2, emptyProduce1...), false},
		"ShareFetch":                 {request(fastcodec.ShareFetch, 1, 1, "me", 0), nil, false},
		"Produce after a Fetch":      {join(fetch, produce(1)), nil, false},
		"acks 0 after a Fetch":       {join(fetch, produce(0)), nil, false},
		"half a request after Fetch": {join(fetch, produce(1)[:6]), nil, true},
		"half a forwarded request":   {join(fetch, wholeBeat(2)[:20]), nil, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, front := net.Pipe()
			broker, back := net.Pipe()
			c := newProxy(t, Options{Observe: func(Exchange) {}}).newConn(t.Context(), front)
			done := make(chan error)
			go func() { done <- c.serve(t.Context(), func(context.Context) (net.Conn, error) { return back, nil }) }()
			go io.Copy(io.Discard, broker)
			client.Write(test.requests)
			synctest.Wait()
			if test.responses != nil {
				// The goroutine of requests would wait for a mutex, which stops the fake clock.
				c.drain()
				synctest.Wait()
				broker.Write(test.responses)
			}
			go c.shutDown(context.Background())
			if time.Sleep(time.Second); c.hasEnded() {
				t.Errorf("%s: the connection has ended after a second", name)
			}
			if time.Sleep(2 * time.Second); c.hasEnded() != test.ends {
				t.Errorf("%s: ended after 3 seconds: %t", name, !test.ends)
			}
			c.end(net.ErrClosed)
			if <-done; test.ends && c.mayHaveLost() {
				t.Errorf("%s: the shutdown would fail", name)
			}
		})
	}
}

func TestShutdownEndsWithoutAnErrorDuringARebalance(t *testing.T) {
	t.Parallel() // it mostly waits
	joined := make(chan struct{})
	b := startBroker(t, answers(func(key fastcodec.APIKey, _ int16, _ []byte) []byte {
		if key == fastcodec.JoinGroup {
			close(joined)
		}
		return nil
	}))
	s, _ := startServer(t, ServerOptions{Bootstrap: []string{b.Addr().String()}})
	connect(t, s.Addr()).Write(request(fastcodec.JoinGroup, 1, 1, "me"))
	<-joined
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Error(err)
	}
}
