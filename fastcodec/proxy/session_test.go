// The rules of a session: rows S1 to S5 and P1 to P8 of the faults that proxies had.

package proxy

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// elsewhere gives every broker the address proxy.test:10000 + its node id.
func elsewhere(e rewrite.Endpoint) ([]byte, int32) { return []byte("proxy.test"), 10000 + e.NodeID }

// hideAddresses are the edits of a proxy that only stands between.
var hideAddresses = rewrite.Edits{Endpoints: rewrite.Endpoints{Response: elsewhere}}

// script is a conversation: what each side sends, in turn, and what comes of it.
type script struct {
	name    string
	options Options
	turns   []turn
	// What has come out at the end. nil: what went in.
	toBroker, toClient []byte
	err                error // wraps it
	check              func(t *testing.T, s *Session)
}

// turn is what one side sends.
type turn struct {
	broker bool
	bytes  []byte
}

func client(parts ...[]byte) turn { return turn{false, join(parts...)} }
func broker(parts ...[]byte) turn { return turn{true, join(parts...)} }

// addressProxy returns a Proxy that edits only addresses.
func addressProxy(t *testing.T, sasl bool) *Proxy {
	return newProxy(t, Options{Edits: hideAddresses, SASL: sasl})
}

func (x *script) run(t *testing.T) {
	t.Helper()
	p := addressProxy(t, x.options.SASL)
	if !reflect.DeepEqual(x.options, Options{SASL: x.options.SASL}) {
		if x.options.Edits.Endpoints.Response == nil {
			x.options.Edits.Endpoints.Response = elsewhere
		}
		p = newProxy(t, x.options)
	}
	for how, piece := range pieces {
		t.Run(x.name+"/"+how, func(t *testing.T) {
			w := newWire(p, piece())
			var requests, responses []byte
			for _, turn := range x.turns {
				if turn.broker {
					responses = append(responses, turn.bytes...)
					w.fromBroker(turn.bytes)
				} else {
					requests = append(requests, turn.bytes...)
					w.fromClient(turn.bytes)
				}
			}
			if !errors.Is(w.err, x.err) || w.err != nil && x.err == nil {
				t.Fatalf("error %v, want %v", w.err, x.err)
			}
			if x.toBroker != nil {
				requests = x.toBroker
			}
			if x.toClient != nil {
				responses = x.toClient
			}
			if x.err == nil || x.toBroker != nil {
				equal(t, "to the broker", w.toBroker, requests)
			}
			if x.err == nil || x.toClient != nil {
				equal(t, "to the client", w.toClient, responses)
			}
			if x.err == nil && (len(w.client) > 0 || len(w.broker) > 0) {
				t.Errorf("%d bytes of the client and %d of the broker are left", len(w.client), len(w.broker))
			}
			if x.check != nil {
				x.check(t, w.s)
			}
		})
	}
}

func equal(t *testing.T, what string, got, want []byte) {
	t.Helper()
	if bytes.Equal(got, want) {
		return
	}
	i := 0
	for i < len(got) && i < len(want) && got[i] == want[i] {
		i++
	}
	show := func(b []byte) string { return hex.EncodeToString(b[i:min(len(b), i+40)]) }
	t.Errorf("%s: %d bytes, want %d; from byte %d %s, want %s", what, len(got), len(want), i, show(got), show(want))
}

func quiet(t *testing.T, s *Session) {
	t.Helper()
	if !s.idle() {
		t.Errorf("%d requests in flight at the end", s.inflight.len())
	}
}

// produceBody is the body of a Produce request up to its acks, and what follows.
func produceBody(version, acks int16, transactional string) []byte {
	var b []byte
	switch {
	case version >= 9:
		b = append(b, 0)
		if transactional == "null" {
			b = append(b, 0)
		} else {
			b = fastcodec.AppendCompactString(b, []byte(transactional))
		}
	case version >= 3:
		if transactional == "null" {
			b = append(b, 0xff, 0xff)
		} else {
			b = fastcodec.AppendString(b, []byte(transactional))
		}
	}
	return append(b, byte(acks>>8), byte(acks), 0, 0, 0x75, 0x30, 0, 0, 0, 0)
}

// Responses that pass through the edits of addresses.
var (
	beaten        = []byte{0, 0}                   // v0
	noTopics      = []byte{0, 0, 0, 0}             // Produce v0
	noMetadata    = []byte{0, 0, 0, 0, 0, 0, 0, 0} // Metadata v0
	emptyProduced = []byte{0, 1, 0, 0, 0, 0, 0}    // Produce v9 to 13
	emptyProduce1 = []byte{0, 0, 0, 0, 0, 0, 0, 0} // Produce v1 to 8
	askAll        = []byte{0, 0, 0, 0}             // Metadata v0
)

// TestS1: a Produce request with acks 0 has no response, whatever its header and strings
// look like.
func TestS1(t *testing.T) {
	for version := int16(0); version <= 13; version++ {
		answer := emptyProduced
		switch {
		case version == 0:
			answer = noTopics
		case version < 9:
			answer = emptyProduce1
		}
		for _, id := range []string{"null", "", "producer-1", strings.Repeat("x", 200)} {
			for _, transactional := range []string{"null", "", "tx-1", strings.Repeat("t", 300)} {
				body := produceBody(version, 0, transactional)
				if version >= 9 {
					body = join([]byte{2, 5, 1, 9, 200, 1, 0}, body[1:]) // tags in the header
				}
				x := script{name: fmt.Sprintf("v%d, client %.5s, transaction %.5s", version, id, transactional), turns: []turn{
					client(request(fastcodec.Metadata, 0, 1, "me", askAll...),
						request(fastcodec.Produce, version, 2, id, body...),
						request(fastcodec.Produce, version, 3, id, produceBody(version, 1, transactional)...),
						request(fastcodec.Produce, version, 4, id, body...),
						request(fastcodec.Heartbeat, 0, 5, id, 0)),
					broker(response(1, noMetadata...), response(3, answer...), response(5, beaten...)),
				}, check: quiet}
				x.run(t)
			}
		}
	}
}

// TestS2: pairing is by order, whatever the correlation ids.
func TestS2(t *testing.T) {
	var requests, responses []byte
	for i, id := range []int32{7, 7, 7, 2147483647, -2147483648, -1, 0, 7} {
		requests = append(requests, request(fastcodec.APIKey(11+i%3), 0, id, "me", byte(i))...)
		responses = append(responses, response(id, byte(i), 1, 2)...)
	}
	for _, x := range []script{
		{name: "same, wrapped and negative ids", turns: []turn{client(requests), broker(responses)}, check: quiet},
		{name: "out of order", turns: []turn{client(request(fastcodec.Metadata, 5, 1, "me"), request(fastcodec.Heartbeat, 0, 2, "me")), broker(response(2, 1))}, err: ErrCorrelation},
		{name: "nobody asked", turns: []turn{client(request(fastcodec.Heartbeat, 0, 1, "me")), broker(response(1, 1), response(2))}, toClient: response(1, 1), err: ErrUnexpected},
	} {
		x.run(t)
	}
}

// TestP1: a handshake that the broker refuses changes nothing: what follows are requests,
// also if they came before the refusal.
func TestP1(t *testing.T) {
	named := join([]byte{0, 0, 0, 1, 0, 0, 0, 1}, fastcodec.AppendString(nil, []byte("internal.mark")), []byte{0, 0, 0x23, 0x84, 0, 0, 0, 0})
	hidden := join([]byte{0, 0, 0, 1, 0, 0, 0, 1}, fastcodec.AppendString(nil, []byte("proxy.test")), []byte{0, 0, 0x27, 0x11, 0, 0, 0, 0})
	for _, code := range []byte{33, 34} {
		for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "OAUTHBEARER", "GSSAPI", "X-OTHER"} {
			refused := response(1, 0, code, 0, 0, 0, 0)
			questions := join(request(fastcodec.Metadata, 0, 2, "me", askAll...), request(fastcodec.Metadata, 0, 3, "me", askAll...))
			for _, x := range []script{
				{name: "in turn", turns: []turn{client(handshake(0, 1, mechanism)), broker(refused), client(questions), broker(response(2, named...), response(3, named...))}},
				{name: "at once", turns: []turn{client(handshake(0, 1, mechanism), questions), broker(refused), broker(response(2, named...), response(3, named...))}},
			} {
				x.toClient, x.check = join(refused, response(2, hidden...), response(3, hidden...)), quiet
				x.run(t)
			}
		}
	}
}

// TestP2: acks that can't be read for certain end the connection. Kafka reads an overlong
// count of 80 80 80 80 10 as 0.
func TestP2(t *testing.T) {
	question := request(fastcodec.Metadata, 0, 2, "me", askAll...)
	overlong := join([]byte{0x80, 0x80, 0x80, 0x80, 0x10}, produceBody(9, 0, "null")[1:])
	large := join([]byte{1, 5}, fastcodec.AppendUvarint(nil, 512<<10), make([]byte, 512<<10), produceBody(9, 0, "null")[1:])
	legal := join([]byte{0x80, 0x80, 0x80, 0x80, 0}, produceBody(9, 0, "null")[1:])
	for _, x := range []script{
		{name: "overlong", turns: []turn{client(request(fastcodec.Produce, 9, 2, "me", overlong...), question)}, toBroker: []byte{}, err: fastcodec.ErrVarint},
		{name: "legal, but long", turns: []turn{client(request(fastcodec.Produce, 9, 2, "me", legal...), question), broker(response(2, noMetadata...))}, check: quiet},
	} {
		x.run(t)
	}
	// Either way is right: it isn't forwarded, or its acks were read.
	p := newProxy(t, Options{Edits: hideAddresses})
	w := newWire(p, nil)
	w.fromClient(join(request(fastcodec.Produce, 9, 2, "me", large...), question))
	if w.err == nil && w.s.inflight.len() != 1 || w.err != nil && len(w.toBroker) > 0 {
		t.Errorf("%v, %d in flight, %d bytes to the broker", w.err, w.s.inflight.len(), len(w.toBroker))
	}
}

// TestP3: no sum of sizes overflows, on 32-bit systems too.
func TestP3(t *testing.T) {
	for _, required := range []bool{false, true} {
		p := newProxy(t, Options{Edits: hideAddresses, SASL: required})
		for size := uint32(0x7ffffff0); size < 0x80000010; size++ {
			prefix := []byte{byte(size >> 24), byte(size >> 16), byte(size >> 8), byte(size)}
			for _, key := range []fastcodec.APIKey{fastcodec.Heartbeat, fastcodec.Metadata, fastcodec.Produce, fastcodec.SaslHandshake, fastcodec.SaslAuthenticate, 9999} {
				for _, piece := range []func(int) int{whole, bytewise} {
					w := newWire(p, piece)
					w.fromClient(join(prefix, request(key, 0, 1, "me", produceBody(0, 1, "")...)[4:]))
					if size > 0x7fffffff && w.err == nil {
						t.Errorf("size %x passes", size)
					}
					w = newWire(p, piece)
					w.s.auth.Succeeded = true
					w.fromClient(request(key, 0, 1, "me", produceBody(0, 1, "")...))
					w.fromBroker(join(prefix, []byte{0, 0, 0, 1, 0, 0, 0}))
				}
			}
		}
	}
}

func TestAcksAreReadAfterATransactionalID(t *testing.T) {
	p := newProxy(t, Options{Edits: hideAddresses})
	for version := int16(3); fastcodec.Produce.HasVersion(version); version++ {
		for _, transactional := range []string{"null", "", "t", "tx", "\x00\x00", strings.Repeat("t", 255)} {
			for acks := range int16(2) {
				w, f := newWire(p, nil), request(fastcodec.Produce, version, 1, "me", produceBody(version, acks, transactional)...)
				if w.fromClient(join(f, f)); w.err != nil || w.s.inflight.len() != 2*int(acks) {
					t.Errorf("v%d, id %.5q, acks %d: %d in flight, %v", version, transactional, acks, w.s.inflight.len(), w.err)
				}
			}
		}
	}
}

func TestEachNewTopicIDOfAConnectionIsLookedUp(t *testing.T) {
	var names []string
	w, m := newWire(newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
		names = append(names, r.TopicName(nil, []fastcodec.UUID{ownID, othersID}[len(names)]))
	})}), nil), &model{}
	for _, id := range []fastcodec.UUID{ownID, othersID} {
		for w.fromClient(produceOf(t, 13, id, "value")); len(w.toBroker) > 0; w.fromBroker(m.out) {
			m.out = nil
			m.read(w.toBroker)
			w.toBroker = nil
		}
	}
	if !reflect.DeepEqual(names, []string{ownTopic, othersTopic}) || w.err != nil {
		t.Errorf("%q, %v", names, w.err)
	}
}
