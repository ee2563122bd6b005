package produce_test

import (
	"fmt"
	"log"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Send a batch of two records to the leader of a partition.
func Example() {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(time.Now().UnixMilli(), []byte("order-1"), []byte("paid"))
	b.Append(time.Now().UnixMilli(), []byte("order-2"), []byte("shipped"))
	batch, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}

	const version = 12 // later versions have a topic's id instead of its name
	req := produce.NewRequestData()
	req.Acks, req.TimeoutMs = -1, 30000 // with the default, acks 0, there is no response
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = batch

	var resp produce.Response
	if err := resp.Parse(send(&req, version), version); err != nil {
		log.Fatal(err)
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s-%d: stored from offset %d\n", p.Topic(), p.Partition(), p.BaseOffset())
	}
	// Output: orders-0: stored from offset 100
}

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

// send stands for a connection, such as one of package client. It returns the body of the response.
func send(req *produce.RequestData, version int16) []byte {
	resp := produce.NewResponseData()
	resp.AddPartition(req.Topics[0].Topic, fastcodec.UUID{}, 0).BaseOffset = 100
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
