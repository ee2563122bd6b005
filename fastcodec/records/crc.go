package records

import (
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

// checksum describes the checksum of a batch format.
type checksum struct {
	polynomial uint32 // reversed: the lowest power is the highest bit
	table      *crc32.Table
	update     func(crc uint32, p []byte) uint32
	// powers returns x^(8*2^i) modulo the polynomial for each i: appending 2^i zero bytes
	// multiplies a checksum by that. It is computed on first use.
	powers func() *[32]uint32
	from   int // first byte that the checksum covers; the last one is the end of the batch
	at     int // position of the checksum
}

var (
	batchCRC = checksum{
		polynomial: crc32.Castagnoli,
		table:      crc32.MakeTable(crc32.Castagnoli),
		update:     vector.UpdateCRC,
		powers:     sync.OnceValue(func() *[32]uint32 { return powersOf(crc32.Castagnoli) }),
		from:       atAttributes,
		at:         atCRC,
	}
	messageCRC = checksum{
		polynomial: crc32.IEEE,
		table:      crc32.IEEETable,
		update:     func(crc uint32, p []byte) uint32 { return crc32.Update(crc, crc32.IEEETable, p) },
		powers:     sync.OnceValue(func() *[32]uint32 { return powersOf(crc32.IEEE) }),
		from:       atMagic,
		at:         atMessageCRC,
	}
)

func (b Batch) checksum() *checksum {
	if b.isMessage() {
		return &messageCRC
	}
	return &batchCRC
}

// CheckCRC verifies the checksum. It covers the batch from its attributes on, and a
// message from its magic on. The error wraps ErrCRC.
func (b Batch) CheckCRC() error {
	c := b.checksum()
	if computed := c.update(0, b.data[c.from:]); computed != b.CRC() {
		return headerError(b.data, c.at, ErrCRC, "stored #, computed #", int64(b.CRC()), int64(computed))
	}
	return nil
}

// write computes the checksum of a complete batch and stores it.
func (c *checksum) write(batch []byte) {
	binary.BigEndian.PutUint32(batch[c.at:], c.update(0, batch[c.from:]))
}

// patch overwrites bytes of a batch and updates the checksum. A wrong checksum stays
// wrong, so that an edit never hides damage. The time doesn't depend on the size of the
// batch.
func (c *checksum) patch(batch []byte, at int, data []byte) {
	// CRCs are linear: the checksum changes by that of the changed bits, followed by as
	// many zeros as the batch has bytes after them.
	var change uint32
	old := batch[at : at+len(data)]
	for i, b := range data {
		change = c.table[byte(change)^old[i]^b] ^ change>>8
		old[i] = b
	}
	change = c.appendZeros(change, len(batch)-at-len(data))
	binary.BigEndian.PutUint32(batch[c.at:], change^binary.BigEndian.Uint32(batch[c.at:]))
}

// appendZeros returns the checksum after n more zero bytes, n < 2^32.
func (c *checksum) appendZeros(crc uint32, n int) uint32 {
	powers := c.powers()
	for i := 0; n > 0; i, n = i+1, n>>1 {
		if n&1 != 0 {
			crc = multiply(crc, powers[i], c.polynomial)
		}
	}
	return crc
}

func powersOf(polynomial uint32) *[32]uint32 {
	var powers [32]uint32
	powers[0] = 1 << (31 - 8)
	for i := range powers[1:] {
		powers[i+1] = multiply(powers[i], powers[i], polynomial)
	}
	return &powers
}

// multiply returns the product of a and b modulo a polynomial.
func multiply(a, b, polynomial uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		if a&(1<<31) != 0 {
			product ^= b
		}
		low := b & 1
		b >>= 1
		if low != 0 {
			b ^= polynomial
		}
	}
	return product
}
