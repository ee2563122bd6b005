// Record edits on many connections at once.

package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// padding returns a Proxy with a budget of 16 MiB and two turns, which adds the returned header to each record.
func padding(t *testing.T) (*Proxy, records.Header) {
	h := records.Header{Key: []byte("pad"), Value: make([]byte, 100_000)}
	choose := func(rewrite.Topic) func(records.Record, *records.Edit) {
		return func(_ records.Record, e *records.Edit) { e.AddHeader(h.Key, h.Value) }
	}
	p := newProxy(t, Options{Limits: Limits{Held: 16 << 20}, Edits: rewrite.Edits{Records: rewrite.Records{Request: choose, Response: choose}}})
	p.memory.Turns.Limit = 2
	return p, h
}

func TestRecordsThatGrowForStalledReadersStayWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, h := padding(t)
		x, grown := bulkTrip(t, fastcodec.Fetch, 12, ownTopic, 5000), bulkTrip(t, fastcodec.Fetch, 12, ownTopic, 5000, h)
		stalled := make([]ends, 60)
		for i := range stalled {
			stalled[i] = openEnds(t, p, inMemory)
		}
		for _, round := range []string{"new connections", "known connections"} {
			for _, e := range stalled {
				carry(t, e.client, e.broker, x.request, x.request)
			}
			synctest.Wait()
			for _, e := range stalled {
				go e.broker.Write(x.response)
			}
			// The two first edits that reserve nothing may still be running when the budget fills.
			if synctest.Wait(); p.Memory().Held > 19<<20 || p.Memory().Waiting < 40 {
				t.Errorf("%s: %+v", round, p.Memory())
			}
			var readers sync.WaitGroup
			for _, e := range stalled {
				readers.Go(func() { expectBytes(t, e.client, grown.response) })
			}
			readers.Wait()
		}
	})
}

func TestRecordsWithoutAcksWaitForMemoryAfterTheProducerLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, h := padding(t)
		sent, grown := bulkTrip(t, fastcodec.Produce, 12, ownTopic, 15_000).request, bulkTrip(t, fastcodec.Produce, 12, ownTopic, 15_000, h).request
		for _, frame := range [][]byte{sent, grown} {
			_, body, _ := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
			clear(body[1:3]) // acks
		}
		client, far := inMemory(t)
		c, other := p.newConn(t.Context(), client), p.newConn(t.Context(), far).out.flow
		c.abandon = func() {}
		c.out.flow.Left.Store(true)
		forward := func() {
			go far.Write(sent)
			c.in.Fill(len(sent))
			st, _, _ := c.call(c.session.fromClient, &c.in)
			if len(st.then) != len(grown) || c.hasEnded() {
				t.Errorf("forwarded %d of %d bytes: %v", len(st.then), len(grown), st.err)
			}
			c.in.Free()
		}
		forward()
		other.Input(6<<20, 6<<20)
		var steady sync.WaitGroup
		steady.Go(func() {
			for range 4 {
				time.Sleep(DefaultLimits.Idle / 2)
				other.Progress(1 << 20)
			}
			other.Settle(nil, nil)
		})
		forward()
		if steady.Wait(); p.Memory().Waited < DefaultLimits.Idle {
			t.Errorf("no long wait: %+v", p.Memory())
		}
	})
}

// BenchmarkWaitingConnections lets one Produce request of each connection queue for a turn, and
// then serves them all. ns/request should not depend on the number of connections.
func BenchmarkWaitingConnections(b *testing.B) {
	for _, turns := range []int{2, 32} {
		for _, waiting := range []int{200, 2000} {
			b.Run(fmt.Sprintf("turns=%d/waiting=%d", turns, waiting), func(b *testing.B) { serveWaiting(b, turns, waiting) })
		}
	}
}

func serveWaiting(b *testing.B, turns, waiting int) {
	var arrived, answered, serving sync.WaitGroup
	b.Cleanup(serving.Wait)
	h := records.Header{Key: []byte("via"), Value: []byte("proxy")}
	edit := func(_ records.Record, e *records.Edit) { arrived.Wait(); e.AddHeader(h.Key, h.Value) }
	var o Options
	o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) { arrived.Done(); return edit }
	p := newProxy(b, o)
	p.memory.Turns.Limit = turns
	x, edited := bulkTrip(b, fastcodec.Produce, 9, ownTopic, 500), bulkTrip(b, fastcodec.Produce, 9, ownTopic, 500, h)
	exchanges := make([]func(), waiting)
	for i := range exchanges {
		client, front := net.Pipe()
		broker, back := net.Pipe()
		serving.Go(func() {
			p.ServeConn(b.Context(), front, func(context.Context) (net.Conn, error) { return back, nil })
		})
		got := make([]byte, len(edited.request))
		exchanges[i] = func() {
			client.Write(x.request)
			io.ReadFull(broker, got)
			broker.Write(x.response)
			if _, err := io.ReadFull(client, got[:len(x.response)]); err != nil {
				b.Error(err)
			}
		}
	}
	round := func() {
		arrived.Add(waiting)
		for _, exchange := range exchanges {
			answered.Go(exchange)
		}
		answered.Wait()
	}
	round()
	for b.Loop() {
		round()
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*waiting), "ns/request")
}
