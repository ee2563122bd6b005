//go:build linux

// The records.

package speed

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

type batch struct {
	wire   []byte
	values [][]byte
}

// newBatches returns some different batches for a row.
func newBatches(w row) (batches []batch, err error) {
	r, h := rand.New(rand.NewPCG(1, 2)), records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(w.codec)
	for range min(64, 4e6/w.size) {
		var builder records.Builder
		var b batch
		for builder.Begin(h); builder.RecordsSize() < w.size; {
			value := order(r)
			builder.Append(time.Now().UnixMilli(), fmt.Appendf(nil, "c%07d", r.IntN(1e7)), value)
			b.values = append(b.values, value)
		}
		if b.wire, err = builder.Finish(); err != nil {
			return nil, err
		}
		batches = append(batches, b)
	}
	return batches, nil
}

// order returns about 450 bytes of JSON, which zstd compresses four to five times.
func order(r *rand.Rand) []byte {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	b := fmt.Appendf(nil, `{"event_id":"%016x%016x","time":"2026-03-01T10:%02d:%02d.%03dZ","type":"order.%s",`,
		r.Uint64(), r.Uint64(), r.IntN(60), r.IntN(60), r.IntN(1000), pick("created", "paid", "shipped", "returned"))
	b = fmt.Appendf(b, `"customer":{"id":%d,"country":%q,"tier":%q},"device":{"os":%q,"app_version":"4.%d.%d"},"items":[`,
		r.IntN(1e7), pick("DE", "US", "FR", "JP", "BR", "IN"), pick("free", "plus", "business"), pick("android", "ios", "linux", "windows"), r.IntN(20), r.IntN(5))
	for range 1 + r.IntN(4) {
		b = fmt.Appendf(b, `{"sku":"SKU-%06d","category":%q,"quantity":%d,"price":%d.%02d},`,
			r.IntN(1e6), pick("books", "garden", "kitchen", "toys", "music", "tools"), 1+r.IntN(5), r.IntN(300), r.IntN(100))
	}
	return fmt.Appendf(b[:len(b)-1], `],"currency":%q,"trace":"%016x"}`, pick("EUR", "USD", "JPY"), r.Uint64())
}

var decompressor = kgo.DefaultDecompressor()

// check returns an error unless b was fetched. If it was edited, each record must have a header
// from its way to the broker, and one from its way back.
func (b batch) check(p *kmsg.FetchResponseTopicPartition, edited bool) error {
	const brokerFields = 16 // offset, size and leader epoch
	if !edited {
		if len(p.RecordBatches) != len(b.wire) || !bytes.HasSuffix(p.RecordBatches, b.wire[brokerFields:]) {
			return errors.New("a fetched batch differs from the produced one")
		}
		return nil
	}
	got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, p, decompressor, nil)
	same := func(r *kgo.Record, value []byte) bool { return bytes.Equal(r.Value, value) && len(r.Headers) == 2 }
	if got.Err == nil && !slices.EqualFunc(got.Records, b.values, same) {
		return errors.New("fetched records are missing, have other values, or lack an edit")
	}
	return got.Err
}
