// Package records fuzzes the varints of a record, in a batch that is always valid so that every
// mutation reaches them, and the assembly for records.
package records

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// FuzzRecordVarints compares the deltas and lengths of a record with those of encoding/binary.
func FuzzRecordVarints(f *testing.F) {
	f.Add([]byte{0}, []byte{0}, uint16(0), uint16(0))
	f.Add([]byte{0x80, 1}, []byte{0x80, 0x80, 1}, uint16(64), uint16(8192))
	f.Add(binary.AppendVarint(nil, 1<<62), binary.AppendVarint(nil, 1<<30), uint16(63), uint16(100))
	pattern := bytes.Repeat([]byte("1234567"), 10000)
	f.Fuzz(func(t *testing.T, timestamp, offset []byte, keySize, valueSize uint16) {
		timestamp, offset = oneVarint(timestamp), oneVarint(offset)
		wantTimestamp, n := binary.Varint(timestamp)
		wantOffset, _ := binary.Varint(offset)
		valid := n > 0 && len(offset) <= binary.MaxVarintLen32 && wantOffset == int64(int32(wantOffset))
		key, value := pattern[:keySize], pattern[1:][:valueSize]
		record := sized(slices.Concat([]byte{0}, timestamp, offset, sized(key), sized(value), []byte{0}))

		// The record comes twice, since fast paths depend on how many bytes follow.
		batch := slices.Concat(make([]byte, records.BatchHeaderSize), record, record)
		binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
		batch[16], batch[records.BatchHeaderSize-1] = 2, 2 // magic and count

		r := records.Reader{IgnoreCRC: true} // the batch has none
		defer r.Release()
		read := 0
		for r.Open(batch); r.Next(); read++ {
			got := r.Record()
			if !valid || got.TimestampDelta() != wantTimestamp || int64(got.OffsetDelta()) != wantOffset {
				t.Fatalf("deltas %x and %x read as %d and %d", timestamp, offset, got.TimestampDelta(), got.OffsetDelta())
			}
			if !bytes.Equal(got.Key(), key) || !bytes.Equal(got.Value(), value) {
				t.Fatalf("key and value of %d and %d bytes, want %d and %d", len(got.Key()), len(got.Value()), keySize, valueSize)
			}
		}
		if valid != (r.Err() == nil) || valid && read != 2 {
			t.Fatalf("deltas %x and %x: %d records, error %v", timestamp, offset, read, r.Err())
		}
	})
}

// oneVarint returns the first bytes of b, with the continuation bit set in all but the last.
func oneVarint(b []byte) []byte {
	v := make([]byte, min(max(len(b), 1), binary.MaxVarintLen64+1))
	copy(v, b)
	for i := range v {
		v[i] |= 0x80
	}
	v[len(v)-1] &^= 0x80
	return v
}

func sized(b []byte) []byte { return append(binary.AppendVarint(nil, int64(len(b))), b...) }
