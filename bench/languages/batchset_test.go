package main

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestWrongBatchesFailBeforeTiming(t *testing.T) {
	encode := func(codec records.Codec, batches []varied.Batch) (field []byte) {
		for _, batch := range batches {
			data, err := batch.Encode(codec)
			if err != nil {
				t.Fatal(err)
			}
			field = append(field, data...)
		}
		return field
	}
	for _, payload := range varied.Payloads {
		s := batchSet{records.LZ4, payload.Filled(2, 8<<10)}
		right := encode(s.codec, s.batches)
		if err := s.check(right); err != nil {
			t.Errorf("%s: %v", payload.Name, err)
		}
		if s.check(right, addedHeader) == nil {
			t.Errorf("%s: no error without the added header", payload.Name)
		}
		changed := payload.Filled(2, 8<<10)
		changed[1][0].Value[0]++
		for name, field := range map[string][]byte{
			"another codec":   encode(records.Zstd, s.batches),
			"another value":   encode(s.codec, changed),
			"a missing batch": encode(s.codec, s.batches[:1]),
			"more batches":    slices.Concat(right, right),
		} {
			if s.check(field) == nil {
				t.Errorf("%s: no error for %s", payload.Name, name)
			}
		}
	}
}
