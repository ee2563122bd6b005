package listing

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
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
	ordered bool  // it is a broker's file; a producer's batches can have any offsets
	gapless bool  // it is never compacted, and next begins as the offset in its name
	first   int64 // the base offset of the first batch
	next    int64 // the offset after the last intact batch, or 0
	end     int   // of that batch in data
	used    int   // bytes before the zeros at the end of data, once a search has needed them
	found   int   // where the last search has ended
	checked int64 // bytes of wrong checksums in all searches
	failed  int64 // and in all calls of checkCRC
}

// wasteMost is how many times the size of a segment the bytes of wrong checksums may be. Data can consist
// of headers that all claim the rest of it.
const wasteMost = 8

// checkCRC checks the checksum of the batch at pos. After too many wrong ones, it first looks whether the
// batch ends before its length says.
func (d *damage) checkCRC(b records.Batch, pos int) error {
	if d.failed > wasteMost*int64(len(d.data)) && d.extent(pos, b.Size()) < b.Size() {
		return errLength
	}
	err := b.CheckCRC()
	if err != nil {
		d.failed += int64(b.Size())
	}
	return err
}

// checkOffset takes the intact batch at pos. It returns an error if its offsets don't fit those of
// its neighbours.
func (d *damage) checkOffset(b records.Batch, pos int) error {
	base, want, adjacent := b.BaseOffset(), d.next, pos > 0 && pos == d.end
	d.next, d.end = b.NextOffset(), pos+b.Size()
	if pos == 0 {
		d.first = base
	}
	if base == want || b.Magic() != records.Magic2 {
		return nil
	}
	if after, err := records.ParseBatch(d.data[d.end:]); adjacent && err == nil && after.BaseOffset()-want == d.next-base {
		d.next = after.BaseOffset() // they leave exactly the room for it
		return fmt.Errorf("the base offset is damaged: %d, want %d", base, want)
	}
	// Compaction leaves gaps, but the offsets of a segment rise, and its index holds them in 31 bits.
	// Files that were joined begin again.
	switch {
	case !d.ordered:
	case base < 0:
		d.next, d.end = want, 0
		return fmt.Errorf("the base offset is damaged: %d", base)
	case adjacent && base != d.first && (base < want || base-want > math.MaxInt32):
		d.next, d.end = min(want, d.next), 0
		return fmt.Errorf("offset %d follows %d: a base offset is damaged, or batches are out of order", base, want-1)
	case d.gapless && base > want && (adjacent || pos == 0):
		return missingMetadata(want, base)
	}
	return nil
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
	// Preallocated space can follow the last batch, which can end with some zeros itself.
	const lastZeros = 64
	if d.used == 0 {
		d.used = len(bytes.TrimRight(d.data, "\x00"))
	}
	used := d.used - (len(d.data) - len(b))
	sum, summed := uint32(0), atAttributes
	for i := 1; i <= len(b); i++ {
		if i < len(b) && !isHeader(b[i:]) && (i < used || i > used+lastZeros) {
			continue
		}
		if i >= records.BatchHeaderSize {
			sum, summed = vector.UpdateCRC(sum, b[summed:i]), i
			if sum == binary.BigEndian.Uint32(b[atCRC:]) {
				return i // only its length is wrong
			}
		}
		batch, err := records.ParseBatch(b[i:])
		if err != nil || i < claimed && batch.BaseOffset() < max(d.next, 1) {
			continue
		}
		if d.checked > wasteMost*int64(len(d.data)) || batch.CheckCRC() == nil {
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
