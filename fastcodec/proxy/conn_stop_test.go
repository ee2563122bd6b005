// Proxy.Shutdown, and the ends that ServeConn shares with a Link. The clock is fake.

package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/stop"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A stoppable is a call of ServeConn between two buffered pipes. client and broker are their far ends.
type stoppable struct {
	proxy          *Proxy
	client, broker net.Conn
	result         chan error
	cancel         context.CancelFunc
}

// serveStoppable calls ServeConn. Its dial takes the given time.
func serveStoppable(t *testing.T, p *Proxy, dialTime time.Duration) stoppable {
	client, front := brokertest.Pipe(1 << 20)
	broker, back := brokertest.Pipe(1 << 20)
	ctx, cancel := context.WithCancel(t.Context())
	s := stoppable{p, client, broker, make(chan error, 1), cancel}
	go func() {
		s.result <- p.ServeConn(ctx, front, func(ctx context.Context) (net.Conn, error) {
			select {
			case <-time.After(dialTime):
				return back, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		})
	}()
	synctest.Wait()
	return s
}

// serveOverTLS12 is like serveStoppable, for a broker with TLS 1.2.
func serveOverTLS12(t *testing.T) stoppable {
	client, front := brokertest.Pipe(1 << 20)
	far, back := brokertest.Pipe(1 << 20)
	config := brokertest.TLS(t)
	config.ServerName, config.MaxVersion = "127.0.0.1", tls.VersionTLS12
	s := stoppable{proxy: newProxy(t, Options{}), client: client, broker: tls.Server(far, config), result: make(chan error, 1)}
	go func() {
		s.result <- s.proxy.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) { return tls.Client(back, config), nil })
	}()
	return s
}

// shutDown begins a Shutdown. The result waits for it, and checks its error and how long it took.
func (s stoppable) shutDown(t *testing.T) (check func(want error, most time.Duration)) {
	synctest.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var took time.Duration
	done := make(chan error, 1)
	go func() {
		defer cancel()
		begun := time.Now()
		err := s.proxy.Shutdown(ctx)
		took = time.Since(begun)
		done <- err
	}()
	synctest.Wait()
	return func(want error, most time.Duration) {
		t.Helper()
		if err := <-done; !errors.Is(err, want) || took > most {
			t.Errorf("Shutdown returns %v after %v; want %v within %v", err, took, want, most)
		}
	}
}

// received makes the broker read until the end and close. The channel gets what it has read.
func (s stoppable) received() <-chan []byte {
	got := make(chan []byte, 1)
	go func() {
		all, _ := io.ReadAll(s.broker)
		s.broker.Close()
		got <- all
	}()
	return got
}

func expectReset(t *testing.T, client net.Conn) {
	t.Helper()
	if _, err := io.ReadAll(client); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the client reads %v, want a reset", err)
	}
}

// withAndWithoutFunctions runs f in a bubble, with a Proxy that streams requests and with one that holds them.
func withAndWithoutFunctions(t *testing.T, f func(*testing.T, *Proxy)) {
	for name, o := range map[string]Options{"streamed": {}, "held": {Handler: handle(AnyAPI, func(*Request) {})}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { f(t, newProxy(t, asSidecar(o))) })
		})
	}
}

func TestStopAnswersEarlierRequestsAndDropsLaterOnes(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeBeat(1), wholeBeat(1))
		check := s.shutDown(t)
		got := s.received()
		s.client.Write(wholeBeat(2))
		carry(t, s.broker, s.client, response(1, beaten...), response(1, beaten...))
		answered := time.Now()
		if rest, err := io.ReadAll(s.client); len(rest) > 0 || err != nil || time.Since(answered) < 100*time.Millisecond {
			t.Errorf("%v after its response, the client reads %x, %v", time.Since(answered), rest, err)
		}
		s.client.Close()
		check(nil, time.Second/2)
		equal(t, "later requests", <-got, nil)
		if err := <-s.result; err != nil {
			t.Error(err)
		}
	})
}

func TestStopForwardsAcks0UntilTheProducerCloses(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeBeat(1), wholeBeat(1))
		carry(t, s.broker, s.client, response(1, beaten...), response(1, beaten...))
		check := s.shutDown(t)
		got := s.received()
		for range 10 {
			for _, b := range join(wholeBeat(2), wholeAcks0(3)) {
				s.client.Write([]byte{b})
				time.Sleep(10 * time.Millisecond)
			}
		}
		s.client.Close()
		check(nil, 10*time.Second)
		equal(t, "later requests", <-got, bytes.Repeat(wholeAcks0(3), 10))
	})
}

func TestStopWaitsForALargeRequestThatArrivesSlowly(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeAcks0(1), wholeAcks0(1))
		check := s.shutDown(t)
		got := s.received()
		large := request(fastcodec.Produce, 7, 2, "me", append([]byte{0xff, 0xff}, make([]byte, 5000)...)...)
		for piece := range slices.Chunk(large, 100) {
			s.client.Write(piece)
			time.Sleep(100 * time.Millisecond)
		}
		s.client.Close()
		check(nil, 10*time.Second)
		equal(t, "request", <-got, large)
	})
}

func TestStopClosesASilentClient(t *testing.T) {
	for _, sent := range [][]byte{wholeBeat(1), wholeAcks0(1)} {
		withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
			s := serveStoppable(t, p, 0)
			carry(t, s.client, s.broker, sent, sent)
			s.broker.Write(response(1, beaten...))
			s.received()
			s.shutDown(t)(nil, 1500*time.Millisecond)
			if err := <-s.result; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestStopReportsAProducerThatNeverReads(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeAcks0(1), wholeAcks0(1))
		check := s.shutDown(t)
		got := s.received()
		written := 0
		for err := error(nil); err == nil; written++ {
			_, err = s.client.Write(wholeAcks0(2))
			time.Sleep(30 * time.Millisecond)
		}
		check(stop.ErrStillSending, 11*time.Second)
		if lost := written - len(<-got)/len(wholeAcks0(2)); lost > 2 { // TCP reports a close at the second write
			t.Errorf("%d of %d requests are lost", lost, written)
		}
	})
}

// The process ends after its Shutdown, and a container's end takes along what its kernel hasn't sent.
func TestStopWaitsUntilAPausedBrokerHasReadAcks0(t *testing.T) {
	for pause, serve := range map[time.Duration]func(*testing.T) stoppable{
		30 * time.Second: serveOverTLS12,
		9 * time.Second: func(t *testing.T) stoppable { // an unknown wrapper may hide TLS, whose end Kafka can overlook
			return serveStoppable(t, newProxy(t, Options{}), 0)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := serve(t)
			carry(t, s.client, s.broker, wholeAcks0(1), wholeAcks0(1))
			check := s.shutDown(t)
			s.client.Write(wholeAcks0(2))
			s.client.Close()
			time.Sleep(pause)
			if len(s.result) > 0 {
				t.Errorf("the connection has ended within %v, before the broker has read it", pause)
			}
			equal(t, "requests", <-s.received(), wholeAcks0(2))
			check(nil, pause)
		})
	}
}

func TestStopForwardsAPausedRequestAndThoseReadWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveStoppable(t, newProxy(t, asSidecar(Options{Handler: handle(fastcodec.Heartbeat, func(r *Request) {
			if r.Value == nil {
				r.Value = "held"
				time.AfterFunc(3*time.Second, r.Hold())
			}
		})})), 0)
		sent := join(wholeBeat(1), wholeBeat(2))
		s.client.Write(sent)
		check := s.shutDown(t)
		expectBytes(t, s.broker, sent)
		answers := join(response(1, beaten...), response(2, beaten...))
		carry(t, s.broker, s.client, answers, answers)
		check(nil, 8*time.Second)
	})
}

func TestStopAroundTheDial(t *testing.T) {
	for name, test := range map[string]struct {
		sent      []byte
		dialTime  time.Duration
		forwarded bool
		most      time.Duration
	}{
		"before the first request": {nil, 0, false, time.Second / 2},
		"a hanging dial":           {wholeBeat(1), time.Hour, false, 3 * time.Second},
		"acks 0 and a slow dial":   {wholeAcks0(1), 5 * time.Second, true, 7 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := serveStoppable(t, newProxy(t, Options{}), test.dialTime)
				s.client.Write(test.sent)
				check := s.shutDown(t)
				if test.forwarded {
					equal(t, "requests", <-s.received(), test.sent)
				} else {
					expectReset(t, s.client)
				}
				check(nil, test.most)
				later := serveStoppable(t, s.proxy, 0)
				expectReset(t, later.client)
				if err := errors.Join(<-s.result, <-later.result); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestStopEndsWithItsContext(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeBeat(1), wholeBeat(1))
		first, second := s.shutDown(t), s.shutDown(t)
		first(context.DeadlineExceeded, time.Minute)
		second(context.DeadlineExceeded, time.Minute)
		if err := <-s.result; !errors.Is(err, context.DeadlineExceeded) {
			t.Error("ServeConn returns", err)
		}
	})
}

func TestCancelDuringAStopEndsAtOnceAndIsReported(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeAcks0(1), wholeAcks0(1))
		check := s.shutDown(t)
		s.cancel()
		check(errNotForwarded, 0)
		if err := <-s.result; err != context.Canceled {
			t.Error("ServeConn returns", err)
		}
	})
}

// The alert that ends the stream blocks, and holds a lock of package tls.
func TestCancelEndsAStopWhoseTLSClientNeverReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, front := net.Pipe()
		broker, back := brokertest.Pipe(1 << 20)
		config := brokertest.TLS(t)
		config.ServerName, config.SessionTicketsDisabled = "127.0.0.1", true
		ctx, cancel := context.WithCancel(t.Context())
		s := stoppable{newProxy(t, Options{}), tls.Client(near, config), broker, make(chan error, 1), cancel}
		go func() {
			s.result <- s.proxy.ServeConn(ctx, tls.Server(front, config), func(context.Context) (net.Conn, error) { return back, nil })
		}()
		carry(t, s.client, s.broker, wholeBeat(1), wholeBeat(1))
		carry(t, s.broker, s.client, response(1, beaten...), response(1, beaten...))
		check := s.shutDown(t)
		time.Sleep(time.Second)
		cancel()
		check(nil, time.Second)
	})
}

func TestClientThatStopsReadingIsClosed(t *testing.T) {
	withAndWithoutFunctions(t, func(t *testing.T, p *Proxy) {
		s := serveStoppable(t, p, 0)
		carry(t, s.client, s.broker, wholeBeat(1), wholeBeat(1))
		go s.broker.Write(response(1, make([]byte, 4<<20)...))
		for range 2 { // a client that is only slow stays
			time.Sleep(9 * time.Minute)
			io.CopyN(io.Discard, s.client, 1<<20)
		}
		stalled := time.Now()
		if err := <-s.result; err == nil || time.Since(stalled).Round(time.Minute) != 10*time.Minute {
			t.Errorf("after %v: %v", time.Since(stalled), err)
		}
	})
}

// With TLS 1.2, Kafka takes the end of its input for the end of both directions.
func TestBrokerWithTLS12LearnsOfAHalfCloseAfterItsResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveOverTLS12(t)
		carry(t, s.client, s.broker, wholeBeat(1), wholeBeat(1))
		s.client.(halfCloser).CloseWrite()
		closed := s.received()
		time.Sleep(time.Minute)
		carry(t, s.broker, s.client, response(1, beaten...), response(1, beaten...))
		<-closed
	})
}
