package monitor

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestNotReadyWhileTwoBrokersNeedOnePort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var second atomic.Int32
		second.Store(93)
		broker := &brokertest.Broker{Answer: func(q brokertest.Request) fastcodec.Appender {
			if q.Key() != fastcodec.Metadata {
				return new(apiversions.ResponseData)
			}
			m := metadata.NewResponseData()
			m.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: []byte("a"), Port: 1}, {NodeID: second.Load(), Host: []byte("b"), Port: 1}}
			return &m
		}}
		o := proxy.ServerOptions{
			Bootstrap:  []string{"a:1"},
			Ports:      proxy.PortRange{Low: 19100, High: 19191},
			ListenFunc: new(brokertest.Network).Listen,
			DialFunc:   broker.Pipe,
		}
		m := New(&o)
		m.Started(startServer(t, o))
		synctest.Wait()
		if status, text := get(m, "/ready"); status != 503 || !strings.Contains(text, "brokers 1 and 93") || !strings.Contains(text, "-map 93=") {
			t.Errorf("during the conflict: %d %s", status, text)
		}
		second.Store(2)
		time.Sleep(6 * time.Second)
		if status, text := get(m, "/ready"); status != 200 {
			t.Errorf("after the conflict: %d %s", status, text)
		}
	})
}
