package main

import (
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func init() { add("kafkawire", "RecordBatch", batchJob) }

// batchJob verifies and reads a record batch, or builds it.
func batchJob(body []byte) job {
	var r records.Reader
	var all []records.RecordData
	for r.Open(body); r.Next(); {
		var d records.RecordData
		r.Record().Fill(&d)
		all = append(all, d)
	}
	base := r.Batch().BaseTimestamp()
	read := func() (sum uint64) {
		batch, err := records.ParseBatch(body)
		must(err)
		for r.OpenBatch(batch); r.Next(); {
			x := r.Record()
			sum += number(x.Offset()) + number(x.Timestamp()) + size(x.Key()) + size(x.Value())
			for key, value := range x.Headers().All() {
				sum += size(key) + size(value)
			}
		}
		must(r.Err())
		return sum
	}
	write := func(to []byte) []byte {
		builder.Release()
		builder.Begin(records.NewBatchHeader())
		for i := range all {
			d := &all[i]
			builder.Append(base+d.TimestampDelta, d.Key, d.Value, d.Headers...)
		}
		batch, err := builder.Finish()
		must(err)
		if to == nil { // for the comparison; otherwise the batch stays in the Builder's buffer
			return batch
		}
		return to
	}
	return job{read, write, body}
}

var builder records.Builder
