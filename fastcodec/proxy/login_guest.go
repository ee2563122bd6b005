// The login of a guest: a client that means another broker than the one that it has reached.
//
// A producer with acks 0 sends its records as soon as it has logged in, and never again. So the session withholds
// the login's last response, and asks for the brokers. The client gets that response only if its broker has no address.
//
// That can't be done for Kerberos after SaslHandshake v0, whose last token has no response. Nor can the session try whether
// a login with an unknown mechanism is complete, since a question before its end makes the broker refuse it.

package proxy

import (
	"bytes"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/cluster"
)

// A guest is the state of such a client.
type guest struct {
	standIn  bool        // the broker that it means is known, and down
	known    func() bool // reports whether that broker has an address by now
	asked    bool        // the session has asked for the brokers
	withheld []byte      // the response that completes its login
}

// withholds keeps the frame that answers a step if it would complete a guest's first login. g may be nil.
// With an unknown mechanism, only a lifetime shows that: Kafka gives none before the last step.
func (g *guest) withholds(l *login, frame []byte) bool {
	hasLifetime := l.offered > 0 && l.EndsWith(fastcodec.Metadata) && !l.Kerberos()
	if g == nil || g.asked || !l.Accepted() && !hasLifetime {
		return false
	}
	g.withheld = bytes.Clone(frame)
	return true
}

// logsIn reports whether a guest has yet to learn that it has logged in. g may be nil.
func (g *guest) logsIn(l *login) bool { return g != nil && (l.Limited() || g.withheld != nil) }

// settleGuest decides on a withheld response. It doesn't read the client while a step is
// unanswered, since it may have to write to the broker then.
func (q *clientFrame) settleGuest(b *batch) bool {
	s, g := q.session, q.session.upstream.guest
	switch {
	case g == nil, g.withheld == nil && !s.auth.Pending:
		return true
	case g.withheld == nil, s.requests.pause.cause() != running:
		return q.stop(wait)
	case !g.asked:
		return q.askForBrokers(b)
	case g.known():
		return q.fails(errTurnedAway)
	}
	s.answerStep(g.withheld)
	g.withheld = nil
	return q.stop(done)
}

// admitGuest refuses a request that needs another broker than the one that the client has reached.
func (q *clientFrame) admitGuest(b *batch) bool {
	switch g := q.session.upstream.guest; {
	case g == nil:
	case !cluster.GuestMay(q.key(), g.standIn):
		q.askForBrokers(b) // so that the client's next try finds its broker
		return q.refuse(errStandIn)
	case !g.asked && !cluster.GuestMay(q.key(), true):
		// With SASL, only a client's connection can ask, and clients that have come from another Server
		// may never do so.
		return q.askForBrokers(b)
	}
	return true
}

// askForBrokers asks for the brokers with the guest's login.
func (q *clientFrame) askForBrokers(b *batch) bool {
	s := q.session
	s.upstream.guest.asked = true
	return q.sendOwn(b, newOwnRequest(brokerLookup, s.withFreeID(cluster.Question)))
}

// learnBrokers reads a Metadata response to the proxy on a guest's connection. That dismisses the guests of the brokers in it.
func (a *brokerFrame) learnBrokers() bool {
	s := a.session
	return s.upstream.guest == nil || a.key() != fastcodec.Metadata || a.check(s.proxy.cluster.Learn(a.body, a.version()))
}
