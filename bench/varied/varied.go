// Package varied makes the record batches of the benchmarks. Their shapes vary, so that the
// processor can't predict the next record from the last.
package varied

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// FirstTimestamp is the BaseTimestamp of all batches.
const FirstTimestamp = 1700000000000

// A Batch holds the records of one batch.
type Batch []records.RecordData

// Batches returns batches with total records in all, the same for each call. A batch has 1 to
// 1,000 records and a value 20 to 2,048 bytes of JSON; each doubling of these numbers is equally
// likely. Three quarters of the records have a key, and each has 0 to 4 headers.
func Batches(total int) []Batch {
	r := rand.New(rand.NewPCG(3, 5))
	var all []Batch
	for total > 0 {
		batch := make(Batch, min(logUniform(r, 1, 1000), total))
		var delta int64
		for i := range batch {
			batch[i] = record(r)
			batch[i].OffsetDelta, batch[i].TimestampDelta = int32(i), delta
			delta += int64(r.IntN(20))
		}
		batch.pack()
		all, total = append(all, batch), total-len(batch)
	}
	return all
}

// pack moves the keys and values to one array, in their order, as those of a request are.
func (batch Batch) pack() {
	var fields []*[]byte
	var array []byte
	for i := range batch {
		d := &batch[i]
		fields = append(fields, &d.Key, &d.Value)
		for j := range d.Headers {
			fields = append(fields, &d.Headers[j].Value)
		}
	}
	for _, f := range fields {
		array = append(array, *f...)
	}
	for _, f := range fields {
		if n := len(*f); n > 0 {
			*f, array = array[:n:n], array[n:]
		}
	}
}

// Encode returns the batch as a Builder writes it.
func (batch Batch) Encode(codec records.Codec) ([]byte, error) {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.BaseTimestamp, h.Attributes = FirstTimestamp, h.Attributes.WithCodec(codec)
	b.Begin(h)
	for i := range batch {
		b.AppendRecord(&batch[i])
	}
	data, err := b.Finish()
	return append([]byte(nil), data...), err
}

func logUniform(r *rand.Rand, least, most int) int {
	return int(float64(least) * math.Pow(float64(most+1)/float64(least), r.Float64()))
}

var (
	words      = []string{"pending", "shipped", "returned", "express", "standard", "gift", "priority", "international", "warehouse", "customer"}
	headerKeys = [][]byte{[]byte("id"), []byte("source"), []byte("traceparent"), []byte("content-type"), []byte("x-correlation-id")}
)

func record(r *rand.Rand) (d records.RecordData) {
	if r.IntN(4) > 0 {
		d.Key = hex(r, 4+r.IntN(33))
	}
	size := logUniform(r, 20, 2048)
	value := []byte{'['}
	for len(value) < size {
		value = fmt.Appendf(value, `{"order":%d,"amount":%d.%02d,"state":%q},`, r.IntN(1e7), r.IntN(1000), r.IntN(100), words[r.IntN(len(words))])
	}
	d.Value = value[:size]
	for range r.IntN(5) {
		d.Headers = append(d.Headers, records.Header{Key: headerKeys[r.IntN(len(headerKeys))], Value: hex(r, 2+r.IntN(54))})
	}
	return d
}

func hex(r *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = "0123456789abcdef"[r.IntN(16)]
	}
	return b
}
