// Frames that share a write stay within the budgets of memory.

package proxy

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
)

// busyProxy returns a Proxy whose large read buffers are all taken, as by hundreds of busy connections.
// A medium frame then arrives in reserved memory, together with the start of the next one.
func busyProxy(t *testing.T, h *Handler, held int) *Proxy {
	p := newProxy(t, Options{Handler: h, Limits: Limits{Held: held}})
	for {
		var requests, responses flow
		p.memory.Join(&requests.Claim, &responses.Claim, nil, func(error) {})
		if requests.LargeReadBuffer() == nil {
			return p
		}
	}
}

// servePipes connects a client to a broker that discards its requests.
func servePipes(t *testing.T, p *Proxy) (client, broker net.Conn) {
	client, accepted := net.Pipe()
	dialed, broker := net.Pipe()
	go p.ServeConn(t.Context(), accepted, func(context.Context) (net.Conn, error) { return dialed, nil })
	go io.Copy(io.Discard, broker)
	t.Cleanup(func() {
		client.Close()
		broker.Close()
		time.Sleep(time.Hour) // for the proxy's timers
	})
	return client, broker
}

func TestHoldKeepsNoMemoryOfAnEarlierFrame(t *testing.T) {
	t.Run("unchanged", func(t *testing.T) { holdAfterLargeFrame(t, func(*Request) {}) })
	t.Run("shrunk", func(t *testing.T) {
		holdAfterLargeFrame(t, func(r *Request) {
			r.Edit[produce.Request](func(d *produce.RequestData) { d.Topics[0].Partitions[0].Records = []byte{} })
		})
	})
}

// holdAfterLargeFrame passes a large request to first, and pauses the next one.
func holdAfterLargeFrame(t *testing.T, first func(*Request)) {
	synctest.Test(t, func(t *testing.T) {
		held := make(chan struct{})
		p := busyProxy(t, handle(fastcodec.Produce, func(r *Request) {
			if req, ok := r.View[produce.Request](); ok && req.Topics().At(0).Partitions().At(0).Partition() == 1 {
				r.Hold()
				close(held)
			} else {
				first(r)
			}
		}), 1<<20)
		client, _ := servePipes(t, p)
		go client.Write(queuedProduces(t, []int{100_000, 100}, nil))
		<-held
		synctest.Wait()
		if _, reserved := p.memory.Stats(); reserved > 0 {
			t.Errorf("%d bytes are reserved for a frame that has been sent", reserved)
		}
	})
}

func TestClientsThatDoNotReadKeepNoCopiesOfLargeFrames(t *testing.T) {
	const clients, size = 100, 120_000
	synctest.Test(t, func(t *testing.T) {
		h := new(Handler)
		h.HandleResponse(fastcodec.SyncGroup, func(r *Response) {
			if len(r.Body()) < size {
				r.Edit[syncgroup.Response](func(d *syncgroup.ResponseData) { d.ThrottleTimeMs = 5 })
			}
		})
		p := busyProxy(t, h, 16<<20)
		before := p.Memory().Kept
		responses := queuedAssignments(t, []int{size, 100}, 0)
		for range clients {
			client, broker := servePipes(t, p)
			for i := range int32(2) {
				client.Write(parcel{t, fastcodec.SyncGroup, 3, false, encoded(t, new(syncgroup.RequestData), 3)}.frame(i))
			}
			synctest.Wait()
			go broker.Write(responses)
			synctest.Wait()
		}
		// Unlike reserved memory, a copy makes no other frame wait.
		if kept := p.Memory().Kept - before; kept > clients*size/4 {
			t.Errorf("%d clients keep %d bytes outside the budget for frames", clients, kept)
		}
	})
}
