// What the clients of a simulation may lose, and how long they may wait.

package modeltest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/stop"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// brokerPatience is how long a paused broker may keep memory that the clients of others need.
const brokerPatience = 30 * time.Second

// interrupts reports whether an event may end a connection, and from when on.
func (c *simClient) interrupts(e event, conn *simConn) (from time.Duration, ok bool) {
	switch e.kind {
	case brokerPauses:
		from = e.from + brokerPatience
		return from, c.littleMemory && !c.direct && e.broker == c.broker && max(from, conn.opened) < e.to
	case brokerRestarts, brokerMoves:
		ok = e.broker == c.broker
	case proxyRestarts, proxyCrashes:
		ok = !c.direct
	case disconnects:
		ok = c.isDisconnectedBy(e)
	}
	return e.from, ok && conn.opened <= e.from
}

// mayGiveWay reports whether a connection has ended while its paused broker could fill MaxConnections, and over
// a second after its client closed its side. A Server can't tell that client from those that have left.
func (c *simClient) mayGiveWay(conn *simConn) bool {
	waited := conn.halfClosed > 0 && conn.halfClosed+time.Second <= conn.ended
	return waited && c.fewConnections && !c.direct && slices.ContainsFunc(c.events, func(e event) bool {
		return e.kind == brokerPauses && e.broker == c.broker && e.from <= conn.ended && conn.ended <= e.to+e.aftermath()
	})
}

// checkLoss checks that an event explains the end of a connection.
func (c *simClient) checkLoss(conn *simConn) {
	if c.mayGiveWay(conn) {
		return
	}
	for _, e := range c.events {
		if from, ok := c.interrupts(e, conn); ok && from <= conn.ended && (e.kind != brokerPauses || conn.ended <= e.to) {
			return
		}
	}
	c.fault("%s of broker %d has lost its connection of %v at %v", c.user, c.broker, conn.ready, conn.ended)
}

// startsAtTheLimit reports whether the clients themselves can fill MaxConnections now. At the start, all close their
// bootstrap connection and open another in the same instant, so the Server may still count both.
func (c *simClient) startsAtTheLimit() bool {
	return c.now() == 0 && c.fewConnections && !c.direct && 2*len(c.clients) > c.fewPlaces()
}

// checkRefusal checks that an event explains why an attempt to connect has failed.
func (c *simClient) checkRefusal(began time.Duration, err error) {
	if c.startsAtTheLimit() {
		return
	}
	for _, e := range c.events {
		if e.from <= c.now() && began <= e.to+e.aftermath() && (e.stopsProxy() || c.isDisconnectedBy(e) || c.needsBrokerOf(e)) {
			return
		}
	}
	c.fault("%s can't connect to broker %d: %v", c.user, c.broker, err)
}

// checkClosedPort checks a dial that was refused. listed says that Metadata has just named the broker.
func (c *simClient) checkClosedPort(listed bool) {
	stopped := slices.ContainsFunc(c.events, func(e event) bool {
		return e.from <= c.now() && c.now() <= e.to && (e.stopsProxy() || e.restartsBroker() && e.broker == c.broker && c.now() < e.to)
	})
	if listed && !stopped {
		c.fault("Metadata names broker %d, but its port refuses %s", c.broker, c.user)
	}
}

// refusalTime is for how long the port of a broker that is down may accept connections.
const refusalTime = 5 * time.Second

// checkOpenPort checks an attempt to connect that has failed after its dial. All dials since a given time have succeeded.
// Some clients keep their coordinator until a dial fails.
func (c *simClient) checkOpenPort(since time.Duration) {
	if c.login == loginAtBrokers {
		return // another broker has to stand in, since only clients can ask for Metadata
	}
	for _, e := range c.events {
		if e.restartsBroker() && e.broker == c.broker && max(since, e.from)+refusalTime < c.now() && c.now() < e.to {
			c.fault("broker %d is down, but its port has accepted %s since %v", c.broker, c.user, since)
		}
	}
}

// needsBrokerOf reports whether an event stops a broker that the client needs to connect. A proxy that has just started
// may have to ask any broker for the address.
func (c *simClient) needsBrokerOf(e event) bool {
	restarted := slices.ContainsFunc(c.events, func(e event) bool { return e.stopsProxy() && e.from <= c.now() })
	return e.stopsBroker() && (e.broker == c.broker || restarted)
}

// requestTimeout is the time after which Java's clients give up a request.
const requestTimeout = 30 * time.Second

// checkWait checks a wait that has just ended. The time until the proxy and the broker were back doesn't count.
func (c *simClient) checkWait(what string, began time.Duration, connects bool) {
	for _, e := range c.events {
		if e.from <= c.now() && (e.stopsProxy() || e.stopsBroker() && e.broker == c.broker || connects && c.needsBrokerOf(e)) {
			began = max(began, e.to)
		}
	}
	if c.now()-began > requestTimeout {
		c.fault("%s has waited for %s since %v", c.user, what, began)
	}
}

// checkRecords checks what the brokers have stored, and what the proxy has reported.
func (c *simClient) checkRecords() {
	sent, stored := 0, 0
	for _, conn := range c.conns {
		sent += len(conn.attempts)
		stored += c.checkStored(conn)
	}
	wrong := func(calls int) bool { return calls < stored || calls > sent }
	if !c.direct && (c.observe && wrong(c.observed) || c.audit && wrong(c.named)) {
		c.fault("%s has sent %d Produce requests, and %d are stored; Observe got %d, and Audit %d", c.user, sent, stored, c.observed, c.named)
	}
}

// checkStored returns how many requests of a connection are stored. Their records must be unchanged and in
// order, without a gap or a repetition. So only the last requests can be lost.
func (c *simClient) checkStored(conn *simConn) int {
	var got, want []simRecord
	var progress time.Duration
	for _, r := range c.stored[conn.number] {
		got, progress = append(got, r.simRecord), r.at
	}
	stored := 0
	for _, a := range conn.attempts {
		if want = append(want, a.records...); len(want) <= len(got) {
			stored++
		}
	}
	compareLists(c, "stored record", got, want[:min(len(got), len(want))])

	for i, a := range conn.attempts {
		switch {
		case i >= stored && a.answered:
			c.fault("Produce %d of %s has a response, but isn't stored", a.serial, c.user)
		case i < stored && c.acks != 0 && !a.answered && !c.mayRepeat(conn):
			c.fault("Produce %d of %s is stored, but the Shutdown hasn't answered it", a.serial, c.user)
		case i == stored && c.acks == 0 && a.complete && !c.mayLose(conn, a, progress):
			c.fault("Produce %d of %s with acks 0 is lost: it was written at %v, to the connection of %v", a.serial, c.user, a.written, conn.ready)
		}
	}
	return stored
}

// mayRepeat reports whether a connection may end without the response to a request that is stored. The
// client then sends those records again. A Shutdown that ends in time is no reason for that.
func (c *simClient) mayRepeat(conn *simConn) bool {
	return conn.timedOut || c.mayGiveWay(conn) || slices.ContainsFunc(c.events, func(e event) bool {
		from, ok := c.interrupts(e, conn)
		return ok && from <= conn.ended && (e.kind != proxyRestarts || errors.Is(c.shutdowns[e], context.DeadlineExceeded))
	})
}

// mayLose reports whether an event excuses a connection's first lost request with acks 0. The request
// must have been on its way at that time. progress is when the broker stored the one before it.
func (c *simClient) mayLose(conn *simConn, lost *attempt, progress time.Duration) bool {
	due := c.due(max(lost.written, progress))
	for _, e := range c.events {
		from, ok := c.interrupts(e, conn)
		switch {
		case !ok || due < from:
		case e.kind != proxyRestarts || c.shutdowns[e] != nil:
			return true
		case lost == conn.attempts[0] && lost.written >= from+100*time.Millisecond: // by then, Shutdown can't know that this producer has acks 0
			return true
		}
	}
	return false
}

// due returns by when a broker must have stored the client's next request, if its turn came at a given time.
func (c *simClient) due(turn time.Duration) time.Duration {
	wait := 100*time.Millisecond + c.produceTime + c.firstHold + time.Duration(c.depth)*c.auditTime
	if c.hold {
		wait += holdTime
	}
	if c.consumes > 0 {
		wait += pollTime + c.responseHold
	}
	if c.littleMemory {
		wait += proxy.DefaultLimits.Idle
	}
	for _, e := range c.events {
		if e.kind == brokerPauses && e.broker == c.broker && e.from <= turn+wait {
			turn = max(turn, e.to)
		}
	}
	return turn + wait
}

// checkShutdowns checks that each Shutdown has a reason for its error, since an error excuses losses.
func (s *simulation) checkShutdowns() {
	for e, err := range s.shutdowns {
		disturbed := slices.ContainsFunc(s.events, func(other event) bool {
			overlaps := other != e && other.from <= e.to && e.from <= other.to+other.aftermath()
			isBrief := other.kind == brokerPauses && other.to-other.from < briefPause
			// Shutdown waits for the requests that it has begun to forward, and stalled clients never finish theirs.
			return other.kind == clientsStall && other.from <= e.from || overlaps && other.kind != strangersCome && !isBrief
		})
		switch {
		case err == nil || disturbed:
		case errors.Is(err, context.DeadlineExceeded):
			if s.drainTime >= requestTimeout {
				s.fault("the Shutdown at %v hasn't ended in time", e.from)
			}
		case errors.Is(err, stop.ErrStillSending) && slices.ContainsFunc(s.clients, func(c *simClient) bool { return c.overlooks(e) }):
		default:
			s.fault("nothing has disturbed the Shutdown at %v, but it returns: %v", e.from, err)
		}
	}
}

// overlooks reports whether the client has sent records with acks 0 during a stop, and then slept without closing.
// Shutdown can't tell that from a producer whose records are still under way.
func (c *simClient) overlooks(e event) bool {
	return c.acks == 0 && slices.ContainsFunc(c.conns, func(conn *simConn) bool {
		sent := slices.ContainsFunc(conn.attempts, func(a *attempt) bool { return e.from <= a.written && a.written <= conn.stayed })
		return conn.opened <= e.from && sent
	})
}

func (s *simulation) refuses(topic string) bool {
	return s.permit && !s.direct && strings.HasSuffix(topic, "deny")
}

// compareResponses compares the fetched records, and the results of Produce requests, with those in the direct run.
func (c *simClient) compareResponses(direct *simClient) {
	want := slices.Clone(direct.fetched)
	for i, r := range want {
		if c.mask && strings.HasSuffix(r.topic, "pay") {
			want[i].sum = crc32.ChecksumIEEE([]byte(maskedValue))
		}
	}
	compareLists(c, "fetched record", c.fetched, want)

	for serial, verdicts := range direct.results {
		for i, v := range verdicts {
			if c.refuses(v.topic) {
				verdicts[i].code = fastcodec.CodeTopicAuthorizationFailed
			}
		}
		byTopic := func(a, b verdict) int { return cmp.Compare(a.topic, b.topic) }
		slices.SortFunc(verdicts, byTopic)
		slices.SortFunc(c.results[serial], byTopic)
		compareLists(c, fmt.Sprint("Produce ", serial, ", result"), c.results[serial], verdicts)
	}
}

// compareLists reports the first difference.
func compareLists[T comparable](c *simClient, what string, got, want []T) {
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	if i < max(len(got), len(want)) {
		c.fault("%s with acks %d: %s %d of %d is %+v; want %+v of %d", c.user, c.acks, what, i, len(got), got[i:min(i+1, len(got))], want[i:min(i+1, len(want))], len(want))
	}
}
