package fetch_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
)

// Fetch a partition from its leader, as a consumer without a fetch session. Package records reads
// the batches that the response holds, and has an example that goes on from here.
func Example() {
	const version = 12            // later versions have a topic's id, and Topic is empty: see fastcodec.TopicNames
	req := fetch.NewRequestData() // unlike the zero value, it names no replica and opens no session
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = 500, 1, 50<<20
	asked := req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0)
	asked.FetchOffset, asked.PartitionMaxBytes = 2, 1<<20

	var resp fetch.Response
	if err := resp.Parse(send(&req, version), version); err != nil {
		log.Fatal(err)
	}
	if err := resp.ErrorCode().Err(); err != nil {
		log.Fatal(err)
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s-%d: %d bytes of batches, high watermark %d\n", p.Topic(), p.Partition(), len(p.Records()), p.HighWatermark())
	}
	// Output: orders-0: 0 bytes of batches, high watermark 2
}

// send stands for a connection, such as one of package client. It returns the body of the
// response of a broker that has no newer records.
func send(req *fetch.RequestData, version int16) []byte {
	topic := req.Topics[0]
	asked := topic.Partitions[0]
	resp := fetch.NewResponseData()
	resp.AddPartition(topic.Topic, topic.TopicID, asked.Partition).HighWatermark = asked.FetchOffset
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
