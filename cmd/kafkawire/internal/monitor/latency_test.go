package monitor

import (
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func TestRequestsWithAcks0HaveNoLatency(t *testing.T) {
	var h proxy.Handler
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { r.Answer(new(produce.NewResponseData())) })
	m, address := startMonitored(t, startServer(t, proxy.ServerOptions{Options: proxy.Options{Handler: &h}}).Addr().String())
	c, err := client.Dial(t.Context(), address, client.Options{NoAPIVersions: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, acks := range []int16{0, 0, 0, 1} {
		if err := c.DoVersion(t.Context(), 9, &produce.RequestData{Acks: acks}, new(produce.Response)); err != nil {
			t.Fatal(err)
		}
	}
	c.Close()
	m.server.Load().Shutdown(t.Context()) // connections are over, and so counted
	_, text := get(m, "/metrics")
	for _, want := range []string{
		`kafkawire_requests_total{api="Produce"} 4`,
		`kafkawire_code_unknown_total{api="Produce"} 3`,
		`kafkawire_latency_seconds_count{api="Produce"} 1`,
		`kafkawire_broker_latency_seconds_count{broker="bootstrap"} 1`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("%s is missing", want)
		}
	}
}

func TestUnansweredRequestsAreCountedAsRequestsAndTheirConnectionOnce(t *testing.T) {
	var o proxy.ServerOptions
	m := New(&o)
	failure := &proxy.FrameError{FromBroker: true, Known: true, Key: fastcodec.DeleteTopics, Err: proxy.ErrCorrelation}
	for range 3 {
		o.Observe(proxy.Exchange{Key: fastcodec.DeleteTopics, Request: 20, Err: failure})
	}
	o.Observe(proxy.Exchange{Key: fastcodec.NoAPI, Err: failure})
	_, text := get(m, "/metrics")
	for _, want := range []string{
		`kafkawire_requests_total{api="DeleteTopics"} 3`,
		`kafkawire_errors_total{api="DeleteTopics"} 1`,
		`kafkawire_latency_seconds_count{api="DeleteTopics"} 0`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("%s is missing", want)
		}
	}
}
