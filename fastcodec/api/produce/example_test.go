package produce_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// Split a request by the leaders of its partitions. The records aren't copied until a part is
// written, so keep the body of the request until then.
func ExampleRequestData_AddPartitionOf() {
	var req produce.Request
	if err := req.Parse(requestBody(), 12); err != nil {
		log.Fatal(err)
	}
	leaderOf := func(p produce.RequestPartition) int32 { return p.Partition() % 2 }

	var parts [2]produce.RequestData // by leader; reuse them for the next request
	for i := range parts {
		req.BorrowTo(&parts[i]) // keeps Acks and all other fields of the request itself
		parts[i].Topics = parts[i].Topics[:0]
	}
	for p := range req.Partitions() {
		parts[leaderOf(p)].AddPartitionOf(p)
	}

	for leader := range parts {
		part := &parts[leader]
		for _, t := range part.Topics {
			for _, p := range t.Partitions {
				// From version 13 on, Topic is empty: look up TopicID with fastcodec.TopicNames.
				fmt.Printf("to broker %d with acks %d: %s-%d\n", leader, part.Acks, t.Topic, p.Partition)
			}
		}
	}
	// Output:
	// to broker 0 with acks -1: orders-0
	// to broker 0 with acks -1: orders-2
	// to broker 1 with acks -1: orders-1
	// to broker 1 with acks -1: payments-1
}

// requestBody returns a request for four partitions.
func requestBody() []byte {
	req := produce.NewRequestData()
	req.Acks, req.TimeoutMs = -1, 30000
	for partition := range int32(3) {
		req.AddPartition([]byte("orders"), fastcodec.UUID{}, partition)
	}
	req.AddPartition([]byte("payments"), fastcodec.UUID{}, 1)
	body, err := req.AppendTo(nil, 12)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
