package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// redelivery is a broker that delivers the same record of each topic to each group again and again.
type redelivery struct {
	t      *testing.T
	proxy  *Proxy
	log    *lines
	counts map[string]int16 // by "GROUP TOPIC"
	before func()           // if set, it is called before each response
}

func newRedelivery(t *testing.T, o Options) *redelivery {
	c, log := loggedTrial(t, o)
	return &redelivery{t: t, proxy: c.s.proxy, log: log, counts: map[string]int16{}}
}

// poll fetches on a new connection, and describes the response.
func (x *redelivery) poll(user, group string, ids ...fastcodec.UUID) string {
	c, req := newTrial(x.t, x.proxy), shareFetchOf(0, ids...)
	c.s.auth.Principal.Name, req.GroupID = user, []byte(group)
	c.broker = func(q parcel) []byte {
		var view sharefetch.Request
		var resp sharefetch.ResponseData
		q.check(view.Parse(q.body, q.version))
		for p := range view.Partitions() {
			key := fmt.Sprintf("%s %s", view.GroupID(), c.topics[p.TopicID()])
			x.counts[key]++
			result := resp.AddPartition(p.TopicID(), 0)
			result.Records, result.AcquiredRecords = batchOf(x.t, "value"), []sharefetch.ResponseAcquiredRecordData{{DeliveryCount: x.counts[key]}}
		}
		if x.before != nil {
			x.before()
		}
		return encoded(x.t, &resp, q.version)
	}
	resp := c.try(fastcodec.ShareFetch, 1, req)
	if c.err != nil {
		return c.err.Error()
	}
	return resp.shared()
}

func (x *redelivery) wantCounts(want string) {
	x.t.Helper()
	if got := fmt.Sprint(x.counts); got != "map["+want+"]" {
		x.t.Errorf("the broker counts the deliveries %s, want %s", got, want)
	}
}

// refusingTopics returns edits that refuse the records of the topics that have a code.
func refusingTopics(codes map[string]fastcodec.ErrorCode) rewrite.Edits {
	return rewrite.Edits{Records: rewrite.Records{Response: func(topic rewrite.Topic) func(records.Record, *records.Edit) {
		if code := codes[topic.Name]; code != 0 {
			return func(_ records.Record, e *records.Edit) { e.Refuse(code) }
		}
		return nil
	}}}
}

func TestRefusedRecordsOfAShareGroupAreNotUsedUp(t *testing.T) {
	edits := refusingTopics(map[string]fastcodec.ErrorCode{othersTopic: fastcodec.CodeInvalidRecord})
	inHandler := onResponses(func(r *Response) { r.EditRecords(edits.Records.Response) }, bothFetches...)
	replaces := onResponses(func(r *Response) {
		var view sharefetch.Response
		var data sharefetch.ResponseData
		if r.Parse(&view) != nil {
			return
		}
		view.CopyTo(&data)
		for _, topic := range data.Topics {
			if topic.TopicID == othersID {
				topic.Partitions[0] = sharefetch.ResponsePartitionData{ErrorCode: fastcodec.CodeInvalidRecord, Records: []byte{}}
			}
		}
		r.Replace(&data)
	}, fastcodec.ShareFetch)
	for name, o := range map[string]Options{"Edits": {Edits: edits}, "EditRecords": {Handler: inHandler}, "Replace": {Handler: replaces}} {
		x := newRedelivery(t, o)
		for i := range 8 {
			if got := x.poll("", "g", ownID, othersID); got != "#b1-0 error 87, #a1-0 records" {
				t.Errorf("%s, poll %d: got %s", name, i, got)
			}
		}
		x.poll("", "h", othersID)
		x.wantCounts("g a.own:8 g b.secret:2 h b.secret:1")
		if x.log.count("INVALID_RECORD for this topic until the proxy restarts") != 1 {
			t.Errorf("%s: log %q", name, x.log.b.String())
		}
	}
}

// A consumer tries every 30 s, when the record's lock has expired.
func TestShareGroupGoesOnAfterAnOutage(t *testing.T) {
	for outage, want := range map[time.Duration]time.Duration{
		15 * time.Second: 30 * time.Second,
		45 * time.Second: 90 * time.Second,  // one minute after the second delivery
		11 * time.Minute: 690 * time.Second, // ten minutes after the third
		12 * time.Minute: time.Hour,         // never: a fifth refusal would lose the record
	} {
		synctest.Test(t, func(t *testing.T) {
			codes := map[string]fastcodec.ErrorCode{ownTopic: fastcodec.CodeKafkaStorageError} // it is retriable
			x, begun := newRedelivery(t, Options{Edits: refusingTopics(codes)}), time.Now()
			for ; time.Since(begun) < time.Hour; time.Sleep(30 * time.Second) {
				if time.Since(begun) > outage {
					clear(codes)
				}
				if x.poll("", "g", ownID) == "#a1-0 records" {
					break
				}
			}
			if got, n := time.Since(begun), x.counts["g a.own"]; got != want || n > 4 {
				t.Errorf("outage of %v: records after %v and %d deliveries, want %v and at most 4", outage, got, n, want)
			}
		})
	}
}

func TestEachTopicOfAShareGroupIsStoppedWithItsOwnCode(t *testing.T) {
	x := newRedelivery(t, Options{Edits: refusingTopics(map[string]fastcodec.ErrorCode{ownTopic: 56, othersTopic: 87})})
	x.poll("", "g", ownID, othersID)
	x.poll("", "g", ownID, othersID)
	if got := x.poll("", "g", ownID) + ", " + x.poll("", "g", othersID); got != "#a1-0 error 56, #b1-0 error 87" {
		t.Errorf("got %s", got)
	}
	x.wantCounts("g a.own:2 g b.secret:2")
}

func TestDenialDuringAShareFetchStopsNoGroup(t *testing.T) {
	var denied bool
	for name, o := range hidingWhile(&denied) {
		denied = false
		x := newRedelivery(t, o)
		x.poll("", "g", othersID)
		x.before = func() { denied = true }
		x.poll("", "g", othersID)
		x.before, denied = nil, false
		if got := x.poll("", "g", othersID); got != "#b1-0 records" {
			t.Errorf("%s: after the denial, got %s", name, got)
		}
	}
}

func TestStopSparesAnotherTenantsGroupOfTheSameName(t *testing.T) {
	x := newRedelivery(t, Options{EditsFor: func(s *Session) (rewrite.Edits, error) {
		var edits rewrite.Edits
		if s.Principal().Name == "a" {
			edits = refusingTopics(map[string]fastcodec.ErrorCode{ownTopic: 87})
		}
		edits.Groups = rewrite.Prefix(s.Principal().Name + ".")
		return edits, nil
	}})
	for range 3 {
		x.poll("a", "g", ownID)
		x.poll("b", "g", ownID)
	}
	x.wantCounts("a.g a.own:2 b.g a.own:3")
}

func TestPauseDoesNotShortenAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all stoppedShares
		forGood, paused := groupTopic{1, ownID}, groupTopic{2, ownID}
		all.add(forGood, 87, 0)
		all.add(paused, 6, time.Hour)
		all.add(forGood, 56, time.Minute)
		all.add(paused, 56, time.Minute)
		time.Sleep(2 * time.Minute)
		if a, b := all.code(forGood), all.code(paused); a != 87 || b != 6 {
			t.Errorf("got the codes %d and %d, want 87 and 6", a, b)
		}
	})
}

func TestStopsAreLimitedAndKeepTheGroupsThatAsk(t *testing.T) {
	var all stoppedShares
	asking, absent := groupTopic{0, ownID}, groupTopic{1, ownID}
	all.add(asking, 87, 0)
	all.add(absent, 87, 0)
	for group := range uint64(3 * stopsMost) {
		all.add(groupTopic{group, othersID}, 87, 0)
		if group%1000 == 0 && all.code(asking) != 87 {
			t.Fatalf("a group that asks is forgotten after %d others", group)
		}
	}
	if n := len(all.recent) + len(all.older); n > 2*stopsMost || all.code(absent) != 0 {
		t.Errorf("%d stops are kept; the absent group has the code %d", n, all.code(absent))
	}
}

// A consumer reconnects at once, and the broker then delivers the same records.
func TestRecordsThatEndTheConnectionAreNotUsedUp(t *testing.T) {
	editing := func(f func(*records.Edit)) rewrite.RecordsFunc {
		return func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(_ records.Record, e *records.Edit) { f(e) }
		}
	}
	fails := editing(func(e *records.Edit) { e.Fail(errors.New("no key")) })
	panics := editing(func(*records.Edit) { panic("bad record") })
	closes := func(r *Response) {
		if bytes.Contains(r.Body(), []byte("value")) {
			r.Close(nil)
		}
	}
	for name, o := range map[string]Options{
		"Fail in Edits":       {Edits: rewrite.Edits{Records: rewrite.Records{Response: fails}}},
		"Fail in EditRecords": {Handler: onResponses(func(r *Response) { r.EditRecords(fails) }, bothFetches...)},
		"panic":               {Edits: rewrite.Edits{Records: rewrite.Records{Response: panics}}},
		"Close":               {Handler: onResponses(closes, bothFetches...)},
	} {
		x := newRedelivery(t, o)
		var got string
		for range 8 {
			got = x.poll("", "g", ownID)
		}
		x.wantCounts("g a.own:2")
		if got != "#a1-0 error 56" || x.log.count("share group stopped") != 1 {
			t.Errorf("%s: got %s; log %q", name, got, x.log.b.String())
		}
	}
}

func TestConsumerThatLeavesStopsNoGroup(t *testing.T) {
	givesUp := onResponses(func(r *Response) {
		ctx, leave := context.WithCancel(t.Context())
		r.session.ctx = ctx
		leave()
		r.Close(ctx.Err())
	}, bothFetches...)
	x := newRedelivery(t, Options{Handler: givesUp})
	for range 3 {
		x.poll("", "g", ownID)
	}
	x.wantCounts("g a.own:3")
}

func TestLogCallsRecordsLostAtTheirLastDelivery(t *testing.T) {
	for delivery, lost := range map[int16]int{1: 0, 4: 0, 5: 1} {
		x := newRedelivery(t, Options{Edits: refusingTopics(map[string]fastcodec.ErrorCode{ownTopic: fastcodec.CodeInvalidRecord})})
		x.counts["g a.own"] = delivery - 1
		x.poll("", "g", ownID)
		if x.log.count("records lost") != lost || x.log.count(fmt.Sprint("share.delivery.count.limit (default 5) is above ", delivery)) != 1 {
			t.Errorf("delivery %d: log %q", delivery, x.log.b.String())
		}
	}
}
