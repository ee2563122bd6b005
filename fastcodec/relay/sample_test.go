// The relay of the package's example.

package relay_test

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestExampleOutlastsAFailedAccept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokertest.CheckAcceptLoop(t, func(l net.Listener) { serve(l, "", nil) })
	})
}

func TestExampleCountsByNameAndAnswersBeforeItStops(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	id := fastcodec.UUID{Lo: 7}
	broker := brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
		if r.Key() == fastcodec.Produce {
			listener.Close()
			return new(produce.ResponseData)
		}
		topics := metadata.NewResponseData()
		topics.AddPartition([]byte("orders"), id, 0)
		return &topics
	}}
	addresses, err := newAddresses([]byte("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	clear(produced)
	address, ended := brokertest.Listen(t, broker.Serve), make(chan struct{})
	go func() {
		defer close(ended)
		serve(listener, address, addresses)
	}()
	c, err := client.Dial(t.Context(), listener.Addr().String(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	var builder records.Builder
	defer builder.Release()
	builder.Begin(records.NewBatchHeader())
	builder.Append(0, nil, []byte("book"))
	builder.Append(0, nil, []byte("stamp"))
	batch, err := builder.Finish()
	if err != nil {
		t.Fatal(err)
	}
	req := produce.RequestData{Acks: 1}
	req.AddPartition(nil, id, 0).Records = batch
	if err := c.DoVersion(t.Context(), 13, &req, new(produce.Response)); err != nil {
		t.Error(err)
	}
	<-ended // although the client stays
	if len(produced) != 1 || produced["orders"] != 2 {
		t.Errorf("got %v, want 2 records for orders", produced)
	}
}
