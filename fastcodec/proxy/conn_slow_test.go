// Users' functions that are slow, but return.

package proxy

import (
	"bytes"
	"context"
	"io"
	"iter"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// slowCall is far below the time that one call may take. slowCalls of them are far above it.
const slowCall, slowCalls = 100 * time.Millisecond, 300

// A piped is a connection between two buffered pipes. client and broker are their far ends.
type piped struct {
	*conn
	client, broker net.Conn
	done           chan error
}

func servePiped(t *testing.T, o Options) piped {
	client, front := brokertest.Pipe(1 << 20)
	broker, back := brokertest.Pipe(1 << 20)
	p := piped{newProxy(t, o).newConn(t.Context(), front), client, broker, make(chan error, 1)}
	p.abandon = func() {}
	t.Cleanup(func() { p.end(net.ErrClosed) })
	go func() {
		p.done <- p.serve(t.Context(), func(context.Context) (net.Conn, error) { return back, nil })
	}()
	return p
}

// leave closes the client's sending side. The proxy learns of that at once, as it does from a socket on Linux.
func (p piped) leave() {
	p.client.(halfCloser).CloseWrite()
	p.out.flow.Left.Store(true)
}

func auditing(f func(Exchange)) func(Exchange, iter.Seq[layout.Name]) {
	return func(x Exchange, _ iter.Seq[layout.Name]) { f(x) }
}

// slowAt returns an observer that is slow for one API.
func slowAt(key fastcodec.APIKey) func(Exchange) {
	return func(x Exchange) {
		if x.Key == key {
			time.Sleep(slowCall)
		}
	}
}

// wholeBeat is a Heartbeat request that Audit can read.
func wholeBeat(id int32) []byte {
	return request(fastcodec.Heartbeat, 0, id, "me", 0, 1, 'g', 0, 0, 0, 0, 0, 1, 'm')
}

// wholeAcks0 is a Produce request with acks 0 that Audit can read.
func wholeAcks0(id int32) []byte {
	return request(fastcodec.Produce, 7, id, "me", 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
}

func TestSlowCallsLoseNoRecordsOfAProducerThatHasLeft(t *testing.T) {
	slowDrop := handle(fastcodec.Produce, func(r *Request) {
		if r.Version() == 6 {
			time.Sleep(slowCall)
			r.Answer(new(fastcodec.Raw))
		}
	})
	dropped := request(fastcodec.Produce, 6, 1, "me", produceBody(6, 0, "null")...)
	for name, x := range map[string]struct {
		options Options
		first   []byte
	}{
		"Audit":            {options: Options{Audit: auditing(slowAt(fastcodec.Produce))}},
		"Observe":          {options: Options{Observe: slowAt(fastcodec.Produce)}},
		"Handler":          {options: Options{Handler: handle(fastcodec.Produce, func(*Request) { time.Sleep(slowCall) })}},
		"dropped requests": {Options{Handler: slowDrop}, bytes.Repeat(dropped, slowCalls)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x.options.Limits.Idle = 2 * time.Second
				p, sent := servePiped(t, x.options), bytes.Repeat(wholeAcks0(1), slowCalls)
				p.client.Write(join(x.first, sent))
				p.leave()
				got, _ := io.ReadAll(p.broker)
				if err := <-p.done; err != nil || !bytes.Equal(got, sent) {
					t.Errorf("the broker got %d of %d bytes; error %v", len(got), len(sent), err)
				}
			})
		})
	}
}

// The responses wait for that to an earlier request, and are then all ready at once.
func TestSlowCallsLoseNoResponsesOfAHalfClosedClient(t *testing.T) {
	slowAudit, slowResponses := auditing(slowAt(fastcodec.Heartbeat)), new(Handler)
	slowResponses.HandleResponse(fastcodec.Heartbeat, func(*Response) { time.Sleep(slowCall) })
	answers := handle(fastcodec.Heartbeat, func(r *Request) { r.Answer(&fastcodec.Raw{0, 0}) })
	refuses := handle(fastcodec.Heartbeat, func(r *Request) { r.Refuse(fastcodec.CodeGroupAuthorizationFailed, "") })
	for name, x := range map[string]struct {
		options Options
		code    byte
		local   bool
	}{
		"Audit":    {options: Options{Audit: slowAudit}},
		"Observe":  {options: Options{Observe: slowAt(fastcodec.Heartbeat)}},
		"Handler":  {options: Options{Handler: slowResponses}},
		"answers":  {Options{Audit: slowAudit, Handler: answers}, 0, true},
		"refusals": {Options{Audit: slowAudit, Handler: refuses}, 30, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const n = 50
				p := servePiped(t, x.options)
				first, rest := response(1, 0, 0, 0, 0, 0, 0), bytes.Repeat(response(2, 0, x.code), n)
				p.client.Write(join(request(fastcodec.ListGroups, 0, 1, "me"), bytes.Repeat(wholeBeat(2), n)))
				p.leave()
				synctest.Wait()
				if x.local {
					p.broker.Write(first)
				} else {
					p.broker.Write(join(first, rest))
				}
				got, _ := io.ReadAll(p.client)
				if err := <-p.done; err != nil || !bytes.Equal(got, join(first, rest)) {
					t.Errorf("the client got %d of %d bytes; error %v", len(got), len(first)+len(rest), err)
				}
			})
		})
	}
}

func TestRequestWithAcks0IsLoggedAsForwardedOnlyIfItWas(t *testing.T) {
	const sent, stuck = 100, 20
	one := wholeAcks0(1)
	for _, event := range []string{"none", "closed during slow calls", "Handler blocks", "Audit blocks", "half a request"} {
		t.Run(event, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var handled, logged, forwarded atomic.Int32
				count := func(x Exchange) {
					if x.Err == nil {
						forwarded.Add(1)
					}
				}
				o := Options{Audit: auditing(func(x Exchange) {
					count(x)
					if logged.Add(1) == stuck && event == "Audit blocks" {
						time.Sleep(time.Hour)
					} else if event == "closed during slow calls" {
						time.Sleep(slowCall)
					}
				})}
				o.Handler = handle(fastcodec.Produce, func(*Request) {
					if handled.Add(1) == stuck && event == "Handler blocks" {
						time.Sleep(time.Hour)
					}
				})
				requests := bytes.Repeat(one, sent)
				if event == "half a request" { // it is streamed
					o = Options{Observe: count}
					requests = requests[:len(requests)-1]
				}
				p := servePiped(t, o)
				p.client.Write(requests)
				p.leave()
				if event == "closed during slow calls" {
					time.Sleep(3*time.Second + slowCall/2)
					p.end(net.ErrClosed)
				}
				got, _ := io.ReadAll(p.broker)
				p.broker.Close()
				<-p.done
				arrived := bytes.Count(got, one)
				if int(forwarded.Load()) != arrived || logged.Load() != handled.Load() || event == "none" && arrived != sent {
					t.Errorf("%d requests were handled, %d logged, %d logged as forwarded, and %d arrived", handled.Load(), logged.Load(), forwarded.Load(), arrived)
				}
			})
		})
	}
}
