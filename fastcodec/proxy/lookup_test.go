package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const lookupWarning = "records can't pass without their topic's name"

func ignoreResponse(*Response) {}

func maskResponse(r *Response) { r.EditRecords(masks) }

func withNoLookups(h *Handler) *Handler {
	h.NoLookups = true
	return h
}

// lookupTrial is a fetchTrial whose broker can fail at lookups.
type lookupTrial struct {
	*fetchTrial
	log     *lines
	codes   map[fastcodec.UUID]fastcodec.ErrorCode // that the broker sends in place of a name
	omits   map[fastcodec.UUID]bool                // unless it is asked for all topics
	lookups []string                               // "ids" or "all"
}

// forBothFetches runs a test with a new Proxy for Fetch, and with another for ShareFetch.
func forBothFetches(t *testing.T, name string, o Options, test func(x *lookupTrial)) {
	for _, key := range bothFetches {
		t.Run(fmt.Sprint(name, "/", key), func(t *testing.T) {
			c, log := loggedTrial(t, o)
			_, highest, _ := key.Versions()
			x := &lookupTrial{fetchTrial: newFetchTrial(c, key, highest), log: log}
			test(x)
		})
	}
}

// send returns the response to a request, and answers the lookup that may precede it.
func (x *lookupTrial) send(key fastcodec.APIKey, version int16, req fastcodec.Appender) parcel {
	x.t.Helper()
	p := parcel{x.t, key, version, false, encoded(x.t, req, version)}
	x.fromClient(p.frame(1))
	x.answerLookup()
	for len(x.toBroker) > 0 {
		x.answerNext()
	}
	_, body, err := fastcodec.ParseResponse(takeFrame(&x.toClient), key, version)
	p.check(errors.Join(x.err, err))
	p.response, p.body = true, body
	return p
}

func (x *lookupTrial) fetch(epoch int32, ids ...fastcodec.UUID) parcel {
	x.t.Helper()
	return x.send(x.key, x.version, x.request(epoch, ids...))
}

// answerLookup answers the broker's next request if that is a lookup.
func (x *lookupTrial) answerLookup() {
	rest := x.toBroker
	h, body, err := fastcodec.ParseRequest(takeFrame(&rest))
	if err != nil || h.Key() != fastcodec.Metadata {
		return
	}
	x.toBroker = rest
	var view metadata.Request
	if err := view.Parse(body, h.Version()); err != nil {
		x.t.Fatal(err)
	}
	var req metadata.RequestData
	view.CopyTo(&req)
	resp, kind := metadata.NewResponseData(), "ids"
	if req.Topics == nil {
		kind = "all"
		for id, name := range x.topics {
			resp.AddPartition([]byte(name), id, 0)
		}
	}
	for _, topic := range req.Topics {
		switch id := topic.TopicID; {
		case x.codes[id] != 0:
			resp.Topics = append(resp.Topics, metadata.ResponseTopicData{TopicID: id, ErrorCode: x.codes[id]})
		case !x.omits[id]:
			resp.AddPartition([]byte(x.topics[id]), id, 0)
		}
	}
	x.lookups = append(x.lookups, kind)
	x.fromBroker(parcel{x.t, h.Key(), h.Version(), true, encoded(x.t, &resp, h.Version())}.frame(h.CorrelationID()))
}

func (x *lookupTrial) wantLookups(want string) {
	x.t.Helper()
	if got := strings.Join(x.lookups, " "); got != want {
		x.t.Errorf("got the lookups %q, want %q", got, want)
	}
}

// wantWarning checks that the log has the warning with a cause, or none if cause is empty.
func (x *lookupTrial) wantWarning(cause string) {
	x.t.Helper()
	for _, text := range []string{lookupWarning, "DESCRIBE", "NoLookups", "and the broker " + cause} {
		if cause == "" && x.log.count(lookupWarning) > 0 || cause != "" && x.log.count(text) == 0 {
			x.t.Fatalf("got the log %q, want the cause %q", x.log.b.String(), cause)
		}
	}
}

func TestNoLookupsPassesAllRecordsWithoutALookup(t *testing.T) {
	counter := withNoLookups(onResponses(ignoreResponse, AnyAPI))
	added := withNoLookups(Chain(counter))
	added.HandleResponse(AnyAPI, ignoreResponse)
	many := make([]fastcodec.UUID, unknownMost+1)
	for i := range many {
		many[i] = fastcodec.UUID{Hi: 9, Lo: uint64(i)}
	}
	for name, h := range map[string]*Handler{
		"AnyAPI":           counter,
		"both APIs":        withNoLookups(onResponses(ignoreResponse, bothFetches...)),
		"nested":           Chain(Chain(counter), onResponses(ignoreResponse, fastcodec.Produce)),
		"added to a Chain": added,
	} {
		forBothFetches(t, name, Options{Handler: h}, func(x *lookupTrial) {
			x.session = []fastcodec.UUID{othersID}
			x.fetch(5, ownID).wantFetched("a1=value b1=value")
			if name == "AnyAPI" {
				x.broker = func(q parcel) []byte { return q.served().body }
				x.fetch(0, many...)
			}
			x.wantLookups("")
		})
	}
}

func TestNoLookupsReachesNoOtherPolicy(t *testing.T) {
	counter := withNoLookups(onResponses(ignoreResponse, AnyAPI))
	filter := onResponses(ifOwnTopic(t, func(r *Response, _ fastcodec.UUID) { maskResponse(r) }), bothFetches...)
	counterAdded := withNoLookups(Chain(filter))
	counterAdded.HandleResponse(AnyAPI, ignoreResponse)
	filterAdded := Chain(counter)
	filterAdded.HandleResponse(AnyAPI, maskResponse)
	for name, o := range map[string]Options{
		"first":         {Handler: Chain(counter, filter)},
		"last":          {Handler: Chain(filter, counter)},
		"on the result": {Handler: Chain(withNoLookups(Chain(filter)))},
		"counter added": {Handler: counterAdded},
		"filter added":  {Handler: filterAdded},
		"Edits":         {Handler: counter, Edits: rewrite.Edits{Records: rewrite.Records{Response: masks}}},
	} {
		forBothFetches(t, name, o, func(x *lookupTrial) {
			x.session = []fastcodec.UUID{ownID, othersID}
			x.fetch(5, othersID).wantFetched("a1=100 b1=value")
			x.fetch(6).wantFetched("a1=***** b1=value")
			x.wantWarning("")
		})
	}
	for name, h := range refusingWhile(new(true)) {
		forBothFetches(t, name, Options{Handler: Chain(counter, withNoLookups(h))}, func(x *lookupTrial) {
			x.fetch(0, ownID, othersID).wantFetched("a1=value b1=29")
		})
	}
}

func TestNoLookupsWithholdsNothingBesideARequestFunction(t *testing.T) {
	h := withNoLookups(onResponses(ignoreResponse, AnyAPI))
	h.HandleRequest(AnyAPI, func(*Request) {})
	forBothFetches(t, "AnyAPI", Options{Handler: h}, func(x *lookupTrial) {
		x.session = []fastcodec.UUID{othersID}
		x.fetch(5, ownID).wantFetched("a1=value b1=value")
		x.wantLookups("ids")
	})
}

func TestNoLookupsEndsTheConnectionAtEditRecords(t *testing.T) {
	for name, then := range map[string]func(*Response){
		"alone":   ignoreResponse,
		"Replace": func(r *Response) { r.Replace(new(fastcodec.Raw(r.Body()))) },
		"Hold":    func(r *Response) { r.Hold() },
	} {
		h := withNoLookups(onResponses(func(r *Response) {
			maskResponse(r)
			then(r)
		}, AnyAPI))
		answers := handle(AnyAPI, func(r *Request) {
			x := fetchTrial{trial: &trial{t: t}, key: r.Key()}
			r.Answer(x.response([]fastcodec.UUID{ownID}))
		})
		for from, later := range map[string]*Handler{"broker": nil, "Answer": answers} {
			forBothFetches(t, name+"/"+from, Options{Handler: Chain(h, later)}, func(x *lookupTrial) {
				got := x.try(x.key, x.version, x.request(0, ownID))
				if got.body != nil || !strings.Contains(fmt.Sprint(x.err), "NoLookups") {
					x.t.Errorf("got %q, %v", got.body, x.err)
				}
			})
		}
	}
}

func TestNoLookupsKeepsTheWarningAboutTheOtherFetch(t *testing.T) {
	counter := withNoLookups(onResponses(ignoreResponse, fastcodec.ShareFetch))
	c, log := loggedTrial(t, Options{Handler: Chain(counter, editsFetched(masks))})
	newFetchTrial(c, fastcodec.Fetch, 15).fetch(0, ownID)
	if log.count("but not those of ShareFetch") != 1 {
		t.Errorf("log %q", log.b.String())
	}
}

func TestLookupAsksForAllTopicsAfterIDsWereLeftOut(t *testing.T) {
	o := Options{Handler: onResponses(maskResponse, AnyAPI)}
	for first, omitsOthers := range map[string]bool{"a1=100 b1=100": true, "a1=100 b1=value": false} {
		forBothFetches(t, first, o, func(x *lookupTrial) {
			x.omits = map[fastcodec.UUID]bool{ownID: true, othersID: omitsOthers}
			x.fetch(0, ownID, othersID).wantFetched(first)
			x.fetch(0, ownID, othersID).wantFetched("a1=***** b1=value")
			x.fetch(0, ownID, missingID).wantFetched("a1=***** c1=100")
			x.wantLookups("ids all all")
			x.wantWarning("")
		})
	}
	forBothFetches(t, "session from elsewhere", o, func(x *lookupTrial) {
		x.omits = map[fastcodec.UUID]bool{ownID: true}
		x.session = []fastcodec.UUID{ownID}
		x.fetch(5).wantFetched("a1=100")
		x.fetch(6).wantFetched("a1=100")
		x.fetch(7).wantFetched("a1=*****")
	})
}

func TestLookupThatCostsRecordsIsLogged(t *testing.T) {
	o := Options{Handler: Chain(onResponses(ignoreResponse, AnyAPI), handle(fastcodec.Produce, func(*Request) {}))}
	denied := map[fastcodec.UUID]fastcodec.ErrorCode{ownID: fastcodec.CodeTopicAuthorizationFailed}
	forBothFetches(t, "denied", o, func(x *lookupTrial) {
		x.codes = denied
		x.fetch(0, ownID, othersID).wantFetched("a1=100 b1=value")
		x.wantWarning("answers TOPIC_AUTHORIZATION_FAILED")
		x.fetch(0, ownID, othersID)
		x.wantLookups("ids ids")
	})
	forBothFetches(t, "denied in a session from elsewhere", o, func(x *lookupTrial) {
		x.codes = denied
		x.session = []fastcodec.UUID{ownID}
		x.fetch(5)
		x.fetch(6).wantFetched("a1=100")
		x.wantWarning("answers TOPIC_AUTHORIZATION_FAILED")
	})
	forBothFetches(t, "ignored", o, func(x *lookupTrial) {
		x.omits = map[fastcodec.UUID]bool{ownID: true}
		clear(x.topics)
		x.fetch(0, ownID)
		x.fetch(0, ownID).wantFetched("a1=100")
		x.wantWarning("lists no topic ids")
	})
	forBothFetches(t, "listed without a name", o, func(x *lookupTrial) {
		delete(x.topics, ownID)
		x.fetch(0, ownID).wantFetched("a1=100")
		x.wantWarning("gives no name")
	})
}

func TestLookupIsRepeatedAtOnceForAcksZero(t *testing.T) {
	for _, exists := range []bool{true, false} {
		c, log := loggedTrial(t, Options{Handler: handle(fastcodec.Produce, func(*Request) {})})
		x := &lookupTrial{fetchTrial: &fetchTrial{trial: c}, log: log, omits: map[fastcodec.UUID]bool{ownID: true}}
		if !exists {
			delete(x.topics, ownID)
		}
		sent := produceFrameByID(t, 0)
		x.fromClient(sent)
		for i := 0; i < 3 && len(x.toBroker) > 0; i++ {
			x.answerLookup()
		}
		if arrived := bytes.Equal(x.toBroker, sent); arrived != exists {
			t.Errorf("topic exists: %v, request arrived: %v", exists, arrived)
		}
		x.wantLookups("ids all")
		x.wantWarning("")
	}
}

func TestLookupOfAllTopicsKeepsToTheLimit(t *testing.T) {
	for _, limit := range []int{1, unknownMost + 100} {
		o := Options{Handler: onResponses(maskResponse, AnyAPI), Limits: Limits{Topics: limit}}
		forBothFetches(t, fmt.Sprint(limit), o, func(x *lookupTrial) {
			x.omits = map[fastcodec.UUID]bool{ownID: true, othersID: true}
			for i := range 1000 {
				x.topics[fastcodec.UUID{Hi: 9, Lo: uint64(i)}] = fmt.Sprint("topic", i)
			}
			x.fetch(0, ownID, othersID)
			x.fetch(0, ownID, othersID).wantFetched("a1=***** b1=value")
			if n := len(x.s.ids.pinned); n > 2 {
				x.t.Errorf("the connection keeps %d names for 2 topics", n)
			}
		})
	}
}

func produceFrameByID(t *testing.T, acks int16) []byte {
	req := produceTo(t, ownID)
	req.Acks = acks
	return parcel{t, fastcodec.Produce, 13, false, encoded(t, req, 13)}.frame(1)
}

func TestLookupOfADeletedOrHiddenTopicLogsNothing(t *testing.T) {
	for name, o := range hidingWhile(new(true)) {
		o.Handler = Chain(o.Handler, onResponses(ignoreResponse, AnyAPI))
		forBothFetches(t, name, o, func(x *lookupTrial) {
			for _, code := range []fastcodec.ErrorCode{fastcodec.CodeUnknownTopicID, fastcodec.CodeUnknownTopicOrPartition} {
				x.codes = map[fastcodec.UUID]fastcodec.ErrorCode{missingID: code}
				x.fetch(0, ownID, othersID, missingID)
			}
			x.wantLookups("ids ids")
			x.wantWarning("")
		})
	}
}

func TestLookupAtASilentBrokerEndsAfterTheClientLeft(t *testing.T) {
	const idle = 20 * time.Second
	for _, acks := range []int16{1, 0} {
		synctest.Test(t, func(t *testing.T) {
			c, log := loggedTrial(t, Options{Handler: handle(AnyAPI, func(*Request) {}), Limits: Limits{Idle: idle}})
			e := openEnds(t, c.s.proxy, inMemory)
			go io.Copy(io.Discard, e.broker)
			e.client.Write(produceFrameByID(t, acks))
			time.Sleep(2 * idle)
			e.client.Close()
			time.Sleep(idle - time.Second)
			if len(e.result) > 0 {
				t.Fatalf("acks %d: ended too early: %v", acks, <-e.result)
			}
			time.Sleep(2 * time.Second)
			ended, warned := len(e.result) > 0, log.count("the broker doesn't answer") > 0
			if ended != (acks != 0) || warned != ended {
				t.Errorf("acks %d: ended %v, warned %v", acks, ended, warned)
			}
		})
	}
}

func TestLookupOutlastsAClientWithUnreadAcksZero(t *testing.T) {
	for _, acks := range []int16{1, 0} {
		for _, together := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				c, _ := loggedTrial(t, Options{Handler: handle(AnyAPI, func(*Request) {})})
				e := openEnds(t, c.s.proxy, inMemory)
				go io.Copy(io.Discard, e.broker)
				first, second := produceFrameByID(t, 1), produceFrameByID(t, acks)
				if together {
					e.client.Write(join(first, second))
				} else {
					e.client.Write(first)
					synctest.Wait()
					e.client.Write(second)
				}
				e.client.Close()
				time.Sleep(time.Minute)
				if ended := len(e.result) > 0; ended != (acks != 0) {
					t.Errorf("acks %d, in one write %v: ended %v", acks, together, ended)
				}
			})
		}
	}
}
