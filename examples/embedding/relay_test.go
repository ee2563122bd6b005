package embedding

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// serveAcks is a broker that lists the given nodes, and reports the acks of each Produce request.
func serveAcks(conn net.Conn, self int32, nodes []int32, stored chan<- string) {
	brokertest.Serve(conn, func(r brokertest.Request) (fastcodec.Appender, error) {
		if r.Key() == fastcodec.Metadata {
			resp := metadata.NewResponseData()
			for _, id := range nodes {
				resp.Brokers = append(resp.Brokers, metadata.ResponseBrokerData{NodeID: id, Host: []byte("secret"), Port: 9093})
			}
			return &resp, nil
		}
		var req produce.Request
		check(req.Parse(r.Body, r.Version()))
		stored <- fmt.Sprint(self, " ", req.Acks())
		return new(produce.ResponseData), nil
	})
}

// askOverTLS sends one request on a new connection, and returns the body of its response.
func askOverTLS(address string, config *tls.Config, req fastcodec.Appender) []byte {
	const version = 9
	conn, err := tls.Dial("tcp", address, config)
	for end := time.Now().Add(time.Minute); err != nil && time.Now().Before(end); { // until Relay listens
		time.Sleep(10 * time.Millisecond)
		conn, err = tls.Dial("tcp", address, config)
	}
	check(err)
	defer conn.Close()
	must(conn.Write(must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version}, req))))
	frame := must(fastcodec.NewReader(conn, fastcodec.DefaultLimits).Next())
	_, body, err := fastcodec.ParseResponse(frame.Payload(), req.APIKey(), version)
	check(err)
	return body
}

func TestRelayRaisesAcksBeforeThreeBrokersWithTLS(t *testing.T) {
	config, stored := brokertest.TLS(t), make(chan string, 1)
	var nodes []int32
	for range 3 { // ids whose ports are free
		nodes = append(nodes, int32(brokertest.ReservePort(t)-19092))
	}
	brokers := map[int32]string{}
	for _, id := range nodes {
		brokers[id] = brokertest.Listen(t, func(conn net.Conn) { serveAcks(tls.Server(conn, config), id, nodes, stored) })
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- Relay(ctx, "127.0.0.1", brokers, config, config) }()

	var builder records.Builder
	builder.Begin(records.NewBatchHeader())
	builder.Append(0, nil, []byte("value"))
	req := produce.NewRequestData()
	req.Acks = 1
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = must(builder.Finish())

	var cluster metadata.Response
	check(cluster.Parse(askOverTLS(fmt.Sprint("127.0.0.1:", 19092+nodes[0]), config, new(metadata.RequestData)), 9))
	for i, id := range nodes {
		broker := cluster.Brokers().At(i)
		askOverTLS(fmt.Sprintf("%s:%d", broker.Host(), broker.Port()), config, &req)
		if got, want := <-stored, fmt.Sprint(id, " -1"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("Relay returns %v, want context.Canceled", err)
	}
}

func TestRelayReturnsOnlyAfterItsClientHasTheLastResponse(t *testing.T) {
	config, port := brokertest.TLS(t), brokertest.ReservePort(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	broker := brokertest.Broker{TLS: config, Answer: func(brokertest.Request) fastcodec.Appender {
		cancel()
		time.Sleep(50 * time.Millisecond)
		if len(ended) > 0 {
			t.Error("Relay has returned with a request in flight")
		}
		return new(metadata.ResponseData)
	}}
	brokers := map[int32]string{int32(port - 19092): brokertest.Listen(t, broker.Serve)}
	go func() { ended <- Relay(ctx, "127.0.0.1", brokers, config, config) }()
	askOverTLS(fmt.Sprint("127.0.0.1:", port), config, new(metadata.RequestData))
	<-ended
}
