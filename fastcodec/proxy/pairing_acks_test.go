package proxy

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func withAcks0(id int32) []byte {
	return request(fastcodec.Produce, 3, id, "me", produceBody(3, 0, "null")...)
}

func beatOf(id int32) []byte { return request(fastcodec.Heartbeat, 0, id, "me", 0, 0) }

// silentPolicies let a request with acks 0 pass unread, held as a whole, or as a copy.
func silentPolicies() map[string]Options {
	return map[string]Options{
		"addresses": {Edits: hideAddresses},
		"Handler":   {Edits: hideAddresses, Handler: handle(AnyAPI, func(*Request) {})},
		"Replace":   {Edits: hideAddresses, Handler: replacesAll()},
	}
}

// produced returns the body of a Produce response that names a broker where its version can.
func produced(t *testing.T, version int16) []byte {
	m := produce.NewResponseData()
	m.AddPartition([]byte(ownTopic), ownID, 0)
	if version >= 10 {
		m.NodeEndpoints = []produce.ResponseNodeEndpointData{{Host: []byte("inner.test"), Port: 9092}}
	}
	if version >= 9 {
		return join([]byte{0}, encoded(t, &m, version))
	}
	return encoded(t, &m, version)
}

// answerAll answers the requests that the broker has. bodies has the responses to all but Produce.
func (w *wire) answerAll(t *testing.T, answersSilent bool, bodies map[fastcodec.APIKey][]byte) {
	var out []byte
	for len(w.toBroker) > 0 {
		payload := takeFrame(&w.toBroker)
		e := entry{head: binary.BigEndian.Uint64(payload)}
		if acks, ok := fastcodec.PeekProduceAcks(payload); !ok {
			out = append(out, response(e.correlation(), bodies[e.key()]...)...)
		} else if acks != 0 || answersSilent {
			out = append(out, response(e.correlation(), produced(t, e.version())...)...)
		}
	}
	w.fromBroker(out)
}

// conversation returns requests by their letters: 0 for acks 0, p for another Produce, m for Metadata
// and h for Heartbeat. The Produce requests take turns at the versions. awaited lacks those with acks 0.
func conversation(letters string, id func(int32) int32, versions []int16) (all, awaited []byte) {
	for i, letter := range letters {
		version, id := versions[i%len(versions)], id(int32(i))
		frame := map[rune][]byte{
			'0': request(fastcodec.Produce, version, id, "me", produceBody(version, 0, "null")...),
			'p': request(fastcodec.Produce, version, id, "me", produceBody(version, 1, "null")...),
			'm': request(fastcodec.Metadata, 0, id, "me", askAll...),
			'h': beatOf(id),
		}[letter]
		all = append(all, frame...)
		if letter != '0' {
			awaited = append(awaited, frame...)
		}
	}
	return all, awaited
}

// The client gets the same bytes as if it had sent no request with acks 0, or the first of them and an error.
func TestResponseToAcks0GetsNothingPastAnEdit(t *testing.T) {
	brokers := metadata.NewResponseData()
	brokers.Brokers = []metadata.ResponseBrokerData{{Host: []byte("inner.test"), Port: 9092}}
	bodies := map[fastcodec.APIKey][]byte{fastcodec.Metadata: encoded(t, &brokers, 0), fastcodec.Heartbeat: beaten}
	numberings := map[string]func(int32) int32{
		"counting":      func(i int32) int32 { return i },
		"counting down": func(i int32) int32 { return -i },
		"constant":      func(int32) int32 { return 0 },
		"alternating":   func(i int32) int32 { return i % 2 },
		"wrapping":      func(i int32) int32 { return math.MaxInt32 - 4 + i },
		"largest":       func(int32) int32 { return math.MaxInt32 },
	}
	for policy, options := range silentPolicies() {
		p := newProxy(t, options)
		for numbering, id := range numberings {
			for _, letters := range []string{"0mh000hm0pm0", "0hmh", "0ppmh", "00pphm", "p0p0hmh"} {
				for _, versions := range [][]int16{{3}, {12}, {10, 9}, {9, 10}, {3, 12, 8}} {
					all, awaited := conversation(letters, id, versions)
					want := newWire(p, nil)
					want.fromClient(awaited)
					want.answerAll(t, false, bodies)
					if want.err != nil || bytes.Contains(want.toClient, []byte("inner.test")) {
						t.Fatalf("%s, %v: without acks 0: %q, %v", policy, versions, want.toClient, want.err)
					}
					for arrival, piece := range pieces {
						for _, answers := range []bool{false, true} {
							what := fmt.Sprintf("%s, %s, %s, versions %v, %s, broker answers acks 0: %t", policy, numbering, letters, versions, arrival, answers)
							w := newWire(p, piece())
							w.fromClient(all)
							equal(t, what+": to the broker", w.toBroker, all)
							w.answerAll(t, answers, bodies)
							mayEnd := !strings.HasPrefix(numbering, "counting") && (answers || len(versions) > 1)
							if mayEnd && errors.Is(w.err, errAmbiguous) {
								equal(t, what, w.toClient, want.toClient[:min(len(w.toClient), len(want.toClient))])
								continue
							}
							equal(t, what, w.toClient, want.toClient)
							if w.err != nil || !w.s.idle() {
								t.Fatalf("%s: %v, %d in flight", what, w.err, w.s.inflight.len())
							}
						}
					}
				}
			}
		}
	}
}

func TestResponseWithARepeatedID(t *testing.T) {
	acked := request(fastcodec.Produce, 3, 1, "me", produceBody(3, 1, "null")...)
	unasked, beat := response(1, produced(t, 3)...), response(1, beaten...)
	trailing := response(1, append(produced(t, 3), 0)...)
	answers := handle(fastcodec.LeaveGroup, func(r *Request) { r.Answer(&fastcodec.Raw{0, 0}) })
	for _, x := range []script{
		{name: "after a dropped one", turns: []turn{client(withAcks0(1)), broker(unasked), client(acked), broker(unasked)}, toClient: unasked, check: quiet},
		{name: "reads as Produce after a dropped one", turns: []turn{client(withAcks0(1)), broker(unasked), client(withAcks0(1), beatOf(1)), broker(unasked)}, toClient: []byte{}, err: errAmbiguous},
		{name: "reads as Produce", turns: []turn{client(withAcks0(1), beatOf(1)), broker(unasked)}, toClient: []byte{}, err: errAmbiguous},
		{name: "without topics", turns: []turn{client(withAcks0(1), beatOf(1)), broker(response(1, emptyProduce1...))}, toClient: []byte{}, err: errAmbiguous},
		{name: "too large to tell", options: Options{Limits: Limits{Response: 20}}, turns: []turn{client(withAcks0(1), beatOf(1)), broker(unasked)}, toClient: []byte{}, err: errAmbiguous},
		{name: "trailing bytes", turns: []turn{client(withAcks0(1), beatOf(1)), broker(trailing)}, check: quiet},
		{name: "Produce gets the first", turns: []turn{client(withAcks0(1), acked), broker(unasked, response(1, emptyProduce1...))}, toClient: unasked, check: quiet},
		{name: "acks 0 comes later", turns: []turn{client(withAcks0(0), beatOf(1), withAcks0(1)), broker(response(0), beat, unasked)}, toClient: beat, check: quiet},
		{name: "another version comes later", turns: []turn{client(withAcks0(1), acked, request(fastcodec.Produce, 4, 1, "me", produceBody(4, 0, "null")...)), broker(unasked)}, check: quiet},
		{name: "a later request has it", turns: []turn{client(withAcks0(1), beatOf(2), beatOf(1)), broker(unasked, response(2, beaten...))}, toClient: response(2, beaten...)},
		{name: "the Handler answers", options: Options{Handler: answers}, turns: []turn{client(withAcks0(1), request(fastcodec.LeaveGroup, 0, 1, "me")), broker(unasked)},
			toBroker: withAcks0(1), toClient: beat, check: quiet},
		{name: "login", turns: []turn{client(withAcks0(1), handshake(1, 1, "PLAIN")), broker(unasked)}, toClient: []byte{}, err: errAmbiguous},
	} {
		x.run(t)
	}
}

// KafkaJS takes an id before it compresses a batch, so later requests overtake that one.
func TestIDsOutOfOrderKeepTheConnection(t *testing.T) {
	acked := request(fastcodec.Produce, 3, 3, "me", produceBody(3, -1, "null")...)
	done := func(id int32) []byte { return response(id, produced(t, 3)...) }
	for _, x := range []script{
		{name: "Produce", turns: []turn{client(withAcks0(2), withAcks0(4)), broker(done(2), done(4)), client(acked), broker(done(3))}, toClient: done(3), check: quiet},
		{name: "another API", turns: []turn{client(withAcks0(2), withAcks0(4), beatOf(3)), broker(done(2), done(4), response(3, beaten...))}, toClient: response(3, beaten...), check: quiet},
		{name: "ids wrap", turns: []turn{client(withAcks0(math.MaxInt32), withAcks0(0), acked), broker(done(math.MaxInt32), done(0), done(3))}, toClient: done(3), check: quiet},
	} {
		x.run(t)
	}
}

func TestHeldResponseIsNotCheckedAgainstLaterRequests(t *testing.T) {
	var resume func()
	h := new(Handler)
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) {
		if resume == nil {
			resume = r.Hold()
		}
	})
	w := newWire(newProxy(t, Options{Handler: h}), nil)
	beat := response(1, make([]byte, 8)...) // also an empty Produce v3
	w.fromClient(join(request(fastcodec.Produce, 9, 1, "me", produceBody(9, 0, "null")...), request(fastcodec.Heartbeat, 4, 1, "me", 0)))
	w.fromBroker(beat)
	w.fromClient(withAcks0(1))
	if resume == nil {
		t.Fatal("the Handler got no response:", w.err)
	}
	resume()
	w.pump()
	equal(t, "to the client", w.toClient, beat)
}

// The proxy's own requests have the id 0, unless the client has used that with acks 0.
func TestResponseToAcks0IsNotTakenForThatToAQuestion(t *testing.T) {
	c := newTrial(t, newProxy(t, Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}))
	byID := parcel{t, fastcodec.Produce, 13, false, encoded(t, produceTo(t, ownID), 13)}
	c.fromClient(join(withAcks0(0), byID.frame(1)))
	c.answerAll(t, true, map[fastcodec.APIKey][]byte{fastcodec.Metadata: join([]byte{0}, c.lookup(byID))})
	equal(t, "to the broker", c.toBroker, byID.frame(1))
	if c.err != nil || len(c.toClient) > 0 {
		t.Errorf("the client gets %x, %v", c.toClient, c.err)
	}
}

func TestWrongResponsesAreStillErrors(t *testing.T) {
	answers := handle(fastcodec.Produce, func(r *Request) { r.Answer(new(fastcodec.Raw)) })
	for name, x := range map[string]struct {
		handler        *Handler
		client, broker []byte
		want           error
	}{
		"acks 0 never reached the broker": {answers, withAcks0(1), response(1), ErrUnexpected},
		"a later request's":               {nil, join(withAcks0(1), beatOf(2), beatOf(3)), response(3, beaten...), ErrCorrelation},
		"no correlation id":               {nil, withAcks0(1), frame([]byte{0}), ErrUnexpected},
	} {
		w := newWire(newProxy(t, Options{Edits: hideAddresses, Handler: x.handler}), nil)
		w.fromClient(x.client)
		w.fromBroker(x.broker)
		if !errors.Is(w.err, x.want) || len(w.toClient) > 0 {
			t.Errorf("%s: the client gets %x, and the error is %v; want %v", name, w.toClient, w.err, x.want)
		}
	}
}

func TestResponseToAcks0IsNotObserved(t *testing.T) {
	unasked, answer := response(1, emptyProduce1...), response(2, beaten...)
	for name, x := range map[string]struct {
		edits rewrite.Edits
		want  []byte
	}{
		"with edits":   {hideAddresses, answer},
		"only Observe": {rewrite.Edits{}, join(unasked, answer)},
	} {
		var sizes []int
		w := newWire(newProxy(t, Options{Edits: x.edits, Observe: func(x Exchange) { sizes = append(sizes, x.Response) }}), bytewise)
		w.fromClient(join(withAcks0(1), beatOf(2)))
		w.fromBroker(join(unasked, answer))
		equal(t, name, w.toClient, x.want)
		if w.err != nil || !slices.Equal(sizes, []int{0, len(answer)}) {
			t.Errorf("%s: observed responses of %v bytes, %v", name, sizes, w.err)
		}
	}
}

func TestLargeResponsesAfterAcks0TakeNoMemory(t *testing.T) {
	for name, pair := range transports {
		t.Run(name, func(t *testing.T) {
			p := newProxy(t, Options{Edits: hideAddresses, Limits: Limits{Response: 1000}})
			e := openEnds(t, p, pair)
			large := make([]byte, 1<<20)
			fetch := func(id int32) []byte { return request(fastcodec.Fetch, 4, id, "me", large...) }
			requests := join(withAcks0(1), fetch(1), withAcks0(2), fetch(3))
			carry(t, e.client, e.broker, requests, requests)
			carry(t, e.broker, e.client, response(1, large...), response(1, large...))
			carry(t, e.broker, e.client, join(response(2, large...), response(3, large...)), response(3, large...))
			if m := p.Memory(); m.Held+m.Spare > 0 {
				t.Errorf("%+v", m)
			}
			e.broker.Close()
		})
	}
}

func TestBrokerThatAnswersAcks0ReadsAllRequestsOfAClientThatHasLeft(t *testing.T) {
	const requests = 2000
	e := openEnds(t, newProxy(t, Options{Edits: hideAddresses}), overTCP)
	one := withAcks0(1)
	e.client.Write(bytes.Repeat(one, requests))
	e.client.(*net.TCPConn).CloseWrite()
	io.Copy(io.Discard, e.client) // until the proxy is done with the client
	for i := range requests {
		_, readErr := io.ReadFull(e.broker, one)
		_, writeErr := e.broker.Write(response(1, emptyProduce1...))
		if err := errors.Join(readErr, writeErr); err != nil {
			t.Fatalf("request %d: %v", i, err)
		}
	}
	e.broker.Close()
	if err := <-e.result; err != nil {
		t.Error(err)
	}
}

// staysOpen is a connection to a broker that ignores the end of its input.
type staysOpen struct{ net.Conn }

func (staysOpen) CloseWrite() error { return nil }

func TestWaitForTheBrokerToCloseEnds(t *testing.T) {
	for name, x := range map[string]struct {
		answerEvery, deadline, want time.Duration
	}{
		"silent":          {time.Minute, time.Hour, lingerMost},
		"keeps answering": {lingerMost / 4, time.Hour, owedMost},
		"deadline":        {lingerMost / 4, 2 * time.Second, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, front := net.Pipe()
			broker, back := net.Pipe()
			var ends sync.WaitGroup
			defer ends.Wait()
			ends.Go(func() {
				carry(t, client, broker, withAcks0(1), withAcks0(1))
				client.Close()
				for err := error(nil); err == nil; {
					time.Sleep(x.answerEvery)
					_, err = broker.Write(response(1, emptyProduce1...))
				}
			})
			ctx, cancel := context.WithTimeout(t.Context(), x.deadline)
			defer cancel()
			start := time.Now()
			newProxy(t, Options{Edits: hideAddresses}).ServeConn(ctx, front, func(context.Context) (net.Conn, error) { return staysOpen{back}, nil })
			if got := time.Since(start); got != x.want {
				t.Errorf("%s: the connection ends after %v, want %v", name, got, x.want)
			}
		})
	}
}

func TestResponsesAfterAcks0AllocateNothing(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("these builds allocate on purpose")
	}
	acked := request(fastcodec.Produce, 3, 1, "me", produceBody(3, 1, "null")...)
	for name, x := range map[string]trip{
		"dropped": {join(beatOf(2), withAcks0(1)), join(response(2, beaten...), response(1, emptyProduce1...))},
		"repeated id": {join(withAcks0(1), acked, request(fastcodec.Fetch, 4, 1, "me")),
			join(response(1, produced(t, 3)...), response(1, make([]byte, 100)...))},
	} {
		s := newWire(newProxy(t, Options{Edits: hideAddresses}), nil).s
		if n := testenv.Allocations(20, func() {
			if sent, got := s.fromClient(x.request), s.fromBroker(x.response); sent.taken != len(x.request) || got.taken != len(x.response) {
				t.Fatal(sent.err, got.err)
			}
		}); n > 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}
