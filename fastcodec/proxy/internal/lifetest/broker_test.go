package lifetest

import (
	"context"
	"net"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// do sends a request at version 9, and parses the response.
type do = func(fastcodec.Appender, fastcodec.Message)

// aliceID is the id of the topic alice.
var aliceID = fastcodec.UUID{Hi: 7, Lo: 7}

// broker answers Produce and Metadata with the request's topics, and Fetch with its last records. Its
// host has the name of the first topic, and a request for all topics gets one with the client's id.
func broker(conn net.Conn) {
	var stored []byte
	check(brokertest.Serve(conn, func(h brokertest.Request) (fastcodec.Appender, error) {
		var resp fastcodec.Appender
		switch h.Key() {
		case fastcodec.Produce:
			v, d := new(produce.Request), new(produce.ResponseData)
			check(v.Parse(h.Body, h.Version()))
			for p := range v.Partitions() {
				d.AddPartition(p.Topic(), fastcodec.UUID{}, p.Partition())
				stored = append(stored[:0], p.Records()...)
			}
			resp = d
		case fastcodec.Fetch:
			v, d := new(fetch.Request), new(fetch.ResponseData)
			check(v.Parse(h.Body, h.Version()))
			for p := range v.Partitions() {
				d.AddPartition(p.Topic(), p.TopicID(), p.Partition()).Records = stored
			}
			resp = d
		default:
			v, d := new(metadata.Request), new(metadata.NewResponseData())
			check(v.Parse(h.Body, h.Version()))
			for t := range v.Topics().All() {
				topic := metadata.ResponseTopicData{Topic: t.Topic()}
				if t.TopicID() == aliceID {
					topic.Topic, topic.TopicID = []byte("alice"), aliceID
				}
				d.Topics = append(d.Topics, topic)
			}
			if len(d.Topics) == 0 {
				d.Topics = append(d.Topics, metadata.ResponseTopicData{Topic: h.ClientID()})
			}
			d.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: d.Topics[0].Topic, Port: 1}}
			resp = d
		}
		return resp, nil
	}))
}

// through is converse for requests at version 9.
func through(p *proxy.Proxy, id string, f func(do)) {
	converse(p, id, func(c *client.Conn) {
		f(func(req fastcodec.Appender, resp fastcodec.Message) {
			check(c.DoVersion(context.Background(), 9, req, resp))
		})
	})
}

// converse calls f with a client that reaches a broker through p, over pipes.
func converse(p *proxy.Proxy, id string, f func(*client.Conn)) {
	ctx := context.Background()
	near, far := net.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- p.ServeConn(ctx, far, func(context.Context) (net.Conn, error) {
			near, far := net.Pipe()
			go broker(far)
			return near, nil
		})
	}()
	c := must(client.Dial(ctx, "mock:0", client.Options{ClientID: id, NoAPIVersions: true, Timeout: 100 * time.Second,
		DialFunc: func(context.Context, string, string) (net.Conn, error) { return near, nil }}))
	f(c)
	c.Close()
	<-done
}
