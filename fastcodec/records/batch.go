package records

import (
	"encoding/binary"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// The versions of the batch format.
const (
	Magic0 int8 = iota // messages, since Kafka 0.8
	Magic1             // messages with timestamps, since 0.10
	Magic2             // record batches, since 0.11
)

// Positions of the fields in a batch of magic 2 (Kafka's DefaultRecordBatch). The first
// three and the magic are at the same place in every format.
const (
	atBaseOffset      = 0
	atBatchSize       = 8
	atLeaderEpoch     = 12
	atMagic           = 16
	atCRC             = 17
	atAttributes      = 21
	atLastOffsetDelta = 23
	atBaseTimestamp   = 27
	atMaxTimestamp    = 35
	atProducerID      = 43
	atProducerEpoch   = 51
	atBaseSequence    = 53
	atCount           = 57
)

// Positions of the fields in a message, if they differ (Kafka's LegacyRecord).
const (
	atMessageCRC        = 12
	atMessageAttributes = 17
	atMessageTimestamp  = 18 // magic 1 only
)

// BatchHeaderSize is the size of a batch of magic 2 without records.
const BatchHeaderSize = 61

const (
	sizeOverhead    = 12 // bytes that the size field doesn't count
	minMessage0Size = 26 // a message of magic 0 whose key and value are null
	minMessage1Size = 34
)

// Batch is a view of one whole batch: a record batch in magic 2, one message in magic 0
// and 1. Its size and magic have been checked, nothing else. A field that its magic lacks
// reads as Kafka's default, which is -1 for most.
//
// The Set methods change the bytes in place, so the caller must own them. They update the
// checksum, but a wrong one stays wrong. Setting a field that the magic lacks is ErrMagic.
//
// The accessors of the zero Batch panic.
type Batch struct {
	mark life.Mark
	data []byte
}

// ParseBatch returns the batch at the start of b, which may be longer. An incomplete
// batch is fastcodec.ErrShort; Batches accepts one at the end of its input.
func ParseBatch(b []byte) (Batch, error) {
	size, err := batchSize(b)
	if err != nil {
		return Batch{}, err
	}
	if size == 0 {
		return Batch{}, headerError(b, len(b), fastcodec.ErrShort, "")
	}
	return Batch{life.Of(b), b[:size:size]}, nil
}

// batchSize returns the size of the batch at the start of b, or 0 if the batch is
// incomplete. If its header is invalid, batchSize returns an error, and the size if that
// is known.
func batchSize(b []byte) (size int, err *Error) {
	if len(b) < sizeOverhead {
		return 0, nil
	}
	claimed := int(int32(binary.BigEndian.Uint32(b[atBatchSize:])))
	least := minMessage0Size - sizeOverhead
	if claimed >= least && len(b) > atMagic {
		if claimed <= len(b)-sizeOverhead {
			size = claimed + sizeOverhead
		}
		switch magic := int8(b[atMagic]); magic {
		case Magic0:
		case Magic1:
			least = minMessage1Size - sizeOverhead
		case Magic2:
			least = BatchHeaderSize - sizeOverhead
		default:
			return size, headerError(b, atMagic, ErrMagic, "#", int64(magic))
		}
	}
	if claimed < least {
		return size, headerError(b, atBatchSize, ErrBatchSize, "#, want at least #", int64(claimed), int64(least))
	}
	return size, nil
}

// Bytes returns the whole batch.
func (b Batch) Bytes() []byte {
	b.mark.Check()
	return b.data
}

// isMessage reports whether the batch has magic 0 or 1.
func (b Batch) isMessage() bool { return int8(b.Bytes()[atMagic]) < Magic2 }

// int16, int32 and int64 read a field of magic 2 after isMessage has checked the mark.
// All convert to the whole header, so that the compiler checks its size only once for
// callers that read several fields.
func (b Batch) int16(at int) int16 {
	return int16(binary.BigEndian.Uint16((*[BatchHeaderSize]byte)(b.data)[at : at+2]))
}

func (b Batch) int32(at int) int32 {
	return int32(binary.BigEndian.Uint32((*[BatchHeaderSize]byte)(b.data)[at : at+4]))
}

func (b Batch) int64(at int) int64 {
	return int64(binary.BigEndian.Uint64((*[BatchHeaderSize]byte)(b.data)[at : at+8]))
}

// Size is the size of the whole batch in bytes.
func (b Batch) Size() int { return len(b.data) }

// Magic is the format of the batch: Magic0, Magic1 or Magic2.
func (b Batch) Magic() int8 { return int8(b.Bytes()[atMagic]) }

// BaseOffset is the offset of the first record that the batch was written with. A
// compressed message of magic 0 or 1 has the offset of its last record instead.
func (b Batch) BaseOffset() int64 { return int64(binary.BigEndian.Uint64(b.Bytes()[:8])) }

// LastOffset is the offset of the last record that the batch was written with. Log
// compaction may have removed that record.
func (b Batch) LastOffset() int64 {
	if b.isMessage() {
		return b.BaseOffset()
	}
	return b.BaseOffset() + int64(b.int32(atLastOffsetDelta))
}

// NextOffset is the offset to fetch after this batch, even if the batch has no records.
func (b Batch) NextOffset() int64 { return b.LastOffset() + 1 }

// LastOffsetDelta is LastOffset minus BaseOffset.
func (b Batch) LastOffsetDelta() int32 {
	if b.isMessage() {
		return 0
	}
	return b.int32(atLastOffsetDelta)
}

// LeaderEpoch is the epoch of the leader that appended the batch. Producers send -1.
func (b Batch) LeaderEpoch() int32 {
	if b.isMessage() {
		return -1
	}
	return b.int32(atLeaderEpoch)
}

// CRC is the checksum in the batch: a CRC-32C in magic 2, else a CRC-32. CheckCRC
// verifies it.
func (b Batch) CRC() uint32 {
	if b.isMessage() {
		return binary.BigEndian.Uint32(b.data[atMessageCRC : atMessageCRC+4])
	}
	return uint32(b.int32(atCRC))
}

// Attributes are the attribute bits of the batch.
func (b Batch) Attributes() Attributes {
	if b.isMessage() {
		return Attributes(b.data[atMessageAttributes])
	}
	return Attributes(b.int16(atAttributes))
}

// Codec is the compression of the records. It may be an unknown one.
func (b Batch) Codec() Codec { return b.Attributes().Codec() }

// TimestampType says whose clock the timestamps come from.
func (b Batch) TimestampType() TimestampType {
	if b.Magic() == Magic0 {
		return NoTimestampType
	}
	if b.Attributes()&LogAppendTimeBit != 0 {
		return LogAppendTime
	}
	return CreateTime
}

// Transactional reports whether the batch is part of a transaction.
func (b Batch) Transactional() bool { return b.has(TransactionalBit) }

// Control reports whether the batch holds control records. Log compaction may have
// removed them.
func (b Batch) Control() bool { return b.has(ControlBit) }

// has reports whether a bit that only magic 2 has is set.
func (b Batch) has(bit Attributes) bool {
	return !b.isMessage() && Attributes((*[BatchHeaderSize]byte)(b.data)[atAttributes+1])&bit != 0
}

// DeleteHorizon returns the time in ms from which log compaction may remove the
// tombstones and transaction markers of the batch (KIP-534). ok is false if none is set.
func (b Batch) DeleteHorizon() (ms int64, ok bool) {
	if !b.has(DeleteHorizonBit) {
		return -1, false
	}
	return b.int64(atBaseTimestamp), true
}

// BaseTimestamp is the time in ms that the timestamp deltas of the records count from:
// the timestamp of the first record, or the delete horizon. With LogAppendTime, that can
// still be the producer's time: use MaxTimestamp. A message has its own timestamp.
func (b Batch) BaseTimestamp() int64 {
	if b.isMessage() {
		return b.messageTimestamp()
	}
	return b.int64(atBaseTimestamp)
}

// MaxTimestamp is the largest timestamp of the records in ms, or the time of the append.
// It is -1 in magic 0.
func (b Batch) MaxTimestamp() int64 {
	if b.isMessage() {
		return b.messageTimestamp()
	}
	return b.int64(atMaxTimestamp)
}

func (b Batch) messageTimestamp() int64 {
	if b.Magic() == Magic0 {
		return -1
	}
	return int64(binary.BigEndian.Uint64(b.data[atMessageTimestamp : atMessageTimestamp+8]))
}

// ProducerID is the id of an idempotent or transactional producer, or -1.
func (b Batch) ProducerID() int64 {
	if b.isMessage() {
		return -1
	}
	return b.int64(atProducerID)
}

// ProducerEpoch is the epoch of the producer, or -1.
func (b Batch) ProducerEpoch() int16 {
	if b.isMessage() {
		return -1
	}
	return b.int16(atProducerEpoch)
}

// BaseSequence is the producer's sequence number of the first record, or -1.
func (b Batch) BaseSequence() int32 {
	if b.isMessage() {
		return -1
	}
	return b.int32(atBaseSequence)
}

// LastSequence is the producer's sequence number of the last record, or -1.
func (b Batch) LastSequence() int32 {
	first := b.BaseSequence()
	if first == -1 {
		return -1
	}
	return AddSequence(first, b.LastOffsetDelta())
}

// AddSequence adds n to a producer's sequence number, which continues at 0 after 2^31-1.
func AddSequence(sequence, n int32) int32 {
	if sequence > math.MaxInt32-n {
		return n - (math.MaxInt32 - sequence) - 1
	}
	return sequence + n
}

// Count is the number of records that the header claims. Only reading them shows whether
// it is true; it may even be negative. A message has one record; a compressed one doesn't
// say how many it holds, and Count is -1.
func (b Batch) Count() int32 {
	if b.isMessage() {
		if Attributes(b.data[atMessageAttributes])&codecMask != 0 {
			return -1
		}
		return 1
	}
	return b.int32(atCount)
}

// Header returns the header fields that a Builder needs to write the batch again.
func (b Batch) Header() BatchHeader {
	return BatchHeader{
		BaseOffset:      b.BaseOffset(),
		LeaderEpoch:     b.LeaderEpoch(),
		Attributes:      b.Attributes(),
		LastOffsetDelta: b.LastOffsetDelta(),
		BaseTimestamp:   b.BaseTimestamp(),
		MaxTimestamp:    b.MaxTimestamp(),
		ProducerID:      b.ProducerID(),
		ProducerEpoch:   b.ProducerEpoch(),
		BaseSequence:    b.BaseSequence(),
	}
}

// SetBaseOffset moves the offsets of all records. It fails for a compressed message of
// magic 0, since the messages in it have their own offsets.
func (b Batch) SetBaseOffset(offset int64) error {
	if b.Magic() == Magic0 && b.Codec() != None {
		return b.magicError()
	}
	binary.BigEndian.PutUint64(b.data[atBaseOffset:], uint64(offset)) // not in the checksum
	return nil
}

// SetLeaderEpoch sets the leader epoch.
func (b Batch) SetLeaderEpoch(epoch int32) error {
	if b.isMessage() {
		return b.magicError()
	}
	binary.BigEndian.PutUint32(b.data[atLeaderEpoch:], uint32(epoch)) // not in the checksum
	return nil
}

// SetAttributes sets all attributes except the codec, which stays.
func (b Batch) SetAttributes(a Attributes) error {
	a = a.WithCodec(b.Codec())
	if !b.isMessage() {
		batchCRC.patch(b.data, atAttributes, []byte{byte(a >> 8), byte(a)})
		return nil
	}
	if a != a&0xff || b.Magic() == Magic0 && a.Has(LogAppendTimeBit) {
		return b.magicError()
	}
	messageCRC.patch(b.data, atMessageAttributes, []byte{byte(a)})
	return nil
}

// SetMaxTimestamp sets the largest timestamp and whose clock it comes from, as a broker
// does when it appends a batch. With LogAppendTime all records get this timestamp.
func (b Batch) SetMaxTimestamp(t TimestampType, ms int64) error {
	if b.Magic() == Magic0 || t == NoTimestampType {
		return b.magicError()
	}
	a := b.Attributes() &^ LogAppendTimeBit
	if t == LogAppendTime {
		a |= LogAppendTimeBit
	}
	if err := b.SetAttributes(a); err != nil {
		return err
	}
	b.setTimestamp(atMaxTimestamp, ms)
	return nil
}

// SetBaseTimestamp moves the timestamps of all records, which are stored as differences
// to it. MaxTimestamp stays.
func (b Batch) SetBaseTimestamp(ms int64) error {
	if b.isMessage() {
		return b.magicError()
	}
	b.setTimestamp(atBaseTimestamp, ms)
	return nil
}

// setTimestamp sets a timestamp of magic 2, or the only one of a message.
func (b Batch) setTimestamp(at int, ms int64) {
	var field [8]byte
	binary.BigEndian.PutUint64(field[:], uint64(ms))
	if b.isMessage() {
		at = atMessageTimestamp
	}
	b.checksum().patch(b.data, at, field[:])
}

// SetProducer sets the producer id, its epoch and the base sequence.
func (b Batch) SetProducer(id int64, epoch int16, sequence int32) error {
	if b.isMessage() {
		return b.magicError()
	}
	var fields [atCount - atProducerID]byte
	binary.BigEndian.PutUint64(fields[:], uint64(id))
	binary.BigEndian.PutUint16(fields[8:], uint16(epoch))
	binary.BigEndian.PutUint32(fields[10:], uint32(sequence))
	batchCRC.patch(b.data, atProducerID, fields[:])
	return nil
}

// magicError is the error of an edit to a field that the magic lacks.
func (b Batch) magicError() error {
	return headerError(b.data, atMagic, ErrMagic, "# lacks the field", int64(b.Magic()))
}
