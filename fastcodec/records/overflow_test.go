package records

import (
	"errors"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestVarintWithOneBitTooManyIsRefusedInEachFieldOfARecord(t *testing.T) {
	header := string(batchOf(t, RecordData{}).data[:BatchHeaderSize])
	names := []string{"timestamp delta", "offset delta", "key length", "value length", "header count", "header key length", "header value length"}
	for i, name := range names {
		for _, overflows := range []bool{false, true} {
			fields := []string{"\x00", "\x00", "\x00", "\x00", "\x02", "\x00", "\x00"}
			long := []byte{0x80 | fields[i][0], 0x80, 0x80, 0x80, 0x10}
			if i == 0 {
				long = []byte(strings.Repeat("\x80", 9) + "\x02")
			}
			want := fastcodec.ErrVarint
			if !overflows {
				long[len(long)-1], want = 0, nil
			}
			fields[i] = string(long)
			record := "\x00" + strings.Join(fields, "")
			var r Reader
			r.OpenBatch(Batch{data: append(fastcodec.AppendVarint([]byte(header), int32(len(record))), record...)})
			if r.Next() == overflows || !errors.Is(r.Err(), want) {
				t.Errorf("%s %x: %v, want %v", name, long, r.Err(), want)
			}
		}
	}
}
