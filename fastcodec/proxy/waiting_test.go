// Frames that wait: for a resume, a turn, memory, or during a shutdown.

package proxy

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestLateResumeEndsNoOtherHold(t *testing.T) {
	var resumes []func()
	once := func(value *any, hold func() func()) {
		if *value == nil {
			*value, resumes = true, append(resumes, hold(), hold())
		}
	}
	requests, responses := handle(AnyAPI, func(r *Request) { once(&r.Value, r.Hold) }), new(Handler)
	responses.HandleResponse(AnyAPI, func(r *Response) { once(&r.Value, r.Hold) })
	w := newWire(newProxy(t, Options{Handler: Chain(requests, requests, responses, responses)}), nil)
	for i := range 8 {
		switch w.toBroker, w.toClient = nil, nil; i % 4 {
		case 0:
			w.fromClient(request(fastcodec.Heartbeat, 0, 1, "me"))
		case 2:
			w.fromBroker(response(1, beaten...))
		}
		for _, late := range resumes[:2*i] {
			late()
		}
		if w.pump(); len(resumes) != 2*i+2 || len(w.toBroker)+len(w.toClient) > 0 || w.err != nil {
			t.Fatalf("an earlier resume ended Hold %d: %v", i, w.err)
		}
		resumes[2*i+i%2]()
		w.pump()
	}
	equal(t, "the last response", w.toClient, response(1, beaten...))
}

func TestBlockedNameFunctionStopsNoOtherEdits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o Options
		o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) { return func(records.Record, *records.Edit) {} }
		o.Edits.Topics.Request = func(name, _ []byte) ([]byte, rewrite.Action) {
			if string(name) == "slow" {
				time.Sleep(time.Minute)
			}
			return nil, rewrite.Keep
		}
		p, req := newProxy(t, o), produceTo(t)
		for _, topic := range []string{"first", "slow"} {
			req.AddPartition([]byte(topic), fastcodec.UUID{}, 0).Records = batchOf(t, "plain")
		}
		for range runtime.GOMAXPROCS(0) {
			go newWire(p, nil).fromClient(parcel{t, fastcodec.Produce, 9, false, encoded(t, req, 9)}.frame(1))
		}
		synctest.Wait()
		began, w := time.Now(), newWire(p, nil)
		if w.fromClient(bulkTrip(t, fastcodec.Produce, 9, "other", 1).request); time.Since(began) > 50*time.Millisecond || len(w.toBroker) == 0 {
			t.Errorf("another topic waited %v: %v", time.Since(began), w.err)
		}
		time.Sleep(time.Hour)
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
		e := openEnds(t, newProxy(t, Options{Handler: Chain(h, h)}), overTCP)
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

func TestFailedConnectionStopsAWriteToTheBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openEnds(t, newProxy(t, Options{Edits: hideAddresses}), func(*testing.T) (net.Conn, net.Conn) {
			outer, inner := net.Pipe()
			return outer, halfClosing{inner}
		})
		e.client.Write(request(fastcodec.Heartbeat, 0, 1, "me"))
		synctest.Wait()
		e.broker.Write(response(99))
		synctest.Wait()
		if got, _ := io.ReadAll(e.broker); len(got) > 0 {
			t.Errorf("the broker got %x while the client's input was being discarded", got)
		}
	})
}

func TestShutdownForwardsWhatItHasReadOrFails(t *testing.T) {
	t.Parallel() // it mostly waits
	one := request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...)
	sent := bytes.Repeat(one, 20)
	for _, during := range []string{"Hold", "dial", "last frame", "failing dial", "further requests", "endless requests"} {
		waits, release, got := make(chan struct{}), make(chan struct{}), make(chan []byte, 1)
		hold := !strings.HasSuffix(during, "dial")
		h := handle(fastcodec.Produce, func(r *Request) {
			if hold {
				resume := r.Hold()
				hold = false
				go func() { close(waits); <-release; resume() }()
			}
		})
		s, _ := startServer(t, ServerOptions{Options: Options{Handler: h}, Bootstrap: []string{"broker.test:1"},
			DialFunc: func(context.Context, string, string) (net.Conn, error) {
				if strings.HasSuffix(during, "dial") {
					<-release
				}
				if during == "failing dial" {
					return nil, io.ErrClosedPipe
				}
				near, far := net.Pipe()
				go func() {
					if all, _ := io.ReadAll(far); bytes.HasPrefix(all, one) {
						got <- all
					}
				}()
				return near, nil
			}})
		c, first, rest := connect(t, s.Addr()), sent, []byte(nil)
		switch during {
		case "last frame":
			first, rest = sent[:len(sent)-5], sent[len(sent)-5:]
		case "further requests":
			first, rest = sent[:len(one)], sent[len(one):]
		}
		served := func(ok func(*conn) bool) func() bool {
			return func() bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return slices.ContainsFunc(slices.Collect(maps.Keys(s.conns)), ok)
			}
		}
		if c.Write(first); !strings.HasSuffix(during, "dial") {
			<-waits
		}
		eventually(t, "the request is read", served(func(c *conn) bool { return c.begun.Load() }))
		done := make(chan error)
		go func() { done <- s.Shutdown(t.Context()) }()
		eventually(t, "the shutdown has begun", served(func(c *conn) bool { return c.session.draining.Load() }))
		c.Write(rest)
		close(release)
		for during == "endless requests" {
			if _, err := c.Write(one); err != nil {
				break
			}
			time.Sleep(time.Millisecond)
		}
		io.ReadAll(c)
		c.Close()
		if err := <-done; (err != nil) != (during == "failing dial" || during == "endless requests") {
			t.Errorf("%s: Shutdown returned %v", during, err)
		} else if err == nil {
			equal(t, during, <-got, sent)
		}
	}
}
