package listing

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Offsets in a batch. All but the first two are those of magic 2.
const (
	atLength, atMagic, atCRC, atAttributes, atLastDelta, atCount = 8, 16, 17, 21, 23, 57
	overhead                                                     = 12 // bytes that the length doesn't count
)

var errLength = errors.New("the batch's length is damaged, or a part of it is missing")

// damage finds the faults of a segment that checksums miss, since they cover neither the length
// nor the base offset of a batch.
type damage struct {
	data    []byte
	next    int64 // the offset after the last intact batch, or 0
	end     int   // of that batch in data
	found   int   // where the last search has ended
	checked int64 // bytes of wrong checksums in all searches
}

// checkOffset takes the intact batch at pos. It returns an error if its neighbours leave exactly
// the room for it, but it claims to be elsewhere.
func (d *damage) checkOffset(b records.Batch, pos int) error {
	want, adjacent := d.next, pos > 0 && pos == d.end
	if d.next, d.end = b.NextOffset(), pos+b.Size(); !adjacent || b.BaseOffset() == want || b.Magic() != records.Magic2 {
		return nil
	}
	after, err := records.ParseBatch(d.data[d.end:])
	if err != nil || after.BaseOffset()-want != b.NextOffset()-b.BaseOffset() {
		return nil
	}
	d.next = after.BaseOffset()
	return fmt.Errorf("the base offset is damaged: %d, want %d", b.BaseOffset(), want)
}

// extent returns the number of bytes to skip for a batch at pos that isn't intact. size is what it
// claims, or 0 if that is impossible. The result is 0 if the segment just ends within it.
func (d *damage) extent(pos, size int) int {
	rest := d.data[pos:]
	if d.found <= pos {
		d.found = pos + d.search(rest, size)
	}
	if n := d.found - pos; n <= len(rest) && (size == 0 || size >= n || !isHeader(rest[size:])) {
		return n
	}
	return size // the following batch is damaged too, or there is none
}

// search returns where the batch at the start of b really ends, or the next intact one begins. The
// result exceeds len(b) if there is no such place.
func (d *damage) search(b []byte, size int) int {
	// Records can contain batches. Within what a header claims, only later offsets count.
	claimed := 0
	if isHeader(b) {
		claimed = cmp.Or(size, len(b))
	}
	sum, summed := uint32(0), atAttributes
	for i := 1; i <= len(b); i++ {
		if i < len(b) && !isHeader(b[i:]) {
			continue
		}
		if i >= records.BatchHeaderSize {
			sum, summed = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b[summed:i]), i
			if sum == binary.BigEndian.Uint32(b[atCRC:]) {
				return i // only its length is wrong
			}
		}
		batch, err := records.ParseBatch(b[i:])
		if err != nil || i < claimed && batch.BaseOffset() < max(d.next, 1) {
			continue
		}
		// Data can consist of headers that all claim the rest of it, so the work is limited.
		if d.checked > 8*int64(len(d.data)) || batch.CheckCRC() == nil {
			return i
		}
		d.checked += int64(batch.Size())
	}
	return len(b) + 1
}

// isHeader reports whether the fields at the start of b agree with each other as a batch's do.
func isHeader(b []byte) bool {
	if len(b) <= atMagic || b[atMagic] > byte(records.Magic2) {
		return false
	}
	number := func(at int64) int64 {
		if at+4 > int64(len(b)) {
			return math.MinInt32
		}
		return int64(int32(binary.BigEndian.Uint32(b[at:])))
	}
	size := overhead + number(atLength)
	if b[atMagic] == byte(records.Magic2) {
		n := number(atCount)
		return size >= records.BatchHeaderSize && 0 <= n && n <= number(atLastDelta)+1 && b[atAttributes] == 0 && b[0]|b[1] == 0
	}
	at := atMagic + 2 + 8*int64(b[atMagic]) // after the attributes, and the timestamp of magic 1
	for range 2 {                           // key and value
		if number(at) < -1 {
			return false
		}
		at += 4 + max(number(at), 0)
	}
	return at == size
}
