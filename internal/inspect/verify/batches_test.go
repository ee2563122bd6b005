package verify

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A stored batch without records may name a codec. The rebuilt one doesn't, and that is no difference.
func TestEmptyBatchIsRebuiltWithoutItsCodec(t *testing.T) {
	for codec := records.None; codec <= records.Zstd; codec++ {
		data := make([]byte, records.BatchHeaderSize)
		data[11], data[16], data[22] = records.BatchHeaderSize-12, 2, byte(codec) // size, magic, attributes
		binary.BigEndian.PutUint32(data[17:], crc32.Checksum(data[21:], crc32.MakeTable(crc32.Castagnoli)))
		stored, err := records.ParseBatch(data)
		if err != nil {
			t.Fatal(err)
		}
		var w Rebuilder
		if err := w.Check(stored); err != nil {
			t.Errorf("%v: %v", codec, err)
		}
		if again, err := w.Rebuild(stored); err != nil || len(again) != len(data) || again[22] != 0 {
			t.Errorf("%v: rebuilt as %x, %v", codec, again, err)
		}
	}
}
