package main

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A batchSize says how a set is divided into batches. A set has thousands of records, too many
// for the branch predictor to learn.
type batchSize struct {
	name    string
	batches func(varied.Payload) []varied.Batch
}

var batchSizes = []batchSize{
	{"1 KB", func(p varied.Payload) []varied.Batch { return p.Filled(1500, 1<<10) }},
	{"16 KB", func(p varied.Payload) []varied.Batch { return p.Filled(64, 16<<10) }},
	{"1 MB", func(p varied.Payload) []varied.Batch { return p.Filled(2, 1<<20) }},
	{"1-3 records", func(p varied.Payload) []varied.Batch { return p.Small(2000) }},
}

// A batchSet has the records that the jobs work on.
type batchSet struct {
	codec   records.Codec
	batches []varied.Batch
}

// addedHeader is the header that the job "edit" adds to each record.
var addedHeader = records.Header{Key: []byte("x-origin"), Value: []byte("gateway-eu-1")}

// uncompressed returns the batches, one after another.
func (s batchSet) uncompressed() (field []byte, err error) {
	for _, batch := range s.batches {
		data, err := batch.Encode(records.None)
		if err != nil {
			return nil, err
		}
		field = append(field, data...)
	}
	return field, nil
}

// sum returns what a worker must answer when it has read the set.
func (s batchSet) sum() (sum uint64) {
	for _, batch := range s.batches {
		for _, d := range batch {
			sum += uint64(d.OffsetDelta) + uint64(varied.FirstTimestamp+d.TimestampDelta)
			sum += uint64(len(d.Key)+len(d.Value)+len(d.Headers)) + uint64(d.Value[len(d.Value)-1])
		}
	}
	return sum
}

// check returns an error unless field has the batches of the set in its codec, with the added
// headers in each record. Compressors differ in their bytes, so franz-go decodes them.
func (s batchSet) check(field []byte, added ...records.Header) error {
	decompressor := kgo.DefaultDecompressor()
	for i, want := range s.batches {
		batches := records.Batches(field)
		if !batches.Next() {
			return fmt.Errorf("batch %d is missing or damaged", i)
		}
		size := batches.Batch().Size()
		partition := kmsg.FetchResponseTopicPartition{RecordBatches: field[:size]}
		field = field[size:]
		got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &partition, decompressor, nil)
		if got.Err != nil {
			return fmt.Errorf("batch %d: %w", i, got.Err)
		}
		if codec := batches.Batch().Attributes().Codec(); codec != s.codec {
			return fmt.Errorf("batch %d has the codec %s", i, codec)
		}
		if !slices.EqualFunc(got.Records, want, func(r *kgo.Record, d records.RecordData) bool { return sameRecord(r, d, added) }) {
			return fmt.Errorf("batch %d has other records", i)
		}
	}
	if len(field) > 0 {
		return fmt.Errorf("%d bytes follow the last batch", len(field))
	}
	return nil
}

func sameRecord(r *kgo.Record, d records.RecordData, added []records.Header) bool {
	if r.Offset != int64(d.OffsetDelta) || r.Timestamp.UnixMilli() != varied.FirstTimestamp+d.TimestampDelta {
		return false
	}
	sameHeader := func(a kgo.RecordHeader, b records.Header) bool {
		return a.Key == string(b.Key) && bytes.Equal(a.Value, b.Value)
	}
	return bytes.Equal(r.Key, d.Key) && bytes.Equal(r.Value, d.Value) && slices.EqualFunc(r.Headers, slices.Concat(d.Headers, added), sameHeader)
}
