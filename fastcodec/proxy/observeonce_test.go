package proxy

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// An auditRun is one connection with random requests, which ends in some way at one of them.
//
// The client id of request i has 1000*i bytes, and the rest of it fewer than 1000. So the size
// in an Exchange tells the request, and so does the client id in a Handler or at the broker.
type auditRun struct {
	t      *testing.T
	ending string
	at     int // the request at which the connection ends

	mu       sync.Mutex
	reached  map[int]bool // the broker has got the request, or the Handler has answered it
	observed map[int][]Exchange
	trigger  chan struct{} // closed once the connection can be ended
	once     sync.Once
}

const auditUnit = 1000

// auditKinds are the requests of a run. A Produce request by id needs a lookup.
var auditKinds = []string{"forwarded", "answered", "held", "acks 0", "acks 0 answered", "by id", "split"}

var auditEndings = []string{
	"all answered", "client closes", "client resets", "broker closes", "broker resets", "broker stalls", "malformed response",
	"Close", "response Close", "panic", "response panic", "Goexit", "response Goexit", "Observe panics",
	"Hold", "response Hold", "refused part", "refused part answered", "cancel", "drain",
}

func (x *auditRun) request(i int, kind string) []byte {
	h := fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 12, CorrelationID: int32(i), ClientID: make([]byte, auditUnit*i)}
	data := produceToBoth(x.t)
	var m fastcodec.Appender = data
	switch kind {
	case "forwarded", "answered", "held":
		// Not an API that waits for its turn: as at Kafka, a stalled broker would then hide that the client has left.
		h.Key, h.Version, m = fastcodec.DescribeGroups, 5, &describegroups.RequestData{Groups: [][]byte{[]byte(kind)}}
	case "by id":
		h.Version, m = 13, produceTo(x.t, fastcodec.UUID{Hi: 1, Lo: uint64(i)})
	case "acks 0":
		data.Acks = 0
	case "acks 0 answered":
		data.Acks, data.TimeoutMs = 0, 1
	case "split":
		data.Acks, data.TimeoutMs = 0, 2
		data.Topics[0].Partitions[0].Records = numberedBatch(x.t, records.None, 3, 1)
	}
	frame, err := fastcodec.AppendRequest(nil, &h, m)
	if err != nil {
		x.t.Fatal(err)
	}
	return frame
}

func (x *auditRun) note(i int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.reached[i] = true
}

// endsAt reports whether the run ends at request i in one of the given ways.
func (x *auditRun) endsAt(i int, endings ...string) bool {
	if i != x.at || !slices.Contains(endings, x.ending) {
		return false
	}
	x.once.Do(func() { close(x.trigger) })
	return true
}

func (x *auditRun) observe(e Exchange) {
	x.mu.Lock()
	defer x.mu.Unlock()
	i := e.Request / auditUnit
	x.observed[i] = append(x.observed[i], e)
	if x.endsAt(i, "Observe panics") {
		panic("bug")
	}
}

// faults returns a Handler that ends the connection.
func (x *auditRun) faults() *Handler {
	h := handle(AnyAPI, func(r *Request) {
		i := len(r.ClientID()) / auditUnit
		r.Value = i
		switch {
		case x.endsAt(i, "Close"):
			r.Close(nil)
		case x.endsAt(i, "panic"):
			panic("bug")
		case x.endsAt(i, "Goexit"):
			runtime.Goexit()
		case x.endsAt(i, "Hold"):
			r.Hold()
		case x.endsAt(i, "refused part", "refused part answered"):
			r.RefusePartition(othersTopic, 0, fastcodec.CodePolicyViolation)
		}
	})
	h.HandleResponse(AnyAPI, func(r *Response) {
		switch i := r.Value.(int); {
		case x.endsAt(i, "response Close"):
			r.Close(nil)
		case x.endsAt(i, "response panic"):
			panic("bug")
		case x.endsAt(i, "response Goexit"):
			runtime.Goexit()
		case x.endsAt(i, "response Hold"):
			r.Hold()
		}
	})
	return h
}

// kinds returns a Handler that answers, holds and enlarges the requests that ask for it.
func (x *auditRun) kinds() *Handler {
	h := handle(fastcodec.DescribeGroups, func(r *Request) {
		var view describegroups.Request
		r.Parse(&view)
		switch kind := string(view.Groups().At(0)); {
		case kind == "answered":
			x.note(len(r.ClientID()) / auditUnit)
			r.Refuse(fastcodec.CodePolicyViolation, "")
		case kind == "held" && r.Value == nil:
			r.Value = true
			go r.Hold()()
		}
	})
	h.HandleRequest(fastcodec.Produce, func(r *Request) {
		switch parsedProduce(r).TimeoutMs {
		case 1:
			x.note(len(r.ClientID()) / auditUnit)
			r.Answer(new(produce.ResponseData))
		case 2:
			r.EditRecords(paddingWith(360_000))
		}
	})
	return h
}

// serve plays the broker. Some endings make it stall, so that requests stay in flight.
func (x *auditRun) serve(conn net.Conn) {
	defer conn.Close()
	frames, stalled := fastcodec.NewReader(conn, fastcodec.Limits{}), false
	for frame, err := frames.Next(); err == nil; frame, err = frames.Next() {
		h, body, _ := fastcodec.ParseRequest(frame.Payload())
		q := parcel{x.t, h.Key(), h.Version(), false, body}
		if q.key == fastcodec.Metadata { // the proxy's own
			conn.Write(parcel{x.t, q.key, q.version, true, encoded(x.t, new(metadata.NewResponseData()), q.version)}.frame(h.CorrelationID()))
			continue
		}
		i := len(h.ClientID()) / auditUnit
		x.note(i)
		switch acks, _ := fastcodec.PeekProduceAcks(frame.Payload()); {
		case x.endsAt(i, "broker closes", "broker resets"):
			endAsBroker(conn, x.ending == "broker resets")
			return
		case x.endsAt(i, "malformed response"):
			conn.Write([]byte{0xff, 0, 0, 0}) // a negative size
		case x.endsAt(i, "client closes", "client resets", "broker stalls", "cancel"):
			stalled = true
		case !stalled && (q.key != fastcodec.Produce || acks != 0):
			x.endsAt(i, "all answered", "drain")
			conn.Write(q.served().frame(h.CorrelationID()))
		}
	}
}

// run sends n requests, ends the connection, and waits until the proxy and the broker are done.
func (x *auditRun) run(r *rand.Rand, n int) (kinds []string) {
	var sent []byte
	for i := 1; i <= n; i++ {
		kind := auditKinds[r.IntN(len(auditKinds))]
		if i == x.at {
			kind = map[string]string{"refused part": "acks 0", "refused part answered": "acks 0 answered"}[x.ending]
			if kind == "" {
				kind = "forwarded"
			}
		}
		kinds = append(kinds, kind)
		sent = append(sent, x.request(i, kind)...)
	}
	p := newProxy(x.t, Options{Handler: Chain(x.faults(), x.kinds()), Observe: x.observe})
	p.log.log = slog.New(slog.DiscardHandler)
	client, front := overTCP(x.t)
	broker, back := overTCP(x.t)
	c := p.newConn(x.t.Context(), front)
	c.abandon = func() {}
	var all sync.WaitGroup
	all.Go(func() {
		c.serve(x.t.Context(), func(context.Context) (net.Conn, error) { return back, nil })
	})
	all.Go(func() { x.serve(broker) })
	all.Go(func() {
		io.Copy(io.Discard, client)
		client.Close()
	})
	client.Write(sent)
	select {
	case <-x.trigger:
	case <-time.After(time.Minute):
		x.t.Errorf("%s: request %d of %q wasn't reached", x.ending, x.at, kinds)
	}
	switch x.ending {
	case "drain":
		c.drain()
	case "cancel", "broker stalls", "Hold", "response Hold": // the watchdog would take a second
		c.end(context.Canceled)
	case "client resets":
		client.(*net.TCPConn).SetLinger(0)
		client.Close()
	case "client closes", "all answered":
		client.(*net.TCPConn).CloseWrite()
	}
	all.Wait()
	return kinds
}

func TestObserveGetsEachForwardedOrAnsweredRequestExactlyOnce(t *testing.T) {
	for seed := range 5 * len(auditEndings) {
		r := rand.New(rand.NewPCG(uint64(seed), 23))
		n := 1 + r.IntN(10)
		x := &auditRun{t: t, ending: auditEndings[seed%len(auditEndings)], at: 1 + r.IntN(n),
			reached: map[int]bool{}, observed: map[int][]Exchange{}, trigger: make(chan struct{})}
		kinds := x.run(r, n)
		x.mu.Lock()
		what := fmt.Sprintf("seed %d, %s at request %d of %q", seed, x.ending, x.at, kinds)
		for _, i := range slices.Sorted(maps.Keys(x.reached)) {
			if len(x.observed[i]) == 0 {
				t.Errorf("%s: request %d wasn't observed", what, i)
			}
		}
		for i, all := range x.observed {
			e, hasResponse := all[0], i > 0 && !slices.Contains([]string{"acks 0", "acks 0 answered", "split"}, kinds[i-1])
			switch {
			case len(all) > 1 || i == 0:
				t.Errorf("%s: request %d was observed as %+v", what, i, all)
			case hasResponse && (e.Response == 0) != (e.Err != nil):
				t.Errorf("%s: request %d has a response of %d bytes, and the error %v", what, i, e.Response, e.Err)
			case hasResponse && !x.reached[i] && e.Err == nil: // with Err, it may have been lost on its way
				t.Errorf("%s: request %d was neither forwarded nor answered", what, i)
			}
		}
		if x.ending == "all answered" && len(x.observed) != n {
			t.Errorf("%s: %d requests were observed", what, len(x.observed))
		}
		x.mu.Unlock()
	}
}

func TestServerObservesTheRequestsThatAStalledBrokerHasGot(t *testing.T) {
	for _, how := range []string{"hang-up", "Shutdown", "Close"} {
		got := make(chan struct{}, 5)
		b := startBroker(t, answers(func(key fastcodec.APIKey, _ int16, _ []byte) []byte {
			if key == fastcodec.DeleteTopics {
				got <- struct{}{}
			}
			return nil
		}))
		observed := make(chan Exchange, 10)
		s, _ := startServer(t, ServerOptions{Bootstrap: []string{b.Addr().String()}, Options: Options{Observe: func(x Exchange) {
			if x.Key == fastcodec.DeleteTopics {
				observed <- x
			}
		}}})
		c := connect(t, s.Addr())
		for i := range int32(5) {
			c.Write(request(fastcodec.DeleteTopics, 1, i, "me", make([]byte, 8)...))
			<-got
		}
		switch how {
		case "hang-up":
			c.SetLinger(0)
			c.Close()
		case "Shutdown":
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			s.Shutdown(ended)
		case "Close":
			s.Close()
		}
		eventually(t, "the connection is gone", func() bool { return s.Connections() == 0 })
		if len(observed) != 5 {
			t.Fatalf("%s: %d of 5 requests were observed", how, len(observed))
		}
		for range 5 {
			if x := <-observed; x.Err == nil || x.Request == 0 || x.Response != 0 {
				t.Errorf("%s: observed %+v", how, x)
			}
		}
	}
}
