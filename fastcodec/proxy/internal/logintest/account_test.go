package logintest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// session is the lifetime of the proxy's own logins.
const session = 10 * time.Second

// expire makes the brokers require logins that expire.
func (r *rig) expire() { r.broker.Mechanism, r.broker.LifetimeMs = "PLAIN", session.Milliseconds() }

// startWithAccount starts such brokers, and a Server that logs in there. It returns a connection to broker 1.
func (r *rig) startWithAccount(o proxy.Options) *wire {
	r.expire()
	r.startBrokers(1, 2)
	r.startServer(proxy.ServerOptions{Options: o, DialFunc: r.account().DialContext})
	return r.connect(portFor(1))
}

// serveConns serves the clients of front with a Proxy that has no options, and so only copies bytes.
func (r *rig) serveConns(dial proxy.Dial) {
	p, err := proxy.New(proxy.Options{})
	r.must(err)
	r.listen(front, func(conn net.Conn) { p.ServeConn(r.Context(), conn, dial) })
}

// flood sends records for three sessions, in bursts with both kinds of acks. The brokers must store each once.
func (w *wire) flood() {
	r, sent := w.rig, 0
	r.Helper()
	for end := time.Now().Add(3 * session); time.Now().Before(end); sent += 4 {
		w.Write(bytes.Join([][]byte{w.frame(9, orders(0, 1)), w.frame(9, orders(-1, 1)), w.frame(9, orders(0, 1))}, nil))
		_, err := w.read()
		r.must(err)
		time.Sleep(session / 30)
		r.must(w.produce())
		time.Sleep(session / 30)
	}
	r.want(&r.events, sent, "orders")
	r.want(&r.log, 0, "WARN")
}

func TestAccountLosesNoRequest(t *testing.T) {
	runAs(t, "Server", func(r *rig) { r.startWithAccount(proxy.Options{}).flood() })
	runAs(t, "package login", func(r *rig) { r.startWithAccount(proxy.Options{Handler: r.logins()}).logIn("alice").flood() })
	runAs(t, "wrapped, with TLS", func(r *rig) {
		account := r.account()
		r.broker.TLS = brokertest.TLS(r.T, "broker")
		account.TLS = r.broker.TLS.Clone()
		account.TLS.ServerName = "broker"
		r.expire()
		r.startBrokers(1, 2)
		r.startServer(proxy.ServerOptions{DialFunc: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := account.DialContext(ctx, network, address)
			return struct{ net.Conn }{conn}, err
		}})
		r.connect(front).flood()
	})
	runAs(t, "Proxy without options", func(r *rig) {
		r.expire()
		r.startBrokers(1)
		r.serveConns(func(ctx context.Context) (net.Conn, error) { return r.account().DialContext(ctx, "tcp", brokerAt(1)) })
		r.connect(front).flood()
	})
}

func TestAccountLogsInOnlyWhenItMust(t *testing.T) {
	for lifetime, logins := range map[time.Duration]int{0: 1, session: 4} {
		runAs(t, lifetime.String(), func(r *rig) {
			r.broker.Mechanism, r.broker.LifetimeMs = "PLAIN", lifetime.Milliseconds()
			r.startBrokers(1)
			r.serveConns(func(ctx context.Context) (net.Conn, error) { return r.account().DialContext(ctx, "tcp", brokerAt(1)) })
			r.connect(front).flood()
			time.Sleep(10 * session)
			r.want(&r.events, logins, "login")
		})
	}
}

// The Produce request arrives early in the session, but the broker would read it only after its end.
func TestAccountWithARequestBehindAWaitingFetch(t *testing.T) {
	run(t, func(r *rig) {
		w := r.startWithAccount(proxy.Options{})
		w.Write(append(w.frame(12, fetchFor(3*session)), w.frame(9, orders(0, 1))...))
		_, err := w.read()
		r.must(err)
		r.want(&r.events, 1, "orders")
	})
}

func TestAccountAfterAFunctionThatOutlastsTheSession(t *testing.T) {
	for name, f := range map[string]func(*proxy.Request){
		"blocks": func(*proxy.Request) { time.Sleep(2 * session) },
		"holds": func(r *proxy.Request) {
			if r.Value == nil {
				r.Value = true
				time.AfterFunc(2*session, r.Hold())
			}
		},
	} {
		runAs(t, name, func(r *rig) {
			w := r.startWithAccount(proxy.Options{Handler: onRequest(fastcodec.Produce, f)})
			w.call(12, fetchFor(0))
			synctest.Wait() // the fake clock stands still while a goroutine waits for the session's lock
			r.must(w.produce())
		})
	}
}

// The proxy never has a whole request, and always has the beginning of the next one.
func TestAccountWithRequestsThatPassInParts(t *testing.T) {
	run(t, func(r *rig) {
		const requests = 30
		w := r.startWithAccount(proxy.Options{})
		var rest []byte
		for range requests {
			frame := w.frame(9, orders(0, 100))
			w.Write(append(rest, frame[:len(frame)/2]...))
			rest = frame[len(frame)/2:]
			time.Sleep(session / 10)
		}
		w.Write(rest)
		r.want(&r.events, 100*requests, "orders")
	})
}

func TestRenewalWaitsForAPausedBroker(t *testing.T) {
	run(t, func(r *rig) {
		var pause atomic.Int64
		r.broker.Token = func(token string) (string, error) {
			time.Sleep(time.Duration(pause.Swap(0)))
			return "", nil
		}
		w := r.startWithAccount(proxy.Options{})
		r.must(w.produce())
		time.Sleep(session)
		pause.Store(int64(20 * time.Minute))
		for range 10 {
			w.put(9, orders(0, 1))
		}
		w.Close()
		time.Sleep(21 * time.Minute)
		r.want(&r.events, 11, "orders")
	})
}

func TestFailedRenewalIsLogged(t *testing.T) {
	for _, cause := range []string{"SASL_AUTHENTICATION_FAILED", "no token today", "panic"} {
		runAs(t, cause, func(r *rig) {
			var revoked atomic.Bool
			var observed, audited list
			account := r.account()
			account.SASL = client.OAuthBearer(func(context.Context) (string, error) {
				switch {
				case !revoked.Load():
					return "right", nil
				case cause == "panic":
					panic("of the program")
				case cause == "no token today":
					return "", errors.New(cause)
				}
				return "wrong-s3cret", nil
			}, nil)
			r.expire()
			r.broker.Mechanism = "OAUTHBEARER"
			r.startBrokers(1, 2)
			o := proxy.Options{Observe: func(x proxy.Exchange) { observed.add(fmt.Sprint(x.Key, " ", x.Err)) }, Audit: auditTo(&audited)}
			r.startServer(proxy.ServerOptions{Options: o, DialFunc: account.DialContext})
			w := r.connect(portFor(1))
			r.must(w.produce())
			revoked.Store(true)
			time.Sleep(session)
			if w.produce() == nil {
				r.Fatal("the request is answered")
			}
			revoked.Store(false) // for the Server's own connections
			w.Close()
			failures := list{lines: r.log.with("connection failed")}
			r.want(&failures, 1, cause)
			r.want(&r.log, 0, "s3cret")
			r.want(&observed, 1, "Produce <nil>")
			r.want(&observed, 1, "Produce") // the second wasn't forwarded
			r.want(&observed, 1, "the proxy's own account")
			r.want(&audited, 1, "the proxy's own account")
			r.want(&audited, 0, "s3cret")
		})
	}
}

func TestRenewalsAreNotObserved(t *testing.T) {
	run(t, func(r *rig) {
		var observed list
		r.startWithAccount(proxy.Options{Observe: func(x proxy.Exchange) { observed.add(x.Key.String()) }}).flood()
		r.want(&observed, len(r.events.with("orders")), "")
	})
}

// The DialFunc also logs in at another broker, and returns a connection without a login.
func TestAccountOfAnotherConnectionIsNotRenewed(t *testing.T) {
	run(t, func(r *rig) {
		r.startBrokers(1)
		r.expire()
		r.startBrokers(2)
		r.serveConns(func(ctx context.Context) (net.Conn, error) {
			if _, err := r.account().DialContext(ctx, "tcp", brokerAt(2)); err != nil {
				return nil, err
			}
			return r.Dial(ctx, "tcp", brokerAt(1))
		})
		r.connect(front).flood()
	})
}

// When such a producer leaves, the proxy asks the broker once more, to learn whether it has taken the batches.
func TestAccountWithEnlargedBatchesOfAProducerThatLeaves(t *testing.T) {
	run(t, func(r *rig) {
		var o proxy.Options
		value := bytes.Repeat([]byte("x"), 1000)
		o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(_ records.Record, e *records.Edit) { e.ReplaceValue(value) }
		}
		w := r.startWithAccount(o)
		for range 3 {
			w.put(9, orders(0, 1200))
			time.Sleep(2 * session)
		}
		w.Close()
		time.Sleep(time.Minute)
		r.want(&r.events, 3*1200, "orders")
		r.want(&r.log, 0, "WARN")
	})
}

// The first requests are held for longer than the session, with all of the memory. The others wait for that.
func TestAccountAfterAWaitForMemory(t *testing.T) {
	run(t, func(r *rig) {
		until := time.Now().Add(session + time.Second)
		h := onRequest(fastcodec.Produce, func(r *proxy.Request) {
			if d := time.Until(until); d > 0 {
				time.AfterFunc(d, r.Hold())
			}
		})
		r.startWithAccount(proxy.Options{Handler: h, Limits: proxy.Limits{Held: 2 << 20, Idle: time.Minute}})
		var b records.Builder
		b.Begin(records.NewBatchHeader())
		b.Append(1, nil, make([]byte, 500_000))
		req := orders(0, 1)
		req.Topics[0].Partitions[0].Records, _ = b.Finish()
		for range 10 {
			w := r.connect(portFor(1))
			go w.Write(w.frame(9, req))
		}
		time.Sleep(session)
		if r.server.Memory().Waiting == 0 {
			r.Error("no request waits for memory")
		}
		time.Sleep(session)
		r.want(&r.events, 10, "orders")
	})
}

// A consumer takes 3 s for a large response, and has sent a request after its Fetch.
func TestRequestWaitsWhileTheBrokerWritesALargeResponse(t *testing.T) {
	for _, name := range []string{"no account", "account"} {
		runAs(t, name, func(r *rig) {
			r.broker.Answer = func(req brokertest.Request) fastcodec.Appender {
				if req.Key() != fastcodec.Fetch {
					return nil
				}
				resp := fetch.NewResponseData()
				resp.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, 4<<20)
				return &resp
			}
			var w *wire
			if name == "account" {
				w = r.startWithAccount(proxy.Options{})
			} else {
				r.start(proxy.Options{})
				w = r.connect(portFor(1))
			}
			r.must(w.produce())
			time.Sleep(session * 3 / 4)
			w.Write(append(w.frame(12, fetchFor(0)), w.frame(9, orders(0, 1))...))
			time.Sleep(3 * time.Second)
			_, err := w.read()
			r.must(err)
			r.must(w.produce())
			r.want(&r.events, 3, "orders")
		})
	}
}

// The broker takes 2.5 s to check a token, and then grants 3 s.
func TestSlowLoginWithAShortSessionIsNotRepeatedForEver(t *testing.T) {
	run(t, func(r *rig) {
		r.broker.Mechanism, r.broker.LifetimeMs = "PLAIN", 3000
		r.broker.Token = func(token string) (string, error) {
			time.Sleep(2500 * time.Millisecond)
			return r.checkToken(token)
		}
		r.startBrokers(1)
		c, err := r.account().DialContext(context.Background(), "tcp", brokerAt(1))
		r.must(err)
		c.SetDeadline(time.Time{})
		r.must(r.wireOn(c).produce())
		r.serveConns(func(ctx context.Context) (net.Conn, error) { return r.account().DialContext(ctx, "tcp", brokerAt(1)) })
		w := r.connect(front)
		w.put(9, orders(-1, 1))
		time.Sleep(time.Minute)
		r.want(&r.events, 2, "orders")
	})
}

// Two Fetches are in flight, as some clients send them.
func TestShutdownGivesUpAFetchThatWaitsForAnother(t *testing.T) {
	for _, name := range []string{"no account", "account"} {
		runAs(t, name, func(r *rig) {
			var w *wire
			if name == "account" {
				w = r.startWithAccount(proxy.Options{})
			} else {
				r.start(proxy.Options{})
				w = r.connect(portFor(1))
			}
			w.Write(append(w.frame(12, fetchFor(time.Minute)), w.frame(12, fetchFor(time.Minute))...))
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
			defer cancel()
			began := time.Now()
			err := r.server.Shutdown(ctx)
			if time.Since(began) > 3*time.Second || err != nil {
				r.Errorf("Shutdown returned %v after %v", err, time.Since(began))
			}
		})
	}
}
