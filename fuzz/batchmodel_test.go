package fuzz

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// noise has the content of keys, values and headers.
var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 1<<20+1<<10)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

// randomBytes returns nil, or bytes whose length is often at a limit of its varint or of a fast path.
func randomBytes(r *rand.Rand) []byte {
	n := testenv.Pick(r, -1, 0, r.IntN(20), r.IntN(20), r.IntN(70), r.IntN(140), 62+r.IntN(4))
	if r.IntN(30) == 0 {
		n = testenv.Pick(r, r.IntN(1<<(8+r.IntN(7))), 8190+r.IntN(4), 8040+r.IntN(160))
	}
	if n < 0 {
		return nil
	}
	return noise()[r.IntN(512):][:n:n]
}

// randomNumber returns a number of up to the given number of bits, which may be near a power of two.
func randomNumber(r *rand.Rand, bits int) int64 {
	n := r.IntN(bits + 1)
	return testenv.Pick(r, r.Int64()>>(63-n), r.Int64()>>(63-n), 1<<n-1, 1<<min(n, bits-1))
}

func randomHeaders(r *rand.Rand) (headers []records.Header) {
	n := testenv.Pick(r, 0, 0, 0, 1, 2, r.IntN(6))
	if r.IntN(100) == 0 {
		n = 62 + r.IntN(4)
	}
	for range n {
		h := records.Header{Key: append([]byte{}, randomBytes(r)...), Value: randomBytes(r)}
		if len(headers) > 0 && r.IntN(4) == 0 {
			h.Key = headers[0].Key
		}
		headers = append(headers, h)
	}
	return headers
}

// batchModel is a batch of magic 2 as plain values.
type batchModel struct {
	records.BatchHeader
	records     []records.RecordData
	consecutive bool // the offset deltas count up from 0
}

// randomBatch returns a batch with the header that Builder.Begin would compute.
func randomBatch(r *rand.Rand) *batchModel {
	m := &batchModel{BatchHeader: records.NewBatchHeader(), consecutive: r.IntN(2) == 0}
	m.BaseTimestamp = randomNumber(r, 45)
	m.MaxTimestamp = m.BaseTimestamp
	m.Attributes = testenv.Pick(r, 0, 0, records.TransactionalBit)
	if r.IntN(2) == 0 {
		m.LeaderEpoch = int32(randomNumber(r, 31))
		m.ProducerID, m.ProducerEpoch = randomNumber(r, 63), int16(randomNumber(r, 15))
		m.BaseSequence = int32(randomNumber(r, 31))
	}
	if !m.consecutive {
		m.BaseOffset = randomNumber(r, 62)
	}
	m.LastOffsetDelta = -1
	for i := range testenv.Pick(r, 1, 2, 2, 3, 1+r.IntN(8)) {
		d := records.RecordData{Key: randomBytes(r), Value: randomBytes(r), Headers: randomHeaders(r)}
		if r.IntN(3000) == 0 { // a length of four bytes
			d.Value = noise()[:1<<20-r.IntN(testenv.Pick(r, 2, 100))]
		}
		d.OffsetDelta = m.LastOffsetDelta + 1
		if !m.consecutive {
			d.OffsetDelta += int32(randomNumber(r, testenv.Pick(r, 7, 14, 14, 27)))
		}
		if i > 0 {
			d.TimestampDelta = randomNumber(r, testenv.Pick(r, 6, 14, 14, 62)) * testenv.Pick[int64](r, 1, 1, 1, -1)
		}
		m.LastOffsetDelta, m.MaxTimestamp = d.OffsetDelta, max(m.MaxTimestamp, m.BaseTimestamp+d.TimestampDelta)
		m.records = append(m.records, d)
	}
	return m
}

// vary changes one thing that only Builder.BeginExact writes, or that a producer must not send.
func (m *batchModel) vary(r *rand.Rand) {
	d := &m.records[r.IntN(len(m.records))]
	switch r.IntN(10) {
	case 0:
		d.Attributes = int8(r.Uint32())
	case 1:
		d.OffsetDelta = testenv.Pick(r, -1, math.MinInt32, math.MaxInt32, int32(r.Uint32())>>r.IntN(32))
	case 2:
		d.TimestampDelta = testenv.Pick(r, math.MinInt64, math.MaxInt64, int64(r.Uint64())>>r.IntN(64))
	case 3:
		m.Attributes |= records.LogAppendTimeBit
		m.MaxTimestamp = testenv.Pick(r, -1, 0, m.MaxTimestamp)
	case 4:
		m.Attributes |= 8 << r.IntN(12)
	case 5:
		m.ProducerID, m.ProducerEpoch = testenv.Pick[int64](r, -1, 0, 1), int16(r.IntN(4)-3)
	case 6:
		m.ProducerID, m.BaseSequence = testenv.Pick[int64](r, -1, 0, 1), int32(r.IntN(3)-2)
	case 7:
		m.LastOffsetDelta += testenv.Pick[int32](r, -1, 1)
	case 8:
		m.BaseOffset = testenv.Pick[int64](r, -1, 1, 1<<32)
	case 9:
		m.records, m.LastOffsetDelta = nil, testenv.Pick[int32](r, -1, 0)
	}
}

// compress chooses a codec. Some batches get a value that repeats itself, and ends near the end of a block.
func (m *batchModel) compress(r *rand.Rand) {
	m.Attributes |= records.Attributes(1 + r.IntN(4))
	if r.IntN(12) == 0 {
		size, period := 1<<(15+r.IntN(3))-r.IntN(200), 1+r.IntN(1<<r.IntN(18))
		m.records[0].Value = bytes.Repeat(noise()[:period], size/period+1)[:size]
	}
}

// varintEdit can replace the varint with a given index in a record. The length of the record has
// the last index.
type varintEdit func(index int, v int64) []byte

// encodeRecord returns the encoding of a record, and its number of varints. edit may be nil.
func encodeRecord(d *records.RecordData, edit varintEdit) (record []byte, varints int) {
	b := []byte{byte(d.Attributes)}
	varint := func(v int64) {
		if edit == nil {
			b = binary.AppendVarint(b, v)
		} else {
			b = append(b, edit(varints, v)...)
		}
		varints++
	}
	sized := func(p []byte) {
		if p == nil {
			varint(-1)
			return
		}
		varint(int64(len(p)))
		b = append(b, p...)
	}
	varint(d.TimestampDelta)
	varint(int64(d.OffsetDelta))
	sized(d.Key)
	sized(d.Value)
	varint(int64(len(d.Headers)))
	for _, h := range d.Headers {
		sized(h.Key)
		sized(h.Value)
	}
	fields := b
	b = nil
	varint(int64(len(fields)))
	return append(b, fields...), varints
}

// encoded returns the encoding of each record.
func (m *batchModel) encoded() (all [][]byte) {
	for i := range m.records {
		record, _ := encodeRecord(&m.records[i], nil)
		all = append(all, record)
	}
	return all
}

// encode returns the batch with the given bytes after its header.
func (m *batchModel) encode(payload ...[]byte) []byte {
	be := binary.BigEndian
	b := be.AppendUint64(make([]byte, 0, records.BatchHeaderSize), uint64(m.BaseOffset))
	b = be.AppendUint32(append(b, 0, 0, 0, 0), uint32(m.LeaderEpoch))
	b = be.AppendUint16(append(b, 2, 0, 0, 0, 0), uint16(m.Attributes))
	b = be.AppendUint32(b, uint32(m.LastOffsetDelta))
	b = be.AppendUint64(b, uint64(m.BaseTimestamp))
	b = be.AppendUint64(b, uint64(m.MaxTimestamp))
	b = be.AppendUint64(b, uint64(m.ProducerID))
	b = be.AppendUint16(b, uint16(m.ProducerEpoch))
	b = be.AppendUint32(b, uint32(m.BaseSequence))
	b = be.AppendUint32(b, uint32(len(m.records)))
	return slices.Clip(sealed(append(b, slices.Concat(payload...)...)))
}

// timestamp returns the timestamp of a record.
func (m *batchModel) timestamp(d *records.RecordData) int64 {
	if m.Attributes&records.LogAppendTimeBit != 0 {
		return m.MaxTimestamp
	}
	return m.BaseTimestamp + d.TimestampDelta
}

// encodeMessage returns an uncompressed message of magic 0 or 1.
func encodeMessage(magic int8, offset, timestamp int64, key, value []byte) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(offset))
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0, byte(magic), 0)
	if magic == 1 {
		b = binary.BigEndian.AppendUint64(b, uint64(timestamp))
	}
	for _, p := range [][]byte{key, value} {
		n := int32(len(p))
		if p == nil {
			n = -1
		}
		b = append(binary.BigEndian.AppendUint32(b, uint32(n)), p...)
	}
	return sealed(b)
}
