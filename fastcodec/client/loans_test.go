package client_test

import (
	"context"
	"io"
	"net"
	"runtime"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const fetchVersion = 11

// largeFetch returns the body of a Fetch response of 5 MiB, whose records end with the byte 1.
func largeFetch(t *testing.T) []byte {
	records := make([]byte, 5<<20)
	records[len(records)-1] = 1
	d := fetch.NewResponseData()
	d.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = records
	body, err := d.AppendTo(nil, fetchVersion)
	must(t, err)
	return body
}

// answering returns a connection whose peer answers each request with body, and keeps no buffer.
func answering(t *testing.T, body []byte) *client.Conn {
	conn, peer := net.Pipe()
	go func() {
		for request := make([]byte, 4096); ; {
			if _, err := io.ReadAtLeast(peer, request, 12); err != nil {
				return
			}
			head := fastcodec.AppendInt32Length(nil, 4+len(body))
			(&net.Buffers{head, request[8:12], body}).WriteTo(peer) // after an error, the next read fails
		}
	}()
	c, err := client.New(t.Context(), conn, client.Options{NoAPIVersions: true})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func fetchInto(t *testing.T, c *client.Conn, resp *fetch.Response) {
	req := fetch.NewRequestData()
	must(t, c.DoVersion(context.Background(), fetchVersion, &req, resp))
}

func TestIdleConnectionsHoldNoFrames(t *testing.T) {
	body := largeFetch(t)
	conns, responses := make([]*client.Conn, 50), make([]fetch.Response, 50)
	before := testenv.LiveHeap()
	for i := range conns {
		conns[i] = answering(t, body)
		if i%2 == 0 {
			fetchInto(t, conns[i], new(fetch.Response))
		} else {
			fetchInto(t, conns[i], &responses[i])
			responses[i].Reset()
		}
	}
	if held := testenv.LiveHeap() - before; held > 10e6 {
		t.Errorf("%d idle connections hold %d bytes", len(conns), held)
	}
	runtime.KeepAlive(responses)
}

func TestResponseOutlivesIdleTime(t *testing.T) {
	body := largeFetch(t)
	c, other := answering(t, body), answering(t, make([]byte, len(body)))
	var resp fetch.Response
	fetchInto(t, c, &resp)
	testenv.LiveHeap()
	fetchInto(t, other, new(fetch.Response))
	if got := resp.Body(); got[len(got)-1] != 1 {
		t.Error("another response has overwritten the frame")
	}
}

func TestBusyConnectionReusesItsFramesAcrossCollections(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("pools drop buffers in this build")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a pool has a part per processor
	body := largeFetch(t)
	c := answering(t, body)
	var resp fetch.Response
	allocated := func() uint64 {
		for range 4 {
			fetchInto(t, c, &resp)
			runtime.GC()
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.TotalAlloc
	}
	before := allocated()
	if n := allocated() - before; n >= uint64(len(body)) {
		t.Errorf("%d bytes allocated for responses of %d", n, len(body))
	}
}
