package modeltest

import (
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// A broker serves one connection, and checks that requests arrive as the model says.
type broker struct {
	*world
	last    int32 // the serial of the last request
	session fetchSession
}

// A fetchSession has the partitions that requests needn't repeat (KIP-227).
type fetchSession struct {
	id, epoch int32
	login     int32
	elements  []element
}

// errCut ends a connection within a response.
var errCut = errors.New("cut")

func (b *broker) serve(c net.Conn) {
	err := brokertest.Serve(c, func(r brokertest.Request) (fastcodec.Appender, error) {
		response, err := b.respond(&r.RequestHeader, r.Body)
		if err != nil || response == nil || b.last < 0 || !b.requests[b.last].cut {
			return response, err
		}
		out := must(fastcodec.AppendResponse(nil, r.Reply(), response))
		c.Write(out[:b.roll("cut", b.last).IntN(len(out))])
		return nil, errCut
	})
	if err != nil && err != errCut {
		b.t.Error("broker:", err)
	}
}

func (b *broker) respond(h *fastcodec.RequestHeader, body []byte) (fastcodec.Appender, error) {
	switch h.Key() {
	case fastcodec.Metadata:
		return describeTopics(body, h.Version())
	case fastcodec.SaslHandshake:
		return &saslhandshake.ResponseData{}, nil
	case fastcodec.SaslAuthenticate:
		return &saslauthenticate.ResponseData{}, nil
	}
	m, err := decodeRequest(h.Key(), h.Version(), body)
	if err != nil {
		return nil, err
	}
	q := b.requests[m.serial]
	if q.arrived.Swap(true) || q.serial < b.last {
		b.t.Errorf("%v arrived twice, or after request %d", q, b.last)
	} else if q.shutsDown {
		close(b.shutDown)
	}
	b.last = q.serial
	b.checkTurn(q)
	if q.key == fastcodec.Fetch && (m.epoch >= 0) != (q.inSession && !b.canDenyFetches()) {
		b.t.Errorf("%v has the session epoch %d", q, m.epoch)
	}
	if q.key == fastcodec.Fetch && m.epoch >= 0 {
		b.updateSession(q, m)
		m.session, m.elements = b.session.id, b.session.elements
	}
	b.check(q, m.elements)
	if q.noAcks && !b.answersAcks0 {
		return nil, nil
	}
	response := b.answer(atBroker, q, m.elements)
	response.session = m.session
	return encodeResponse(q.key, response), nil
}

// checkTurn checks that no link has decided on a fetch that follows q, before q has its response.
func (b *broker) checkTurn(q *request) {
	for _, later := range q.client.script {
		if !q.noAcks && later.serial > q.serial && later.fetches() && later.seen.Load() {
			b.t.Errorf("a link has seen %v before the response to %v", later, q)
		}
	}
}

func (b *broker) updateSession(q *request, m message) {
	s := &b.session
	if m.epoch == 0 {
		*s = fetchSession{id: q.serial}
	} else if m.session != s.id || m.epoch != s.epoch {
		b.t.Errorf("%v has session %d and epoch %d, want %d and %d", q, m.session, m.epoch, s.id, s.epoch)
	}
	s.elements = append(without(s.elements, m.forgotten), m.elements...)
	s.epoch++
}

func (b *broker) check(q *request, elements []element) {
	want := b.outcomes(q)
	for _, e := range elements {
		if e.topic() == "" && b.secretInResponses {
			continue // the substitute for a hidden id
		}
		p := b.partitionOf(q, e)
		if want[p].reaches != atBroker || e.topic() != b.prefix(q)+p.topic {
			b.t.Errorf("%v: %v must not reach the broker as %q, or only once", q, p, e.topic())
		} else if q.key == fastcodec.Produce {
			b.checkRecords(q, p, e.records, want[p].batches)
		} else if q.key != fastcodec.Fetch && e.offset != offsetOf(q, p) {
			b.t.Errorf("%v: %v arrived with offset %d, want %d", q, p, e.offset, offsetOf(q, p))
		}
		delete(want, p)
	}
	for p, o := range want {
		if o.reaches == atBroker {
			b.t.Errorf("%v arrived without %v", q, p)
		}
	}
}

// answer returns the response of the broker or of a link.
func (w *world) answer(author int, q *request, elements []element) message {
	m := message{elements: slices.Clone(elements)}
	for i, e := range elements {
		p := w.partitionOf(q, e)
		if p.topic == "" || w.unknown(q, p) {
			if e.code = fastcodec.CodeUnknownTopicID; e.offset != 0 {
				e.acknowledgeCode = e.code
			}
		} else if author == atBroker {
			e.code = w.partitionCode(atBroker, q, p)
		}
		e.offset, e.records = signature(author, q), []byte{}
		if q.fetches() && e.code == 0 {
			e.records = w.encodeBatches(q, p)
		}
		m.elements[i] = e
	}
	return m
}

// signature returns the offset for a successful result. Its last digit is the author, a link or the
// broker, and the others are the request's serial. So a client can check where a success came from.
func signature(author int, q *request) int64 { return 10*int64(q.serial) + int64(author) }

func (w *world) partitionOf(q *request, e element) partition {
	return partition{strings.TrimPrefix(e.topic(), w.prefix(q)), e.index}
}

func describeTopics(body []byte, version int16) (fastcodec.Appender, error) {
	var req metadata.Request
	if err := req.Parse(body, version); err != nil {
		return nil, err
	}
	resp := metadata.NewResponseData()
	for t := range req.Topics().All() {
		if name := (address{name: string(t.Topic()), id: t.TopicID()}).topic(); name != "" {
			resp.AddPartition([]byte(name), idOf(name), 0)
		}
	}
	return &resp, nil
}
