// The memory budget between clients, on a fake clock.

package proxy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// holding returns a Proxy that holds all frames.
func holding(t *testing.T, limits Limits) *Proxy {
	h := handle(AnyAPI, func(*Request) {})
	h.HandleResponse(AnyAPI, func(*Response) {})
	return newProxy(t, Options{Handler: h, Limits: limits})
}

func filler(size int) []byte { return response(1, make([]byte, size-8)...) }

// asking returns a connection whose broker is sending a response.
func asking(t *testing.T, p *Proxy, answer []byte) ends {
	e, beat := openEnds(t, p, inMemory), request(fastcodec.Heartbeat, 0, 1, "me")
	carry(t, e.client, e.broker, beat, beat)
	go e.broker.Write(answer)
	return e
}

// sip reads a number of bytes per second until the test ends.
func (e ends) sip(t *testing.T, rate int64) {
	for t.Context().Err() == nil {
		io.CopyN(io.Discard, e.client, rate/10)
		select {
		case <-time.After(100 * time.Millisecond):
		case <-t.Context().Done():
		}
	}
}

// waitFor returns how long a new client waits for a response.
func waitFor(t *testing.T, p *Proxy, answer []byte) time.Duration {
	began, e := time.Now(), asking(t, p, answer)
	defer e.client.Close()
	e.client.SetDeadline(began.Add(5 * time.Minute))
	expectBytes(t, e.client, answer)
	return time.Since(began)
}

func TestSmallFramePassesSlowAndStalledReaders(t *testing.T) {
	passReaders(t, 32<<20, filler(6_000_000), filler(900_000), filler(270_000))
}

func TestSmallFramePassesReadersOf50MBAtTheDefaultLimits(t *testing.T) {
	if testenv.Load(t); testenv.Race {
		t.Skip("needs more than 1 GB with the race detector")
	}
	passReaders(t, DefaultLimits.Held, filler(50_000_000), filler(5_000_000), filler(900_000))
}

// passReaders asks for small frames beside 6 slow readers of large ones, and 120 stalled
// readers of each size in turn.
func passReaders(t *testing.T, held int, large, medium, small []byte) {
	for _, c := range []struct {
		stalled []byte
		within  time.Duration
	}{{large, 0}, {medium, 0}, {small, DefaultLimits.Idle}} {
		synctest.Test(t, func(t *testing.T) {
			p, log := holding(t, Limits{Held: held}), &lines{}
			p.memory.Log = func(err error) { fmt.Fprintln(log, "waiting for memory:", err) }
			for range 6 {
				go asking(t, p, large).sip(t, int64(len(large)/50))
			}
			for range 120 {
				synctest.Wait()
				asking(t, p, c.stalled)
			}
			for range 3 {
				synctest.Wait()
				if wait := waitFor(t, p, small); wait > c.within {
					t.Errorf("beside stalled frames of %d bytes: waited %v, want at most %v", len(c.stalled), wait, c.within)
				}
				time.Sleep(3 * time.Second)
				if m := p.Memory(); m.Held+m.Spare > held || m.LongWaits == 0 || log.count("waiting for memory") == 0 {
					t.Errorf("%+v, %d lines in the log", m, log.count("waiting for memory"))
				}
			}
		})
	}
}

func TestWarningOfALongWaitSaysWhatToRaise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := holding(t, Limits{Held: 1 << 20})
		warnings := make(chan error, 1)
		p.memory.Log = func(err error) { warnings <- err }
		asking(t, p, filler(400_000))
		synctest.Wait()
		asking(t, p, filler(400_000))
		want := regexp.MustCompile(`^a frame needs \d+ bytes; \d+ of 1048576 are reserved, and 1 frames wait: raise Limits\.Held \(-max-held\)$`)
		if got := <-warnings; !want.MatchString(got.Error()) {
			t.Errorf("got %q, want %v", got, want)
		}
	})
}

func TestLargeFrameIsNotStarvedBySmallOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, small := holding(t, Limits{Held: 16 << 20}), filler(300_000)
		var others sync.WaitGroup
		others.Go(func() {
			for range 100 { // about 20 at any time
				go asking(t, p, small).sip(t, 300_000)
				time.Sleep(50 * time.Millisecond)
			}
		})
		time.Sleep(time.Second)
		if wait := waitFor(t, p, filler(6<<20)); wait == 0 || wait > time.Second {
			t.Errorf("waited %v, want only for the frames before it", wait)
		}
		others.Wait()
	})
}

func TestSteadyReaderStaysAndStalledReaderIsEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, large := holding(t, Limits{Held: 4 << 20}), filler(3<<20)
		go asking(t, p, large).sip(t, 100<<10)
		synctest.Wait()
		if wait := waitFor(t, p, large); wait < 30*time.Second || p.Memory().Evicted > 0 || p.Memory().Waited != wait {
			t.Errorf("beside a steady reader: waited %v, %+v", wait, p.Memory())
		}
		stalled := asking(t, p, large)
		synctest.Wait()
		if wait, err := waitFor(t, p, large), <-stalled.result; wait != DefaultLimits.Idle || !errors.Is(err, budget.ErrStalled) {
			t.Errorf("beside a stalled reader: waited %v, it ended with %v", wait, err)
		}
	})
}

func TestFramesAboveTheBudgetAreHeldOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, large := holding(t, Limits{Held: 16 << 20}), filler(20_000_000)
		for range 3 {
			asking(t, p, large)
		}
		synctest.Wait()
		if m := p.Memory(); m.Held != 20<<20 || m.Spare > 0 || m.Waiting != 2 {
			t.Errorf("%+v, want one frame without a copy", m)
		}
		if wait := waitFor(t, p, filler(300_000)); wait > 0 {
			t.Errorf("a small frame waited %v", wait)
		}
	})
}

func TestBuffersOfMixedSizesStayWithinTheBudgetAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 8 << 20
		var p *Proxy
		h := replacesAll()
		h.HandleResponse(AnyAPI, nil)
		h.HandleResponse(fastcodec.Heartbeat, func(r *Response) {
			body := fastcodec.Raw(r.Body())
			if r.Replace(&body); p.Memory().Held < 2*len(body) {
				t.Error("the copy isn't counted")
			}
			if m := p.Memory(); m.Held+m.Spare > limit {
				t.Errorf("%+v", m)
			}
			time.Sleep(time.Millisecond)
		})
		p = newProxy(t, Options{Handler: h, Limits: Limits{Held: limit}})
		var all sync.WaitGroup
		for i := range uint64(10) {
			all.Go(func() {
				for r, n := rand.New(rand.NewPCG(i, 1)), 0; n < 6; n++ {
					answer := filler((280_000 + r.IntN(100_000)) << r.IntN(4))
					e, beat := openEnds(t, p, inMemory), request(fastcodec.Heartbeat, 0, 1, "me")
					carry(t, e.client, e.broker, beat, beat)
					time.Sleep(time.Millisecond)
					carry(t, e.broker, e.client, answer, answer)
				}
			})
		}
		all.Wait()
		synctest.Wait()
		if !unreserved(p) || p.Memory().Spare == 0 {
			t.Errorf("after the traffic: %+v", p.Memory())
		}
		if time.Sleep(2*budget.SweepEvery + 1); p.Memory().Spare > 0 {
			t.Errorf("later: %+v", p.Memory())
		}
	})
}

func TestClaimedSizesTakeNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, begun := holding(t, Limits{}), request(fastcodec.Heartbeat, 0, 1, "me", make([]byte, 300_000)...)
		binary.BigEndian.PutUint32(begun, 100<<20)
		var liars []ends
		for i := range 10 {
			liars = append(liars, openEnds(t, p, inMemory))
			liars[i].client.Write(begun)
		}
		if wait := waitFor(t, p, filler(20<<20)); wait > 0 {
			t.Errorf("a large frame waited %v", wait)
		}
		if synctest.Wait(); p.Memory().Held > 4*len(liars)*len(begun) {
			t.Errorf("%+v", p.Memory())
		}
		for _, e := range liars {
			e.client.Close()
		}
		if synctest.Wait(); !unreserved(p) {
			t.Errorf("after they have left: %+v", p.Memory())
		}
	})
}

func TestRequestsAndResponsesHaveTheirOwnLimit(t *testing.T) {
	for _, limits := range []Limits{{Request: 100, Response: 1000}, {Request: 1000, Response: 100}} {
		p := holding(t, limits)
		for over := range 2 {
			asks, answers := newWire(p, nil), newWire(p, nil)
			asks.fromClient(request(fastcodec.Heartbeat, 0, 1, "", make([]byte, limits.Request-10+over)...))
			answers.fromClient(request(fastcodec.Heartbeat, 0, 1, ""))
			answers.fromBroker(filler(fastcodec.SizePrefix + limits.Response + over))
			if errors.Is(asks.err, fastcodec.ErrFrameSize) != (over > 0) || errors.Is(answers.err, fastcodec.ErrFrameSize) != (over > 0) {
				t.Errorf("%d above %+v: %v, %v", over, limits, asks.err, answers.err)
			}
		}
	}
}

func TestCopiesThatAHoldDropsAreReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p *Proxy
		calls := 0
		again := func(body []byte, replace func(fastcodec.Appender), hold func() func()) {
			if replace(new(fastcodec.Raw(body))); p.Memory().Held > 4<<20 {
				t.Errorf("call %d: %+v", calls, p.Memory())
			}
			if calls++; calls%5 != 0 {
				hold()()
			}
		}
		h := handle(AnyAPI, func(r *Request) { again(r.Body(), r.Replace, r.Hold) })
		h.HandleResponse(AnyAPI, func(r *Response) { again(r.Body(), r.Replace, r.Hold) })
		p = newProxy(t, Options{Handler: Chain(replacesAll(), h)})
		e, sent := openEnds(t, p, inMemory), bulkTrip(t, fastcodec.Produce, 12, ownTopic, 1<<20).request
		carry(t, e.client, e.broker, sent, sent)
		synctest.Wait()
		answer := response(0, make([]byte, 1<<20)...)
		carry(t, e.broker, e.client, answer, answer)
	})
}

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
			if len(st.then) < len(grown) || c.hasEnded() {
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

// At version 12 the request waits for the broker to read it, at 13 for the name of its topic.
func TestResponseDoesNotWaitForTheMemoryOfALaterRequest(t *testing.T) {
	for _, version := range []int16{12, 13} {
		synctest.Test(t, func(t *testing.T) {
			p, beat := holding(t, Limits{Held: 8 << 20}), request(fastcodec.Heartbeat, 0, 1, "me")
			e := openEnds(t, p, inMemory)
			carry(t, e.client, e.broker, beat, beat)
			e.client.Write(bulkTrip(t, fastcodec.Produce, version, ownTopic, 900_000).request)
			synctest.Wait()
			if carry(t, e.broker, e.client, filler(4<<20), filler(4<<20)); p.Memory().Evicted > 0 {
				t.Errorf("Produce v%d: %+v", version, p.Memory())
			}
		})
	}
}

// enlarging returns a Handler that replaces each response, and the frame that results.
func enlarging(size int) (*Handler, []byte) {
	h, body := new(Handler), make(fastcodec.Raw, size)
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) { r.Replace(&body) })
	return h, response(1, body...)
}

func TestSmallFramesThatGrowStayWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, grown := enlarging(1 << 20)
		p, beat := newProxy(t, Options{Handler: h, Limits: Limits{Held: 8 << 20}}), request(fastcodec.Heartbeat, 0, 1, "me")
		var stalled []ends
		for range 30 {
			e := openEnds(t, p, inMemory)
			carry(t, e.client, e.broker, beat, beat)
			synctest.Wait()
			e.broker.Write(filler(1000))
			synctest.Wait()
			stalled = append(stalled, e)
		}
		if m := p.Memory(); m.Held+m.Spare > 8<<20 || m.Waiting < 22 {
			t.Errorf("30 stalled readers: %+v", m)
		}
		for _, e := range stalled {
			expectBytes(t, e.client, grown)
		}
		if synctest.Wait(); !unreserved(p) {
			t.Errorf("afterwards: %+v", p.Memory())
		}
	})
}

func TestSmallFramesThatGrowAllocateNothing(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("the race detector drops from pools at random")
	}
	for _, size := range []int{300_000, 450_000, 600_000, 5 << 20} {
		h, grown := enlarging(size)
		e := openEnds(t, newProxy(t, asSidecar(Options{Handler: Chain(h, h)})), overTCP)
		asked := join(request(fastcodec.ListGroups, 0, 1, "me"), request(fastcodec.Heartbeat, 0, 1, "me"))
		answers, want := join(filler(20), filler(1000)), join(filler(20), grown)
		got := make([]byte, len(want))
		round := func() {
			e.client.Write(asked)
			io.ReadFull(e.broker, got[:len(asked)])
			e.broker.Write(answers)
			io.ReadFull(e.client, got)
		}
		if n := testenv.Allocations(20, round); n > 0 || !bytes.Equal(got, want) {
			t.Errorf("%d bytes: %v allocations in 20 rounds, or other bytes", size, n)
		}
	}
}

func TestHeldFrameKeepsItsGrownCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, grown := enlarging(1 << 20)
		var holds Handler
		holds.HandleResponse(fastcodec.Heartbeat, func(r *Response) {
			if r.Value == nil {
				r.Value = time.AfterFunc(time.Second, r.Hold())
			}
		})
		p := newProxy(t, Options{Handler: Chain(&holds, h)})
		e, asked := openEnds(t, p, inMemory), join(request(fastcodec.ListGroups, 0, 1, "me"), request(fastcodec.Heartbeat, 0, 1, "me"))
		carry(t, e.client, e.broker, asked, asked)
		carry(t, e.broker, e.client, join(filler(20), filler(1000)), filler(20))
		if synctest.Wait(); p.Memory().Held < 1<<20 {
			t.Errorf("during the Hold: %+v", p.Memory())
		}
		expectBytes(t, e.client, grown)
	})
}
