package records_test

import (
	"fmt"
	"log"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Fetch a partition from its leader, and print the records. They include those of aborted
// transactions; the example ReadCommitted leaves those out.
func Example_fetch() {
	const version = 12 // later versions have a topic's id instead of its name
	offset := int64(101)
	req := fetch.NewRequestData()
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = 500, 1, 50<<20
	asked := req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0)
	asked.FetchOffset, asked.PartitionMaxBytes = offset, 1<<20

	var resp fetch.Response
	if err := resp.Parse(sendFetch(&req, version), version); err != nil {
		log.Fatal(err)
	}
	if err := resp.ErrorCode().Err(); err != nil {
		log.Fatal(err)
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			log.Fatal(err)
		}
		batches := records.Batches(p.Records())
		for batches.Next() {
			if err := printBatch(batches.Batch(), offset); err != nil {
				log.Fatal(err)
			}
			offset = max(offset, batches.Batch().NextOffset())
		}
		if err := batches.Err(); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println("continue at", offset)
	// Output:
	// 101: order-2 = shipped
	// 102: order-3 = paid
	// continue at 103
}

// printBatch prints the records from an offset on. A broker sends whole batches, so the first
// one can begin earlier.
func printBatch(batch records.Batch, from int64) error {
	if batch.Control() {
		return nil // the marker of a transaction
	}
	r := records.Reader{Budget: math.MaxInt} // for one batch, however well it compresses
	defer r.Release()
	if err := r.OpenChecked(batch); err != nil {
		return err
	}
	for r.Next() {
		if x := r.Record(); x.Offset() >= from {
			fmt.Printf("%d: %s = %s\n", x.Offset(), x.Key(), x.Value())
		}
	}
	return r.Err()
}

// sendFetch stands for a connection, such as one of package client. It returns the body of the response.
func sendFetch(req *fetch.RequestData, version int16) []byte {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.BaseOffset = 100
	b.Begin(h)
	b.Append(1790000000000, []byte("order-1"), []byte("paid"))
	b.Append(1790000000001, []byte("order-2"), []byte("shipped"))
	b.Append(1790000000002, []byte("order-3"), []byte("paid"))
	batch, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}
	resp := fetch.NewResponseData()
	p := resp.AddPartition(req.Topics[0].Topic, fastcodec.UUID{}, 0)
	p.HighWatermark, p.Records = 103, batch
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
