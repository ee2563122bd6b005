package pooltest

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// The name of this file makes its test the first. Once a pool has learned a size, it makes new blocks itself.
func TestTinyBatchesDoNotTeachThePoolToDropItsBlocks(t *testing.T) {
	const calibration = 42_001 // the uses after which a bytebufferpool chooses what to keep
	steady(t)
	for _, codec := range []records.Codec{records.Snappy, records.Gzip} {
		tiny, larger := build(new(records.Builder), codec, 80), build(new(records.Builder), codec, 400)
		heap() // two collections empty the pools, as in a program that only reads
		heap()
		var r records.Reader
		read := func(batch []byte, times int) {
			for range times {
				for r.Open(batch); r.Next(); {
				}
				check(r.Err())
				r.Release()
			}
		}
		read(tiny, 2*calibration)
		n := testenv.Allocations(10, func() {
			read(tiny, 30)
			read(larger, 1)
		})
		if n > 0 {
			t.Errorf("%v: %d allocations", codec, n)
		}
	}
}
