package proxy

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// TestObserve: the observer learns of each request with its response, whether that is the
// broker's, the Handler's or none, and of each connection that fails.
func TestObserve(t *testing.T) {
	t.Parallel() // it mostly waits for a connection to close
	b := startBroker(t, answers(func(key fastcodec.APIKey, version int16, _ []byte) []byte {
		switch key {
		case fastcodec.Produce:
			return nil
		case fastcodec.Metadata:
			return metadataBody(version, address{"internal.test", 9})
		}
		time.Sleep(20 * time.Millisecond)
		return beaten
	}))
	var mu sync.Mutex
	var all []Exchange
	s, _ := startServer(t, ServerOptions{Bootstrap: []string{b.Addr().String()}, Options: Options{
		Handler: handle(fastcodec.LeaveGroup, func(r *Request) { r.Answer(new(fastcodec.Raw)) }),
		Observe: func(x Exchange) {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, x)
		}}})
	c := connect(t, s.Addr())
	beat, leave := request(fastcodec.Heartbeat, 0, 1, "me", 0, 0), request(fastcodec.LeaveGroup, 0, 2, "me")
	ask(t, c, beat)
	ask(t, c, leave)
	silent := request(fastcodec.Produce, 3, 3, "me", produceBody(3, 0, "null")...)
	c.Write(silent)
	ask(t, c, request(fastcodec.Metadata, 1, 4, "me", askAll...))
	c.Write(request(9999, 0, 5, "me"))
	eventually(t, "the connection has failed", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(all) > 0 && all[len(all)-1].Err != nil
	})
	mu.Lock()
	defer mu.Unlock()
	all = slices.DeleteFunc(all, func(x Exchange) bool { return x.Key == fastcodec.Metadata && !x.Edited }) // the Server's own
	if len(all) != 5 {
		t.Fatalf("%+v", all)
	}
	if all[0].Latency < 20*time.Millisecond || all[0].Latency > 10*time.Second || !errors.Is(all[4].Err, fastcodec.ErrUnknownAPI) {
		t.Errorf("%+v", all)
	}
	for i, want := range []Exchange{
		{Key: fastcodec.Heartbeat, Broker: -1, Request: len(beat), Response: 8 + len(beaten)},
		{Key: fastcodec.LeaveGroup, Broker: -1, Request: len(leave), Response: 8, Answered: true, CodeUnknown: true}, // the answer is malformed
		{Key: fastcodec.Produce, Version: 3, Broker: -1, Request: len(silent), CodeUnknown: true},
		{Key: fastcodec.Metadata, Version: 1, Broker: -1, Edited: true},
		{Key: 9999, Broker: -1, CodeUnknown: true},
	} {
		x := all[i]
		if x.Latency, x.Err = 0, nil; want.Edited {
			x.Request, x.Response = 0, 0
		}
		if want.ClientID, want.RemoteAddr = "me", x.RemoteAddr; x != want || x.RemoteAddr.String() != c.LocalAddr().String() {
			t.Errorf("%d: %+v, want %+v", i, x, want)
		}
	}
}

func TestExchangeHasThePrincipalAndTheCodeThatTheClientGets(t *testing.T) {
	h := handle(fastcodec.LeaveGroup, func(r *Request) { r.Answer(&fastcodec.Raw{0, 30}) })
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) { r.Replace(&fastcodec.Raw{0, 27}) })
	var last Exchange
	w := newWire(newProxy(t, Options{Handler: h, Edits: hideAddresses, Observe: func(x Exchange) { last = x }}), nil)
	w.s.auth.Principal.Name = "alice"
	produced := produce.NewResponseData()
	produced.AddPartition([]byte("t"), ownID, 0)
	produced.AddPartition([]byte("t"), ownID, 1).ErrorCode = 6
	body, _ := produced.AppendTo([]byte{0}, 12)
	for want, x := range map[fastcodec.ErrorCode]trip{
		30: {request(fastcodec.LeaveGroup, 0, 1, "me"), nil},
		27: {beatWith(""), response(1, 0, 1)},
		6:  {produceOf(t, 12, ownID, "value"), response(5, body...)},
		31: {request(fastcodec.ListGroups, 0, 1, "me"), response(1, 0, 31, 0, 0, 0, 0)}, // not edited
	} {
		w.fromClient(x.request)
		if w.fromBroker(x.response); last.ErrorCode != want || last.Principal.Name != "alice" || w.err != nil {
			t.Errorf("%+v, want code %d; %v", last, want, w.err)
		}
	}
}

func TestExchangeHasTheNameOfARefusedLoginOnly(t *testing.T) {
	for code, want := range map[byte][2]string{0: {"ann", ""}, 58: {"", "ann"}} {
		var last Exchange
		w := newWire(newProxy(t, Options{SASL: true, Edits: hideAddresses, Observe: func(x Exchange) { last = x }}), nil)
		w.fromClient(join(handshake(1, 1, "PLAIN"), authenticate(1, 2, "\x00ann\x00guess")))
		w.fromBroker(accepted(1))
		w.fromBroker(authenticated(1, 2, code, ""))
		if got := [2]string{last.Principal.Name, last.RefusedLogin}; got != want {
			t.Errorf("code %d: got %q, want %q", code, got, want)
		}
	}
}

func TestObserveNeedsNeitherEditsNorAHandler(t *testing.T) {
	seen := make(chan fastcodec.APIKey, 1)
	e := openEnds(t, newProxy(t, Options{Observe: func(x Exchange) { seen <- x.Key }}), overTCP)
	beat, answer := request(fastcodec.Heartbeat, 0, 1, "me"), response(1, beaten...)
	carry(t, e.client, e.broker, beat, beat)
	carry(t, e.broker, e.client, answer, answer)
	if len(seen) == 0 || <-seen != fastcodec.Heartbeat {
		t.Error("the request wasn't observed")
	}
}

func TestAnsweredRequestWithAcks0IsObserved(t *testing.T) {
	var seen []Exchange
	h := handle(fastcodec.Produce, func(r *Request) { r.Answer(&produce.ResponseData{}) })
	c := newTrial(t, newProxy(t, Options{Handler: h, Observe: func(x Exchange) { seen = append(seen, x) }}))
	req := produceTo(t, ownID)
	req.Acks = 0
	c.ask(fastcodec.Produce, 13, req)
	if len(seen) != 1 || seen[0].Request == 0 || seen[0].Response != 0 || !seen[0].Answered {
		t.Errorf("observed %+v", seen)
	}
}

// The goroutine of responses can run between the write of requests and the report of those with acks 0.
func TestRequestsWithAcks0AreObservedBeforeLaterResponses(t *testing.T) {
	var got []fastcodec.APIKey
	w := newWire(newProxy(t, Options{Observe: func(x Exchange) { got = append(got, x.Key) }}), nil)
	silent := request(fastcodec.Produce, 3, 1, "me", produceBody(3, 0, "null")...)
	beat := request(fastcodec.Heartbeat, 0, 2, "me", 0, 0)
	writes := 0
	for in := join(silent, silent, beat); len(in) > 0; writes++ {
		step := w.s.fromClient(in)
		in = in[step.taken:]
		if len(in) == 0 {
			w.s.fromBroker(response(2, beaten...))
		}
		for w.s.hasForwarded() {
			w.s.observeForwarded(nil)
		}
	}
	if want := []fastcodec.APIKey{fastcodec.Produce, fastcodec.Produce, fastcodec.Heartbeat}; !slices.Equal(got, want) || writes != 2 {
		t.Errorf("got %v after %d writes, want %v after 2", got, writes, want)
	}
}
