package main

import "github.com/kafkawire/kafkawire/fastcodec/records"

// kafkawireJobs return their buffers to the pool after each batch.
func kafkawireJobs(s set) map[string]job {
	var r records.Reader
	read := func(func([]byte)) (sum uint64) {
		for _, data := range s.batches {
			batch, err := records.ParseBatch(data)
			must(err)
			for r.OpenBatch(batch); r.Next(); {
				x := r.Record()
				sum += recordSum(x.Offset(), x.Timestamp(), x.Key(), x.Value(), x.Headers().Len())
			}
			must(r.Err())
			r.Release()
		}
		return sum
	}

	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(s.codec)
	build := func(emit func([]byte)) uint64 {
		for _, all := range s.records {
			b.Begin(h)
			for i := range all {
				x := &all[i]
				b.Append(x.timestamp, x.key, x.value, x.headers...)
			}
			batch, err := b.Finish()
			must(err)
			emit(batch)
			b.Release()
		}
		return 0
	}

	var m records.Mapper
	var out []byte
	key, value := []byte(headerKey), []byte(headerValue)
	addHeader := func(_ records.Record, e *records.Edit) bool {
		e.AddHeader(key, value)
		return true
	}
	edit := func(emit func([]byte)) uint64 {
		for _, batch := range s.batches {
			var err error
			out, _, err = m.Map(out[:0], batch, addHeader)
			must(err)
			emit(out)
			m.Release()
		}
		return 0
	}
	return map[string]job{"read": read, "build": build, "edit": edit}
}
