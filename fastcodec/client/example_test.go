package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// List the topics of a cluster.
func Example() {
	ctx := context.Background()
	options := client.Options{ClientID: "lister"}
	options.DialFunc = exampleBroker.Pipe // leave this out to reach a real broker
	c, err := client.Dial(ctx, "localhost:9092", options)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	req := metadata.NewRequestData()
	req.Topics = nil // all topics
	var resp metadata.Response
	if err := c.Do(ctx, &req, &resp); err != nil { // at the highest version that both sides have
		log.Fatal(err)
	}
	if err := resp.ErrorCode().Err(); err != nil { // error codes aren't errors of Do
		log.Fatal(err)
	}
	for t := range resp.Topics().All() {
		fmt.Printf("%s: %d partitions\n", t.Topic(), t.Partitions().Len())
	}
	// Output:
	// orders: 3 partitions
}

// exampleBroker stands for a broker with one topic.
var exampleBroker = brokertest.Broker{Answer: func(brokertest.Request) fastcodec.Appender {
	resp := metadata.NewResponseData()
	for partition := range int32(3) {
		resp.AddPartition([]byte("orders"), fastcodec.UUID{Hi: 7, Lo: 7}, partition)
	}
	return &resp
}}
