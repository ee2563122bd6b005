package check

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestBatchesThatAreDamagedOrBuiltDifferentlyAreNotCounted(t *testing.T) {
	var builder records.Builder
	builder.Begin(records.NewBatchHeader())
	builder.Append(0, nil, nil)
	good, err := builder.Finish()
	if err != nil {
		t.Fatal(err)
	}
	damaged := bytes.Clone(good)
	damaged[30]++
	other := bytes.Clone(good)
	other[len(other)-2] = 3 // a length of -2 is null, too, but a Builder writes -1
	binary.BigEndian.PutUint32(other[17:], crc32.Checksum(other[21:], crc32.MakeTable(crc32.Castagnoli)))

	var b batchReplayer
	b.Leaf(&layout.Node{Kind: layout.Records, Content: slices.Concat(good, damaged, other)})
	if got := [4]int{b.batches, b.verified, b.uncompressed, b.equal}; got != [4]int{3, 2, 2, 1} || b.err == nil {
		t.Errorf("batches, verified, uncompressed and equal are %v; error %v", got, b.err)
	}
}
