// Users' functions that panic, block or never resume.

package proxy

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestLeavingDuringAHoldEndsConnectionAndContext(t *testing.T) {
	for _, responses := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			contexts, h := make(chan context.Context, 1), new(Handler)
			if responses {
				h.HandleResponse(AnyAPI, func(r *Response) { r.Hold(); contexts <- r.Session().Context() })
			} else {
				h.HandleRequest(fastcodec.ListGroups, func(r *Request) { r.Hold(); contexts <- r.Session().Context() })
			}
			p := newProxy(t, Options{Handler: h})
			e := asking(t, p, filler(1<<20))
			if !responses {
				expectBytes(t, e.client, filler(1<<20))
				e.client.Write(request(fastcodec.ListGroups, 0, 2, "me", make([]byte, 1<<20)...))
			}
			ctx := <-contexts
			if time.Sleep(time.Minute); ctx.Err() != nil {
				t.Fatal("ended while the client waits:", context.Cause(ctx))
			}
			e.client.Close()
			if time.Sleep(2 * leftGrace); !errors.Is(context.Cause(ctx), errLeft) || len(e.result) == 0 || !unreserved(p) {
				t.Errorf("responses %v: cause %v, %+v", responses, context.Cause(ctx), p.Memory())
			}
		})
	}
}

func TestHeldRecordsWithoutAcksArriveAfterTheProducerLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openEnds(t, newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
			if r.Value == nil {
				r.Value = time.AfterFunc(5*time.Second, r.Hold())
			}
		})}), inMemory)
		one := request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...)
		e.client.Write(join(one, one, one))
		e.client.Close()
		expectBytes(t, e.broker, join(one, one, one))
	})
}

func TestRecordsWithoutAcksArriveAfterAHoldOfAnotherRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := openEnds(t, newProxy(t, Options{Handler: handle(fastcodec.Heartbeat, func(r *Request) {
			if r.Value == nil {
				r.Value = time.AfterFunc(time.Minute, r.Hold())
			}
		})}), inMemory)
		sent := join(request(fastcodec.Heartbeat, 0, 1, "me"), request(fastcodec.Produce, 7, 2, "me", produceBody(7, 0, "null")...))
		e.client.Write(sent)
		e.client.Close()
		expectBytes(t, e.broker, sent)
	})
}

func TestProducersThatLeftDuringAHoldGiveWayToNewClients(t *testing.T) {
	t.Parallel() // it mostly waits
	held := make(chan struct{})
	h := handle(fastcodec.Produce, func(r *Request) {
		r.Hold()
		held <- struct{}{}
	})
	s, _ := startServer(t, ServerOptions{MaxConnections: 3, Options: Options{Handler: h, Limits: Limits{Idle: watchEvery}}})
	for range 3 {
		c := connect(t, s.Addr())
		c.Write(request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...))
		<-held
		c.Close()
	}
	eventually(t, "there is room", func() bool { return s.Connections() < 3 })
}

func TestOtherClientsAtMaxConnectionsCostNoHeldRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most = 20
		s, err := NewServer(ServerOptions{Listen: "127.0.0.1:0", MaxConnections: most, Options: Options{Handler: acceptsAll()}})
		if err != nil {
			t.Fatal(err)
		}
		defer s.cancel()
		for range most {
			s.admit(new(conn))
		}
		p := newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
			if r.Value == nil {
				r.Value = time.AfterFunc(time.Minute, r.Hold())
			}
		})})
		p.isFull = s.isFull
		for range most { // those that have ended no longer count
			e := openEnds(t, p, inMemory)
			sent := request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...)
			e.client.Write(sent)
			e.client.Close()
			expectBytes(t, e.broker, sent)
			e.broker.Close()
			<-e.result
		}
	})
}

func TestStuckFunctionsCostNoConnectionOrMemoryOnceTheClientLeft(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells of a hangup without a read")
	}
	called := make(chan struct{})
	h := handle(fastcodec.Heartbeat, func(r *Request) {
		called <- struct{}{}
		switch r.ClientID() {
		case "holds":
			r.Hold()
		case "blocks":
			<-t.Context().Done()
		case "gives up":
			<-r.Session().Context().Done()
		case "exits":
			runtime.Goexit()
		}
	})
	s, _ := startServer(t, ServerOptions{Options: Options{Handler: h, Limits: Limits{Idle: watchEvery}}})
	for _, how := range []string{"holds", "blocks", "gives up", "exits"} {
		c := connect(t, s.Addr())
		c.Write(request(fastcodec.Heartbeat, 0, 1, how, make([]byte, 1<<20)...))
		<-called
		c.Write(make([]byte, 5000)) // stays unread
		c.Close()
	}
	eventually(t, "nothing is left", func() bool { return s.Connections() == 0 && unreserved(s.proxy) })
}

func TestFramesBeforeAPanicAreDelivered(t *testing.T) {
	beat, fatal := request(fastcodec.Heartbeat, 0, 1, "me"), request(fastcodec.ListGroups, 0, 2, "me")
	onResponse := new(Handler)
	onResponse.HandleResponse(fastcodec.ListGroups, func(*Response) { panic("bug") })
	observe := func(x Exchange) {
		if x.Key == fastcodec.ListGroups {
			panic("bug")
		}
	}
	answers := handle(AnyAPI, func(r *Request) { r.Answer(&fastcodec.Raw{0, 0}) })
	for name, c := range map[string]struct {
		options Options
		broker  trip
	}{
		"request":           {Options{Handler: handle(fastcodec.ListGroups, func(*Request) { panic("bug") })}, trip{beat, response(1, beaten...)}},
		"response":          {Options{Handler: onResponse}, trip{join(beat, fatal), join(response(1, beaten...), response(2))}},
		"Observe":           {Options{Edits: hideAddresses, Observe: observe}, trip{join(beat, fatal), join(response(1, beaten...), response(2))}},
		"Observe of answer": {Options{Handler: answers, Observe: observe}, trip{}},
	} {
		e := openEnds(t, newProxy(t, asSidecar(c.options)), overTCP)
		carry(t, e.client, e.broker, join(beat, fatal), c.broker.request)
		e.broker.Write(c.broker.response)
		got, _ := io.ReadAll(e.client)
		e.client.Close()
		equal(t, name, got, response(1, beaten...))
		if err := <-e.result; err == nil || !strings.Contains(err.Error(), "panic: bug") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFunctionThatBlocksAgainAfterItWasAbandonedReservesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(t, Options{Limits: Limits{Held: 4 << 20}, Handler: handle(fastcodec.ListGroups, func(r *Request) {
			if len(r.Body()) > 1<<20 {
				time.Sleep(time.Minute)
				r.Replace(new(fastcodec.Raw(r.Body())))
				<-t.Context().Done()
			}
		})})
		established(t, p).client.Write(request(fastcodec.ListGroups, 0, 1, "me", make([]byte, 3<<19)...))
		e, sent := openEnds(t, p, inMemory), request(fastcodec.ListGroups, 0, 1, "me", make([]byte, 1<<20)...)
		carry(t, e.client, e.broker, sent, sent)
		if time.Sleep(time.Minute); !unreserved(p) {
			t.Errorf("%+v", p.Memory())
		}
	})
}

// halfClosing is a connection in memory that lingers like a socket.
type halfClosing struct{ net.Conn }

func (halfClosing) CloseWrite() error { return nil }

func TestNothingIsForwardedWhileAFailedConnectionDiscardsInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(Handler)
		h.HandleResponse(AnyAPI, func(*Response) { panic("bug") })
		e := openEnds(t, newProxy(t, Options{Handler: h}), func(*testing.T) (net.Conn, net.Conn) {
			outer, inner := net.Pipe()
			return outer, halfClosing{inner}
		})
		beat := request(fastcodec.Heartbeat, 0, 1, "me")
		carry(t, e.client, e.broker, beat, beat)
		e.broker.Write(response(1, beaten...))
		synctest.Wait()
		go func() {
			for range 10 {
				e.client.Write(beat)
			}
		}()
		if got, _ := io.ReadAll(e.broker); len(got) > 0 {
			t.Errorf("the broker got %d of 10 requests", len(got)/len(beat))
		}
	})
}

func TestServeConnReturnsWhileANameFunctionBlocks(t *testing.T) {
	for _, inResponse := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var blocks atomic.Bool // a function for responses is also asked about the names in requests
			blocks.Store(!inResponse)
			block := func(_, _ []byte) ([]byte, rewrite.Action) {
				if blocks.Load() {
					<-t.Context().Done()
				}
				return nil, rewrite.Keep
			}
			groups := rewrite.Names{Request: block}
			if inResponse {
				groups = rewrite.Names{Response: block}
			}
			p := newProxy(t, Options{Edits: rewrite.Edits{Groups: groups}})
			client, front := net.Pipe()
			back, broker := net.Pipe()
			go io.Copy(io.Discard, broker)
			go func() {
				const names = "\x00\x00\x00\x01\x00\x01g"
				frame := request(fastcodec.DeleteGroups, 0, 1, "me", []byte(names)...)
				client.Write(frame[:frameFixed])
				time.Sleep(time.Second) // until no goroutine waits for a mutex, which would stop the clock
				client.Write(frame[frameFixed:])
				if time.Sleep(time.Second); inResponse { // the request's watchdog has stopped
					blocks.Store(true)
					broker.Write(parcel{t, fastcodec.DeleteGroups, 0, true, []byte("\x00\x00\x00\x00" + names + "\x00\x00")}.frame(1))
				}
			}()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := p.ServeConn(ctx, front, func(context.Context) (net.Conn, error) { return back, nil }); err != context.DeadlineExceeded {
				t.Errorf("in the response %v: %v", inResponse, err)
			}
		})
	}
}
