package records_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/golang/snappy"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const xerialHeader = "\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01"

// snappyFramings compress and decompress without the code under test. Each reads only its own form.
var snappyFramings = map[string]struct {
	encode func([]byte) []byte
	decode func([]byte) ([]byte, error)
}{
	"raw": {
		func(plain []byte) []byte { return snappy.Encode(nil, plain) },
		func(data []byte) ([]byte, error) { return snappy.Decode(nil, data) },
	},
	"xerial": {
		func(plain []byte) []byte {
			block := snappy.Encode(nil, plain)
			return append(binary.BigEndian.AppendUint32([]byte(xerialHeader), uint32(len(block))), block...)
		},
		func(data []byte) (plain []byte, err error) {
			data, ok := bytes.CutPrefix(data, []byte(xerialHeader))
			if !ok {
				return nil, fmt.Errorf("no xerial header in %.16x", data)
			}
			for len(data) > 0 && err == nil {
				end := 4 + binary.BigEndian.Uint32(data)
				var block []byte
				block, err = snappy.Decode(nil, data[4:end])
				plain, data = append(plain, block...), data[end:]
			}
			return plain, err
		},
	},
}

func TestEditedSnappyKeepsItsFraming(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var text []byte
	for len(text) < 300_000 {
		text = fmt.Appendf(text, "parcel %d has left depot %d. ", random.Uint64(), random.IntN(10))
	}
	var m records.Mapper // one for all, since a batch must not get the framing of the one before
	defer m.Release()
	for magic := range int8(3) {
		// plain returns a record with a value, and wrap a batch with the compressed record.
		plain := func(value []byte) []byte { return rawMessage(magic, 0, 0, value) }
		wrap := func(data []byte) []byte { return rawMessage(magic, records.Attributes(records.Snappy), 0, data) }
		if magic == records.Magic2 {
			plain = largeRecord
			wrap = func(data []byte) []byte { return rawBatch(records.Attributes(records.Snappy), 1, data) }
		}
		header := len(wrap(nil))
		for _, size := range []int{0, 100, 64<<10 - len(plain(text[:60_000])) + 60_000, 64 << 10, len(text)} {
			for name, framing := range snappyFramings {
				stored := wrap(framing.encode(plain([]byte("old"))))
				var out []byte
				edit := func() {
					var err error
					out, _, err = m.Map(out[:0], stored, func(_ records.Record, e *records.Edit) bool {
						e.ReplaceValue(text[:size])
						return true
					})
					if err != nil {
						t.Fatal(err)
					}
				}
				edit()
				got, err := framing.decode(out[header:])
				if err != nil || !bytes.Equal(got, plain(text[:size])) || !bytes.Equal(out, wrap(out[header:])) {
					t.Errorf("magic %d, %s, %d bytes: other records or another header: %v", magic, name, size, err)
				}
				if !testenv.Race && !life.Debug && testenv.Allocations(5, edit) > 0 {
					t.Errorf("magic %d, %s, %d bytes: allocations", magic, name, size)
				}
			}
		}
	}
}
