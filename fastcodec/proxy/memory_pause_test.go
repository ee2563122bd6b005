// Who waits and who gives way while brokers or functions keep frames, on a fake clock.

package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A namedConn leads to a broker with an address.
type namedConn struct {
	net.Conn
	name string
}

func (c namedConn) RemoteAddr() net.Addr { return &net.UnixAddr{Name: c.name} }

// openTo returns a connection to the named broker, whose goroutines both wait for input.
func openTo(t *testing.T, p *Proxy, name string) ends {
	e := openEnds(t, p, func(*testing.T) (net.Conn, net.Conn) {
		outer, inner := net.Pipe()
		return outer, namedConn{inner, name}
	})
	beat := request(fastcodec.Heartbeat, 0, 1, "me")
	carry(t, e.client, e.broker, beat, beat)
	carry(t, e.broker, e.client, response(1, beaten...), response(1, beaten...))
	synctest.Wait()
	return e
}

// bulkProduce returns a Produce request with about size bytes of records.
func bulkProduce(t *testing.T, version int16, size int, headers ...records.Header) []byte {
	return bulkTrip(t, fastcodec.Produce, version, ownTopic, size, headers...).request
}

// delayOf returns how long a request takes to reach its broker.
func delayOf(t *testing.T, e ends, sent []byte) time.Duration {
	t.Helper()
	began := time.Now()
	e.broker.SetDeadline(began.Add(5 * time.Minute))
	carry(t, e.client, e.broker, sent, sent)
	return time.Since(began)
}

func TestProducersWaitForAPausedBroker(t *testing.T) {
	testenv.NeedMemory(t)
	long := records.Header{Key: []byte("via"), Value: make([]byte, 1500)}
	tripling := rewrite.Edits{Records: rewrite.Records{Request: func(rewrite.Topic) func(records.Record, *records.Edit) {
		return func(_ records.Record, e *records.Edit) { e.AddHeader(long.Key, long.Value) }
	}}}
	reading := Options{Handler: handle(AnyAPI, func(*Request) {})}
	poll := bulkTrip(t, fastcodec.Fetch, 12, ownTopic, 1).request
	for name, test := range map[string]struct {
		options           Options
		clients           int
		first, sent, want []byte // the broker reads first before its pause
	}{
		"small":         {reading, 1300, nil, bulkProduce(t, 12, 60_000), bulkProduce(t, 12, 60_000)},
		"large":         {reading, 30, nil, bulkProduce(t, 12, 1_000_000), bulkProduce(t, 12, 1_000_000)},
		"enlarged":      {Options{Edits: tripling}, 600, nil, bulkProduce(t, 12, 60_000), bulkProduce(t, 12, 60_000, long)},
		"after a Fetch": {reading, 30, poll, bulkProduce(t, 12, 1_000_000), bulkProduce(t, 12, 1_000_000)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test.options.Limits.Held = 16 << 20
				p, all := newProxy(t, test.options), make([]ends, test.clients)
				for i := range all {
					all[i] = openTo(t, p, "paused")
					if test.first != nil {
						carry(t, all[i].client, all[i].broker, test.first, test.first)
					}
				}
				for _, e := range all { // all read buffers are taken before any copy is made
					go func() {
						e.client.Write(test.sent[:len(test.sent)-1])
						time.Sleep(time.Millisecond)
						e.client.Write(test.sent[len(test.sent)-1:])
					}()
				}
				time.Sleep(2 * time.Minute)
				if m := p.Memory(); m.Waiting == 0 || m.Evicted > 0 || m.Kept > 96<<20 {
					t.Fatalf("%+v, want waits and no eviction", m)
				}
				var broker sync.WaitGroup
				for _, e := range all {
					broker.Go(func() { expectBytes(t, e.broker, test.want) })
				}
				broker.Wait()
			})
		})
	}
}

func TestRequestsWaitForThePausedBrokerToNameTheirTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, sent := holding(t, Limits{Held: 16 << 20}), bulkProduce(t, 13, 1_000_000)
		for range 30 {
			e := openTo(t, p, "paused")
			go e.client.Write(sent)
			go io.Copy(io.Discard, e.broker) // as its socket would
		}
		time.Sleep(2 * time.Minute)
		if m := p.Memory(); m.Waiting == 0 || m.Evicted > 0 {
			t.Errorf("%+v, want waits and no eviction", m)
		}
	})
}

func TestDeadBrokerGivesWayLateAndIsNamed(t *testing.T) {
	for _, size := range []int{1_000_000, 5_000_000} {
		synctest.Test(t, func(t *testing.T) {
			p, sent, began := holding(t, Limits{Held: 16 << 20}), bulkProduce(t, 12, size), time.Now()
			var producers []ends
			for range 20 {
				e := openTo(t, p, "dead:9092")
				producers = append(producers, e)
				go e.client.Write(sent)
			}
			time.Sleep(3 * time.Second)
			healthy := openTo(t, p, "healthy:9092")
			if delay := delayOf(t, healthy, bulkProduce(t, 12, 1_000_000)); delay > 0 {
				t.Errorf("beside requests of %d bytes, an ordinary one waited %v", size, delay)
			}
			delayOf(t, healthy, bulkProduce(t, 12, 6_500_000))
			if took := time.Since(began); took < 30*time.Second || took > 32*time.Second {
				t.Errorf("the dead broker gave way after %v", took)
			}
			time.Sleep(2 * time.Minute)
			ended := 0
			for _, e := range producers {
				select {
				case err := <-e.result:
					ended++
					if !errors.Is(err, budget.ErrStalled) || !strings.Contains(err.Error(), "dead:9092") {
						t.Errorf("a producer has ended with %v", err)
					}
				default:
				}
			}
			if ended == 0 || ended*size > 10_000_000 {
				t.Errorf("%d producers of %d bytes have ended", ended, size)
			}
		})
	}
}

// All limits and sizes are defaults. The consumer has a large backlog, and its broker is healthy.
func TestFetchFitsBesideAPausedBroker(t *testing.T) {
	testenv.NeedMemory(t)
	synctest.Test(t, func(t *testing.T) {
		p, sent := holding(t, Limits{}), bulkProduce(t, 12, 1_000_000)
		for range 200 {
			go openTo(t, p, "paused").client.Write(sent)
		}
		time.Sleep(3 * time.Second)
		consumer, began := openTo(t, p, "healthy"), time.Now()
		go serveLog(t, consumer.broker, math.MaxInt, new(atomic.Int32))
		size, err := consumeAt(t, consumer.client, 1<<30)
		if took, m := time.Since(began), p.Memory(); err != nil || size < 10<<20 || took > time.Second || m.Waiting == 0 || m.Evicted > 0 {
			t.Errorf("%d bytes after %v, error %v: %+v", size, took, err, m)
		}
	})
}

// Each kind of client fills the memory, although the broker is healthy.
func TestClientsThatMakeTheirBrokerWaitGiveWay(t *testing.T) {
	poll, sent := bulkTrip(t, fastcodec.Fetch, 12, ownTopic, 100_000), bulkProduce(t, 12, 1_000_000)
	for name, answer := range map[string][]byte{"a long Fetch": nil, "an unread response": poll.response} {
		synctest.Test(t, func(t *testing.T) {
			p := newProxy(t, Options{Handler: handle(fastcodec.Produce, func(*Request) {}), Limits: Limits{Held: 16 << 20}})
			for range 30 {
				e := openTo(t, p, "healthy")
				carry(t, e.client, e.broker, poll.request, poll.request)
				go e.broker.Write(answer)
				synctest.Wait()
				go e.client.Write(sent)
			}
			time.Sleep(time.Second)
			if delay := delayOf(t, openTo(t, p, "healthy"), bulkProduce(t, 12, 900_000)); delay > DefaultLimits.Idle {
				t.Errorf("beside requests after %s: waited %v", name, delay)
			}
		})
	}
}

func TestFunctionKeepsItsFrameForThreeIdleTimes(t *testing.T) {
	for delay, evicts := range map[time.Duration]bool{25 * time.Second: false, 35 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			slow := handle(fastcodec.Produce, func(*Request) { time.Sleep(delay) })
			p, sent := newProxy(t, Options{Handler: slow, Limits: Limits{Held: 16 << 20}}), bulkProduce(t, 12, 1_000_000)
			for range 12 {
				e := openTo(t, p, "healthy")
				go e.client.Write(sent)
				go io.Copy(io.Discard, e.broker)
			}
			time.Sleep(3 * delay)
			if m := p.Memory(); m.Evicted > 0 != evicts || m.LongWaits == 0 {
				t.Errorf("with a function that takes %v: %+v", delay, m)
			}
		})
	}
}

// Each frame takes 10 s, as on a machine that is short of processors.
func TestRecordFunctionThatGetsOnCutsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, sent := editing(t, func(string) { time.Sleep(10 * time.Millisecond) }), bulkProduce(t, 12, 500_000)
		var all sync.WaitGroup
		for range 16 {
			e := established(t, p)
			all.Go(func() { carry(t, e.client, e.broker, sent, sent) })
		}
		all.Wait()
		if m := p.Memory(); m.LongWaits == 0 || m.Evicted > 0 {
			t.Errorf("%+v, want waits and no eviction", m)
		}
	})
}

func TestLargeBatchesAreEditedOneAtATime(t *testing.T) {
	testenv.NeedMemory(t)
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	b.Append(0, nil, make([]byte, 17<<20))
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	resp := fetch.NewResponseData()
	resp.AddPartition([]byte(ownTopic), ownID, 0).Records = batch
	large, small := parcel{t, fastcodec.Fetch, 12, true, encoded(t, &resp, 12)}.frame(0), bulkTrip(t, fastcodec.Fetch, 12, "other", 1)
	synctest.Test(t, func(t *testing.T) {
		var entered atomic.Int32
		leave := make(chan struct{})
		var o Options
		o.Edits.Records.Response = func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(r records.Record, _ *records.Edit) {
				if len(r.Value()) > 1 {
					entered.Add(1)
					<-leave
				}
			}
		}
		p := newProxy(t, o)
		fetching := func(answer []byte) ends {
			e := established(t, p)
			carry(t, e.client, e.broker, small.request, small.request)
			synctest.Wait()
			go e.broker.Write(answer)
			return e
		}
		const consumers = 3
		for range consumers {
			go io.Copy(io.Discard, fetching(large).client)
		}
		for turn := range int32(consumers) {
			time.Sleep(5 * time.Second)
			if n := entered.Load(); n != turn+1 {
				t.Errorf("turn %d: %d batches have been edited", turn+1, n)
			}
			expectBytes(t, fetching(small.response).client, small.response)
			leave <- struct{}{}
		}
	})
}

func TestIdleClientsReturnTheirQueues(t *testing.T) {
	for _, pending := range []int{0, 1} { // an idle consumer has a Fetch in flight
		t.Run(fmt.Sprint(pending), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const depth = 1000
				p := newProxy(t, Options{Edits: hideAddresses})
				e, sent := openEnds(t, p, inMemory), bytes.Repeat(request(fastcodec.Heartbeat, 0, 1, "me"), depth)
				carry(t, e.client, e.broker, sent, sent)
				time.Sleep(time.Minute)
				if kept := p.Memory().Kept; kept < depth*64 {
					t.Errorf("the full queue takes %d bytes", kept)
				}
				for _, n := range []int{depth - pending, pending} {
					answers := bytes.Repeat(response(1, beaten...), n)
					carry(t, e.broker, e.client, answers, answers)
					time.Sleep(5 * time.Second)
					if kept := p.Memory().Kept; kept > 0 {
						t.Errorf("an idle client keeps %d bytes", kept)
					}
				}
			})
		})
	}
}
