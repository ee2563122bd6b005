// Who loses a connection when memory or processors are short, and who doesn't.

package proxy

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// drip sends p in pieces that count as progress, with a pause after each.
func (e ends) drip(t *testing.T, p []byte, pause time.Duration) {
	for len(p) > 0 {
		n, err := e.client.Write(p[:min(len(p), budget.MinProgress)])
		if p = p[n:]; err != nil {
			return
		}
		select {
		case <-time.After(pause):
		case <-t.Context().Done():
		}
	}
}

func TestUnfinishedRequestsDoNotStarveALargeResponse(t *testing.T) {
	begun := request(fastcodec.Heartbeat, 0, 1, "me", make([]byte, 5<<20)...)
	binary.BigEndian.PutUint32(begun, 6<<20)
	for _, pause := range []time.Duration{time.Hour, 9 * time.Second, 900 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			p := holding(t, Limits{Held: 16 << 20})
			for range 20 {
				e := openEnds(t, p, inMemory)
				go func() {
					e.client.Write(begun[:300_000])
					e.drip(t, begun[300_000:], pause)
				}()
			}
			synctest.Wait()
			if wait := waitFor(t, p, filler(3<<20)); wait > DefaultLimits.Idle {
				t.Errorf("beside senders that pause for %v: waited %v", pause, wait)
			}
		})
	}
}

func TestSlowSendersOfLargeRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, sent := holding(t, Limits{Held: 4 << 20}), request(fastcodec.Heartbeat, 0, 1, "me", make([]byte, 2<<20)...)
		first, second := openEnds(t, p, inMemory), openEnds(t, p, inMemory)
		go first.drip(t, sent, 2*time.Second)
		time.Sleep(time.Second)
		go second.drip(t, sent, 2*time.Second)
		expectBytes(t, first.broker, sent)
		expectBytes(t, second.broker, sent)
	})
}

// established returns a connection whose goroutines both wait for input. One that still
// waits for the session's mutex would stop the fake clock.
func established(t *testing.T, p *Proxy) ends {
	e := asking(t, p, response(1, beaten...))
	expectBytes(t, e.client, response(1, beaten...))
	synctest.Wait()
	return e
}

// editing returns a Proxy with one slot, which calls edit for each produced record.
func editing(t *testing.T, edit func(topic string)) *Proxy {
	choose := func(topic rewrite.Topic) func(records.Record, *records.Edit) {
		return func(records.Record, *records.Edit) { edit(topic.Name) }
	}
	p := newProxy(t, Options{Limits: Limits{Held: 8 << 20}, Edits: rewrite.Edits{Records: rewrite.Records{Request: choose}}})
	p.memory.Turns.Limit = 1
	return p
}

func TestProducersThatWaitForAProcessorAreNotEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, sent := editing(t, func(string) {}), bulkTrip(t, fastcodec.Produce, 12, ownTopic, 300_000).request
		busy := new(budget.Turn)
		p.memory.Turns.Take(busy, new(budget.Claim), ownTopic)
		busy.Working.Store(true)
		for range 16 {
			e := established(t, p)
			go carry(t, e.client, e.broker, sent, sent)
		}
		time.Sleep(DefaultLimits.Idle * 3 / 2)
		if m := p.Memory(); m.Waiting == 0 || m.Evicted > 0 {
			t.Errorf("%+v, want waits and no eviction", m)
		}
		busy.Release()
		time.Sleep(time.Second)
	})
}

func TestProducersBehindABlockedRecordFunctionYieldTheirMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := editing(t, func(topic string) {
			if topic == "a" {
				<-t.Context().Done()
			}
		})
		blocked, sent := bulkTrip(t, fastcodec.Produce, 12, "a", 300_000).request, bulkTrip(t, fastcodec.Produce, 12, "b", 300_000).request
		for range 30 {
			go established(t, p).client.Write(blocked)
		}
		synctest.Wait()
		began, e := time.Now(), established(t, p)
		if carry(t, e.client, e.broker, sent, sent); time.Since(began) > DefaultLimits.Idle {
			t.Errorf("another topic waited %v", time.Since(began))
		}
	})
}

func TestRecordsWithoutAcksWaitForAProcessorAfterTheProducerLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, sent := editing(t, func(string) {}), bulkTrip(t, fastcodec.Produce, 12, ownTopic, 1).request
		_, body, _ := fastcodec.ParseRequest(sent[fastcodec.SizePrefix:])
		clear(body[1:3]) // acks
		busy := new(budget.Turn)
		p.memory.Turns.Take(busy, new(budget.Claim), ownTopic)
		busy.Working.Store(true)
		time.AfterFunc(2*DefaultLimits.Idle, busy.Release)
		client, far := inMemory(t)
		c := p.newConn(t.Context(), client)
		c.out.flow.Left.Store(true)
		go far.Write(sent)
		c.in.Fill(len(sent))
		st, _, _ := c.call(c.session.fromClient, &c.in)
		equal(t, "forwarded", st.send, sent)
	})
}
