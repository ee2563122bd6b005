package records_test

import (
	"fmt"
	"log"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Send a batch of two records to the leader of a partition.
func Example_produce() {
	var b records.Builder
	// In a loop, call Release after sending each request. Otherwise b keeps every batch, and grows without limit.
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(time.Now().UnixMilli(), []byte("order-1"), []byte("paid"))
	b.Append(time.Now().UnixMilli(), []byte("order-2"), []byte("shipped"))
	batch, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}

	const version = 12 // later versions have a topic's id, and Topic is empty: see fastcodec.TopicNames
	req := produce.NewRequestData()
	req.Acks, req.TimeoutMs = -1, 30000 // with the default, acks 0, there is no response
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = batch

	var resp produce.Response
	if err := resp.Parse(sendProduce(&req, version), version); err != nil {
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

// sendProduce stands for a connection, such as one of package client. It returns the body of the response.
func sendProduce(req *produce.RequestData, version int16) []byte {
	resp := produce.NewResponseData()
	resp.AddPartition(req.Topics[0].Topic, fastcodec.UUID{}, 0).BaseOffset = 100
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
