package logintest

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// serveWithTokens serves the clients of front with a Proxy whose account has the tokens of an issuer.
func (r *rig) serveWithTokens(tokens *brokertest.Issuer) {
	r.listen(brokerAt(1), func(conn net.Conn) {
		tokens.Broker(func(req brokertest.Request) fastcodec.Appender { return r.answer(req, 1) }).Serve(conn)
	})
	account := r.account()
	account.SASL = client.OAuthBearer(tokens.Token, nil)
	r.serveConns(func(ctx context.Context) (net.Conn, error) { return account.DialContext(ctx, "tcp", brokerAt(1)) })
}

func TestAccountWithATokenThatIsReplacedLate(t *testing.T) {
	for _, late := range []time.Duration{500 * time.Millisecond, 5 * time.Second, 28 * time.Second} {
		runAs(t, late.String(), func(r *rig) {
			r.serveWithTokens(&brokertest.Issuer{Valid: session, Late: late})
			w := r.connect(front)
			const requests = 300
			for range requests {
				w.put(9, orders(0, 1))
				time.Sleep(330 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			r.want(&r.events, requests, "orders")
		})
	}
}

func TestAccountOfAClientThatConnectsWhileTheTokenIsLate(t *testing.T) {
	run(t, func(r *rig) {
		r.serveWithTokens(&brokertest.Issuer{Valid: session, Late: 5 * time.Second, JWT: true})
		r.must(r.connect(front).produce())
		time.Sleep(session + time.Second)
		r.connect(front).put(9, orders(0, 1))
		time.Sleep(time.Minute)
		r.want(&r.events, 2, "orders")
	})
}
