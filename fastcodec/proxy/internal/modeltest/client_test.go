package modeltest

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A client sends its script on one connection, and checks that responses are as the model says.
type client struct {
	*world
	script    []*request
	disturbed bool              // it leaves, or its broker does
	sessions  chan fetchSession // from the response to a Fetch to the next request
	session   fetchSession      // as of the last response

	unacknowledged []*request // with acks 0, and meant for the broker
	unanswered     *request   // at which Shutdown ended the connection
}

func (c *client) run(conn net.Conn, socket *net.TCPConn) {
	c.sessions = make(chan fetchSession, len(c.script))
	var sender sync.WaitGroup
	sender.Go(func() { c.send(conn) })
	c.unacknowledged = c.receive(conn, socket)
	for _, q := range c.unacknowledged {
		if !c.disturbed && c.shutDown == nil && !eventually(q.arrived.Load) {
			c.t.Errorf("%v with acks 0 was lost", q)
		}
	}
	close(c.sessions)
	socket.Close()
	sender.Wait()
}

// send writes the script in random pieces. It waits only for the state of its fetch session.
func (c *client) send(conn net.Conn) {
	var stream []byte
	d := c.roll("pieces", c.script[0].serial)
	flush := func() bool {
		for ; len(stream) > 0; runtime.Gosched() {
			n, err := conn.Write(stream[:min(len(stream), 1+d.IntN(pick(d, 8, 600, 70_000, 1<<20)))])
			if stream = stream[n:]; err != nil {
				return false
			}
		}
		return true
	}
	var last *request // in the session
	for _, q := range c.script {
		var session fetchSession
		if q.inSession && last != nil {
			ok := flush()
			if ok {
				session, ok = <-c.sessions
			}
			if !ok {
				return
			}
		}
		if q.inSession {
			last = q
		}
		stream = append(stream, c.frame(q, session)...)
	}
	flush()
}

func (w *world) frame(q *request, s fetchSession) []byte {
	var body fastcodec.Appender
	switch q.key {
	case fastcodec.SaslHandshake:
		body = &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}
	case fastcodec.SaslAuthenticate:
		body = &saslauthenticate.RequestData{AuthBytes: []byte("\x00" + q.user + "\x00password")}
	default:
		m := message{serial: q.serial, noAcks: q.noAcks, epoch: -1, elements: w.elements(q)}
		if q.inSession {
			s = s.of(q)
			m.session, m.epoch = s.id, s.epoch
			m.elements, m.forgotten = without(m.elements, s.elements), without(s.elements, m.elements)
		}
		body = encodeRequest(q.key, m)
	}
	h := fastcodec.RequestHeaderData{Key: q.key, Version: q.version, CorrelationID: w.correlation(q), ClientID: []byte(q.client.id())}
	frame := must(fastcodec.AppendRequest(nil, &h, body))
	q.size = len(frame)
	return frame
}

func (c *client) id() string { return fmt.Sprint("client-", c.script[0].serial) }

// of returns the session that a request continues. Another login begins a new one.
func (s fetchSession) of(q *request) fetchSession {
	if !q.inSession || s.id == 0 || s.login != q.login {
		return fetchSession{}
	}
	return s
}

func (w *world) elements(q *request) (all []element) {
	for _, p := range q.partitions {
		e := element{address: address{p.topic, idOf(w.prefix(q) + p.topic), p.index}, offset: offsetOf(q, p)}
		if q.key == fastcodec.Produce {
			e.records = w.encodeBatches(q, p)
		}
		all = append(all, e)
	}
	return all
}

// offsetOf returns the offset to commit or acknowledge. In ShareFetch, 0 stands for none.
func offsetOf(q *request, p partition) int64 { return int64((q.serial + p.index) % 3) }

// receive checks the responses. It returns the requests with acks 0 that must reach the broker.
func (c *client) receive(conn net.Conn, socket *net.TCPConn) (unacknowledged []*request) {
	for _, q := range c.script {
		if q.leaves {
			socket.SetLinger(0)
			break
		}
		want, ends := c.outcomes(q), false
		if q.noAcks {
			for _, o := range want {
				if ends = ends || o.refused; o.reaches == atBroker {
					unacknowledged = append(unacknowledged, q)
				}
			}
			if !ends {
				continue
			}
		}
		switch frame, err := readFrame(conn); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.t.Errorf("%v hangs", q)
		case err == nil && ends:
			c.t.Errorf("%v with acks 0 was refused, but the connection stays", q)
		case err == nil:
			q.gotResponse = true
			c.check(q, frame, want)
			continue
		case !ends && !c.disturbed && (c.shutDown == nil || q.arrived.Load()):
			c.t.Errorf("%v got no response: %v", q, err)
		case !ends && !c.disturbed:
			c.unanswered = q
		}
		break
	}
	return unacknowledged
}

func (c *client) check(q *request, frame []byte, want map[partition]outcome) {
	m, err := decodeResponse(q.key, q.version, frame)
	if err != nil || m.serial != c.correlation(q) {
		c.t.Errorf("%v got a response with correlation id %d, error %v", q, m.serial, err)
	}
	q.firstCode = m.code
	for _, e := range m.elements {
		q.firstCode = cmp.Or(q.firstCode, e.code, e.acknowledgeCode)
	}
	session := c.session.of(q)
	if q.inSession {
		c.session = fetchSession{id: m.session, epoch: session.epoch + 1, login: q.login, elements: c.elements(q)}
		c.sessions <- c.session
	}
	if m.code != 0 {
		restarts := m.code == fastcodec.CodeFetchSessionIDNotFound && session.id != 0 && c.secret != rewrite.Keep
		if q.arrived.Load() || !restarts && !c.refusesAllWith(q, m.code) {
			c.t.Errorf("%v failed as a whole with code %d", q, m.code)
		}
		return
	}
	// A session's response can have ids whose names the proxy has had to forget. The client tries again.
	forgotten := func(p partition) bool {
		return c.limits.Topics != 0 && q.version >= firstByID[q.key] &&
			slices.ContainsFunc(session.elements, func(e element) bool { return c.partitionOf(q, e) == p })
	}
	for _, e := range m.elements {
		p := c.partitionOf(q, e)
		if o, ok := want[p]; !ok || e.name != "" && e.name != p.topic {
			c.t.Errorf("%v: an extra result for %v, as %q", q, p, e.topic())
		} else if e.code != fastcodec.CodeUnknownTopicID || len(e.records) > 0 || !forgotten(p) {
			c.checkResult(q, p, e, o)
		}
		delete(want, p)
	}
	for p := range want {
		if !forgotten(p) {
			c.t.Errorf("%v: no result for %v", q, p)
		}
	}
}

func (c *client) checkResult(q *request, p partition, got element, want outcome) {
	signed := q.key == fastcodec.Produce || q.key == fastcodec.Fetch
	switch {
	case q.key == fastcodec.ShareFetch && (got.acknowledgeCode != 0) != (want.refused && offsetOf(q, p) != 0):
		c.t.Errorf("%v: %v has code %d, but %d for its acknowledgements", q, p, got.code, got.acknowledgeCode)
	case c.unknown(q, p) && got.code != 0 && len(got.records) == 0: // from whoever came first
	case got.code != want.code:
		c.t.Errorf("%v: %v has code %d, want %d", q, p, got.code, want.code)
	case want.reaches == atBroker && !q.arrived.Load():
		c.t.Errorf("%v: %v has a result that the broker never gave", q, p)
	case got.code == 0 && signed && got.offset != signature(want.reaches, q):
		c.t.Errorf("%v: %v has offset %d, want %d", q, p, got.offset, signature(want.reaches, q))
	case q.fetches():
		c.checkRecords(q, p, got.records, want.batches)
	}
}
