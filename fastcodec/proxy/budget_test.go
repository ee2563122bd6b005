// The memory budget between clients, on a fake clock.

package proxy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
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
