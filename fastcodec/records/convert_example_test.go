package records_test

import (
	"bytes"
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Convert a batch of any magic to magic 2, for consumers.
//
// In magic 0 and 1, a compressed batch carries the offset of its last record. That becomes the new base
// offset, so the earlier records get negative offset deltas. Consumers read that correctly, but brokers
// refuse it. To produce the records, begin with NewBatchHeader and use Append.
func ExampleBuilder_convert() {
	batch, err := records.ParseBatch(compressedMessages())
	if err != nil {
		log.Fatal(err)
	}
	var r records.Reader
	defer r.Release()
	if err := r.OpenChecked(batch); err != nil {
		log.Fatal(err)
	}
	var b records.Builder
	defer b.Release()
	b.Begin(batch.Header())
	for r.Next() {
		x := r.Record()
		var headers []records.Header
		for key, value := range x.Headers().All() {
			headers = append(headers, records.Header{Key: key, Value: value})
		}
		b.AppendAt(x.Offset(), x.Timestamp(), x.Key(), x.Value(), headers...)
	}
	converted, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}

	for r.Open(converted); r.Next(); {
		fmt.Printf("%d: %s\n", r.Record().Offset(), r.Record().Value())
	}
	if err := r.Err(); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 100: ordered
	// 101: paid
}

// compressedMessages stands for a batch of magic 1 from an old log.
func compressedMessages() []byte {
	var b records.MessageSetBuilder
	defer b.Release()
	b.Begin(records.Magic1, records.Attributes(0).WithCodec(records.Gzip))
	b.Append(100, 1500000000000, nil, []byte("ordered"))
	b.Append(101, 1500000000001, nil, []byte("paid"))
	set, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}
	return bytes.Clone(set)
}
