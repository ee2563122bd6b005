package proxy

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// stamps returns a Handler that appends a mark to requests. To responses it appends the mark
// and the first byte of their request.
func stamps(mark byte) *Handler {
	with := func(body []byte, more ...byte) *fastcodec.Raw { return new(fastcodec.Raw(join(body, more))) }
	h := handle(AnyAPI, func(r *Request) {
		r.Value = []byte{mark, r.Body()[0]}
		r.Replace(with(r.Body(), mark))
	})
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) { r.Replace(with(r.Body(), r.Value.([]byte)...)) })
	return h
}

// pauses returns a Handler that holds each request and response once.
func pauses(later func(s *Session, resume func())) *Handler {
	h := handle(AnyAPI, func(r *Request) {
		if r.Value == nil {
			r.Value = true
			later(r.Session(), r.Hold())
		}
	})
	h.HandleResponse(AnyAPI, func(r *Response) {
		if r.Value != nil {
			r.Value = nil
			later(r.Session(), r.Hold())
		}
	})
	return h
}

func beatWith(body string) []byte   { return request(fastcodec.Heartbeat, 0, 1, "me", []byte(body)...) }
func beatenWith(body string) []byte { return response(1, []byte(body)...) }

func TestChainPassesRequestsInOrderAndResponsesInReverse(t *testing.T) {
	x := script{name: "nested", options: Options{Handler: Chain(stamps('a'), nil, Chain(stamps('b'), new(Handler), stamps('c')))},
		turns:    []turn{client(beatWith("1"), beatWith("2")), broker(beatenWith("x"), beatenWith("y"))},
		toBroker: join(beatWith("1abc"), beatWith("2abc")), toClient: join(beatenWith("xc1b1a1"), beatenWith("yc2b2a2")), check: quiet}
	x.run(t)
}

func TestChainStopsAtAnAnswerOrClose(t *testing.T) {
	h := Chain(stamps('a'), handle(AnyAPI, func(r *Request) {
		if r.Answer(&fastcodec.Raw{'!'}); r.Body()[0] == '2' {
			r.Close(nil)
		}
	}), stamps('b'))
	h.HandleRequest(fastcodec.Heartbeat, func(*Request) { t.Error("a function that was added to the chain saw the request") })
	x := script{name: "final", options: Options{Handler: h}, turns: []turn{client(beatWith("1"), beatWith("2"))},
		toBroker: []byte{}, toClient: beatenWith("!a1"), err: ErrRefused}
	x.run(t)
}

func TestChainResumesAtTheHandlerThatHeld(t *testing.T) {
	pause := pauses(func(_ *Session, resume func()) { time.AfterFunc(time.Millisecond, resume) })
	answers := handle(AnyAPI, func(r *Request) {
		if r.Body()[0] == '2' {
			r.Answer(&fastcodec.Raw{'!'})
		}
	})
	calls := 0
	counts := handle(AnyAPI, func(*Request) { calls++ })
	counts.HandleResponse(AnyAPI, func(*Response) { calls++ })
	e := openEnds(t, newProxy(t, Options{Handler: Chain(counts, stamps('a'), pause, stamps('b'), counts, answers)}), overTCP)
	for _, size := range []int{0, 30_000, 1 << 20} {
		pad := string(make([]byte, size))
		carry(t, e.client, e.broker, join(beatWith("1"+pad), beatWith("2"+pad), beatWith("3")), join(beatWith("1"+pad+"ab"), beatWith("3ab")))
		carry(t, e.broker, e.client, join(beatenWith(pad), beatenWith("z")), join(beatenWith(pad+"b1a1"), beatenWith("!b2a2"), beatenWith("zb3a3")))
	}
	e.client.Close()
	if <-e.result; calls != 9*4 {
		t.Errorf("%d calls for 9 requests, want 4 each", calls)
	}
}

func TestHeldResponseKeepsLaterOnesAndLetsRequestsPass(t *testing.T) {
	var resume func()
	h := new(Handler)
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) {
		if resume == nil {
			resume = r.Hold()
		}
	})
	w, other := newWire(newProxy(t, Options{Handler: h}), nil), request(fastcodec.ListGroups, 0, 2, "me")
	w.fromClient(beatWith(""))
	w.fromBroker(beatenWith(""))
	w.fromClient(other)
	w.fromBroker(response(2))
	equal(t, "to the broker", w.toBroker, join(beatWith(""), other))
	equal(t, "while it is held", w.toClient, nil)
	resume()
	w.pump()
	equal(t, "afterwards", w.toClient, join(beatenWith(""), response(2)))
}

func TestChainMergesThePartitionsThatEachHandlerRefused(t *testing.T) {
	var seen []int32
	refuses := func(partition int32) *Handler {
		return handle(fastcodec.Produce, func(r *Request) {
			var req produce.Request
			r.Parse(&req)
			for p := range req.Partitions() {
				seen = append(seen, p.Partition())
			}
			r.RefusePartition(ownTopic, partition, fastcodec.ErrorCode(40+partition))
		})
	}
	for second, want := range map[int32]string{0: "map[0:40 1:0]", 1: "map[0:40 1:41]"} {
		seen = nil
		data := produce.RequestData{Acks: 1}
		data.AddPartition([]byte(ownTopic), ownID, 0)
		data.AddPartition([]byte(ownTopic), ownID, 1)
		asked, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 8, CorrelationID: 5}, &data)
		w := newWire(newProxy(t, Options{Handler: Chain(refuses(0), refuses(second))}), nil)
		if w.fromClient(asked); second == 0 {
			w.fromBroker(producedBy(t, 8, 1))
		}
		var resp produce.Response
		if err := errors.Join(err, w.err, resp.Parse(w.toClient[8:], 8)); err != nil {
			t.Fatal(err)
		}
		codes := map[int32]int16{}
		for p := range resp.Partitions() {
			codes[p.Partition()] = int16(p.ErrorCode())
		}
		if fmt.Sprint(codes) != want || !slices.Equal(seen, []int32{0, 1, 1}) {
			t.Errorf("codes %v, want %s; the Handlers saw %v", codes, want, seen)
		}
	}
}

func TestFetchFunctionPreventsFetchSessionsAtAllVersions(t *testing.T) {
	p := newProxy(t, Options{Handler: Chain(handle(fastcodec.Fetch, func(*Request) {}), replacesAll())})
	for version := int16(7); fastcodec.Fetch.HasVersion(version); version++ {
		withEpoch := func(epoch int32) []byte {
			data := fetch.NewRequestData()
			data.SessionEpoch = epoch
			f, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Fetch, Version: version}, &data)
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		w := newWire(p, nil)
		w.fromClient(join(withEpoch(0), withEpoch(1)))
		equal(t, fmt.Sprint("v", version), w.toBroker, withEpoch(-1))
	}
}
