package proxy

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestWaitingRecordFunctionsDoNotStopOtherTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(t, Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: func(topic rewrite.Topic) func(records.Record, *records.Edit) {
			switch topic.Name {
			case "plain":
				return nil
			case "slow choice":
				time.Sleep(time.Minute)
			}
			return func(r records.Record, _ *records.Edit) {
				if len(r.Value()) > 1 {
					time.Sleep(time.Minute)
				}
			}
		}}}})
		for range 3 * runtime.GOMAXPROCS(0) {
			go newWire(p, nil).fromClient(bulkTrip(t, fastcodec.Produce, 12, "slow choice", 1).request)
			go newWire(p, nil).fromClient(bulkTrip(t, fastcodec.Produce, 12, "slow record", 2).request)
		}
		synctest.Wait()
		for i, topic := range []string{"plain", "edited", "slow record"} {
			w, began, sent := newWire(p, nil), time.Now(), bulkTrip(t, fastcodec.Produce, 12, topic, 1).request
			w.fromClient(sent)
			equal(t, topic, w.toBroker, sent)
			if want := []time.Duration{0, 2 * budget.OtherTopicLease, 4 * budget.SameTopicLease}[i]; time.Since(began) > want {
				t.Errorf("%s: waited %v, want at most %v", topic, time.Since(began), want)
			}
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestPanicInARecordFunctionReturnsItsSlot(t *testing.T) {
	bug := func(rewrite.Topic) func(records.Record, *records.Edit) {
		return func(records.Record, *records.Edit) { panic("bug") }
	}
	h := handle(fastcodec.Produce, func(r *Request) { r.EditRecords(bug) })
	h.HandleResponse(fastcodec.Fetch, func(r *Response) { r.EditRecords(bug) })
	for i, o := range []Options{{Handler: h}, {Edits: rewrite.Edits{Records: rewrite.Records{Request: bug, Response: bug}}}} {
		p := newProxy(t, o)
		for _, key := range []fastcodec.APIKey{fastcodec.Produce, fastcodec.Fetch} {
			w, x := newWire(p, nil), bulkTrip(t, key, 12, ownTopic, 1)
			w.fromClient(x.request)
			if w.fromBroker(x.response); w.err == nil || p.memory.Turns.Taken() > 0 {
				t.Fatalf("options %d, %v: %d slots are taken, %v", i, key, p.memory.Turns.Taken(), w.err)
			}
		}
	}
}
