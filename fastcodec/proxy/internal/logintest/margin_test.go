package logintest

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// connectWithSessions connects through a Proxy whose account gets each session's lifetime from next.
// The broker calls before for each request.
func (r *rig) connectWithSessions(next func() time.Duration, before func(brokertest.Request)) *wire {
	b := &brokertest.Broker{Mechanism: "PLAIN"}
	b.Token = func(string) (string, error) {
		b.LifetimeMs = next().Milliseconds()
		return "", nil
	}
	b.Answer = func(req brokertest.Request) fastcodec.Appender {
		before(req)
		return r.answer(req, 1)
	}
	r.listen(brokerAt(1), b.Serve)
	r.serveConns(func(ctx context.Context) (net.Conn, error) { return r.account().DialContext(ctx, "tcp", brokerAt(1)) })
	return r.connect(front)
}

// A session ends with its token. While that is kept, each renewal gets only the rest of the same session.
func TestAccountWithATokenThatIsKeptUntilItExpires(t *testing.T) {
	const pause = 300 * time.Millisecond
	for _, valid := range []time.Duration{4 * time.Second, 7 * time.Second, 30 * time.Second} {
		runAs(t, valid.String(), func(r *rig) {
			var end time.Time
			w := r.connectWithSessions(func() time.Duration {
				if time.Until(end) < time.Millisecond {
					end = time.Now().Add(valid)
				}
				return time.Until(end)
			}, func(req brokertest.Request) {
				if time.Until(end) < pause { // after such a pause, a broker would find the session expired
					req.Conn.Close()
				}
			})
			const requests = 700
			for range requests {
				w.put(9, orders(0, 1))
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			r.want(&r.events, requests, "orders")
		})
	}
}

// With a margin of a second, each request would wait for a login.
func TestAccountWithSessionsOfOneSecond(t *testing.T) {
	for _, first := range []time.Duration{time.Second, session} {
		runAs(t, "after one of "+first.String(), func(r *rig) {
			next := first
			w := r.connectWithSessions(func() time.Duration {
				lifetime := next
				next = time.Second
				return lifetime
			}, func(brokertest.Request) {})
			r.must(w.produce())
			time.Sleep(2 * session)
			began := time.Now()
			for range 20 {
				r.must(w.produce())
			}
			if took := time.Since(began); took > 2*time.Second {
				r.Errorf("20 requests took %v", took)
			}
		})
	}
}
