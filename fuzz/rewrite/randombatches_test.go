// Random batches, as producers and brokers send them, and with some faults.

package rewrite

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// Positions in a batch.
const (
	atSize       = 8
	afterSize    = 12
	atMagic      = 16
	atCRC        = 17
	atAttributes = 21
	atProducerID = 43
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(batch []byte) uint32 { return crc32.Checksum(batch[atAttributes:], castagnoli) }

// records returns the batches of a partition. Their offsets are near those of the acquired ranges.
func (g *generator) records() (field []byte) {
	r := g.r
	if g.batches > 24 {
		return nil
	}
	offset := g.firstOffset + r.Int64N(2)
	empty := testenv.Pick(r, 0, 0.2, 0.7)
	for range testenv.Pick(r, 0, 1, 1, 2, 3, 4, 6) {
		span := 1 + r.IntN(3)
		field = append(field, g.batch(offset, span, sometimes(r, 1-empty, 1+r.IntN(span)))...)
		offset += int64(span + sometimes(r, 0.2, 1))
	}
	if g.response && r.IntN(4) == 0 || r.IntN(50) == 0 {
		b := g.batch(offset, 1, 1)
		field = append(field, b[:testenv.Pick(r, 1, 11+r.IntN(3), r.IntN(len(b)), len(b)-1)]...)
	}
	return field
}

// batch returns a batch that covers span offsets, and has count records.
func (g *generator) batch(offset int64, span, count int) []byte {
	r := g.r
	g.batches++
	if r.IntN(16) == 0 {
		return oldMessage(int8(r.IntN(2)), offset, letters[:r.IntN(60)])
	}
	timestamp := testenv.Pick(r, 0, r.Int64N(1<<42))
	h := records.BatchHeader{
		BaseOffset:      offset,
		LeaderEpoch:     testenv.Pick(r, -1, 0, r.Int32()),
		LastOffsetDelta: int32(span - 1),
		BaseTimestamp:   timestamp,
		MaxTimestamp:    timestamp + 10 + r.Int64N(100),
		ProducerID:      testenv.Pick(r, -1, 0, r.Int64N(100), r.Int64()),
		ProducerEpoch:   int16(testenv.Pick(r, -1, 0, r.IntN(1<<15))),
		BaseSequence:    testenv.Pick(r, -1, 0, r.Int32()),
	}
	for _, bit := range []records.Attributes{records.LogAppendTimeBit, records.TransactionalBit, records.DeleteHorizonBit} {
		h.Attributes |= sometimes(r, 0.3, bit)
	}
	value := sometimes(r, 0.9, letters[:r.IntN(64)])
	switch n := r.IntN(100); {
	case n < 10:
		h.Attributes |= records.ControlBit
	case n < 12:
		h.Attributes = h.Attributes.WithCodec(testenv.Pick(r, records.Gzip, records.Zstd, records.LZ4))
	case n < 18 && !g.response: // its header shows the level
		h.Attributes = h.Attributes.WithCodec(records.Gzip)
	case n < 22:
		h.Attributes = h.Attributes.WithCodec(records.Snappy)
	case n < 36 && g.edits.Records.Budget > 0: // it compresses so well that it counts against the budget
		h.Attributes = h.Attributes.WithCodec(records.LZ4)
		value = make([]byte, 3000+r.IntN(3000))
	case n == 99:
		value = letters[:16300+r.IntN(16)]
		count = min(count, 1)
	}
	b := records.Builder{Level: 1}
	defer b.Release()
	b.BeginExact(h)
	for i := range int64(count) {
		key := sometimes(r, 0.8, letters[:r.IntN(4)])
		if h.Attributes.Has(records.ControlBit) {
			key = []byte{0, 0, 0, byte(r.IntN(3))} // an abort, a commit, or another type
		}
		headers := sometimes(r, 0.2, []records.Header{{Key: letters[:r.IntN(4)], Value: key}})
		b.AppendAt(offset+i, timestamp+r.Int64N(10), key, value, headers...)
	}
	batch := bytes.Clone(must(b.Finish()))
	if r.Float64() < g.special/4 {
		return g.spoil(batch)
	}
	return batch
}

// spoil may give a batch a fault.
func (g *generator) spoil(batch []byte) []byte {
	count := must(records.ParseBatch(batch)).Count()
	switch n := g.r.IntN(16); {
	case n == 0:
		batch[atMagic] = 3
	case n == 1:
		return withSnappy(batch, "\x05no snappy")
	case n < 4 || n < 8 && count == 0:
		batch[atCRC] ^= 1
	case count == 0:
		return withSnappy(batch, "") // only Strict refuses that
	}
	return batch
}

// withSnappy replaces the records of a batch by data that it claims to be snappy.
func withSnappy(batch []byte, data string) []byte {
	batch = append(batch[:records.BatchHeaderSize], data...)
	batch[atAttributes+1] = batch[atAttributes+1]&^7 | byte(records.Snappy)
	binary.BigEndian.PutUint32(batch[atSize:], uint32(len(batch)-afterSize))
	binary.BigEndian.PutUint32(batch[atCRC:], checksum(batch))
	return batch
}

// oldMessage returns a message of magic 0 or 1 without a key.
func oldMessage(magic int8, offset int64, value []byte) []byte {
	timestamp := make([]byte, 8*magic)
	rest := slices.Concat([]byte{byte(magic), 0}, timestamp, conform.LengthBytes(-1, false, false), frameOf(nil, value))
	crc := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(rest))
	return append(binary.BigEndian.AppendUint64(nil, uint64(offset)), frameOf(crc, rest)...)
}
