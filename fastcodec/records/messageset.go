package records

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/pool"
)

// Message sets are the format before Kafka 0.11: messages of magic 0 or 1, one after
// another (Kafka's LegacyRecord and AbstractLegacyRecordBatch). To compress messages, a
// producer puts a message set into the value of another message, the wrapper.

// message is a parsed message.
type message struct {
	end        int
	offset     int64
	magic      int8
	attributes Attributes
	timestamp  int64 // -1 in magic 0
	key, value span
}

// beginMessages prepares to read the message that the batch is, or those in a wrapper.
func (r *Reader) beginMessages(codec Codec) bool {
	r.pos, r.count, r.innerBase = 0, 0, 0
	r.timestamp, r.deltaMask = r.batch.MaxTimestamp(), 0
	if codec != None && !r.beginWrapper(codec) {
		return false
	}
	r.state = inMessages
	return true
}

func (r *Reader) beginWrapper(codec Codec) bool {
	p := parser{data: r.data, short: fastcodec.ErrShort}
	wrapper := p.message()
	if p.err != nil {
		return r.failAt(-1, &p)
	}
	value := wrapper.value.of(r.data)
	if value == nil {
		return r.fail(-1, wrapper.end-4, fastcodec.ErrNull, "value of a compressed message")
	}
	if !r.decompress(codec, value, wrapper.end-len(value), 0) {
		return false
	}
	if wrapper.magic == Magic0 || wrapper.offset == 0 {
		// Offsets are absolute in magic 0. In magic 1, offset 0 comes from old producer
		// libraries: the broker will assign one.
		return len(r.data) > 0 || r.fail(-1, 0, ErrWrapper, "no message in it")
	}
	// Offsets in magic 1 are relative. The wrapper has the absolute one of the last
	// message.
	last, ok := r.lastInnerOffset()
	if !ok {
		return false
	}
	if wrapper.offset < last {
		return r.fail(-1, 0, ErrWrapper, "offset # with message offset # in it", wrapper.offset, last)
	}
	r.innerBase = wrapper.offset - last
	return true
}

// lastInnerOffset returns the offset of the last message in a wrapper. Like Kafka it
// ignores an incomplete message at the end.
func (r *Reader) lastInnerOffset() (last int64, ok bool) {
	for pos, i := 0, 0; len(r.data)-pos >= sizeOverhead; i++ {
		m := r.data[pos:]
		size := int(int32(binary.BigEndian.Uint32(m[atBatchSize:])))
		if size < minMessage0Size-sizeOverhead {
			return 0, r.fail(i, pos+atBatchSize, ErrBatchSize, "#", int64(size))
		}
		if size > len(m)-sizeOverhead {
			break
		}
		if magic := int8(m[atMagic]); magic != Magic0 && magic != Magic1 {
			return 0, r.fail(i, pos+atMagic, ErrWrapper, "magic # in it", int64(magic))
		}
		last, ok = int64(binary.BigEndian.Uint64(m)), true
		pos += sizeOverhead + size
	}
	return last, ok || r.fail(-1, 0, ErrWrapper, "no complete message in it")
}

// nextMessage reads the message at r.pos.
func (r *Reader) nextMessage() bool {
	p := parser{data: r.data, pos: r.pos, short: fastcodec.ErrShort}
	m := p.message()
	if p.err == nil && r.decompressed && (m.magic != r.batch.Magic() || m.attributes.Codec() != None) {
		p.fail(r.pos+atMagic, ErrWrapper, "", "magic # and codec # in it", int64(m.magic), int64(m.attributes.Codec()))
	}
	if p.err != nil {
		return r.failAt(r.index()+1, &p)
	}
	r.record = fields{start: r.pos, end: m.end, key: m.key, value: m.value, baseOffset: r.innerBase + m.offset}
	if r.batch.TimestampType() == CreateTime {
		r.timestamp = m.timestamp
	}
	r.pos = m.end
	r.left--
	return true
}

// skipMessage goes past the message at r.pos. It only reads its size.
func (r *Reader) skipMessage() bool {
	p := parser{data: r.data, pos: r.pos}
	size := p.messageSize()
	if p.err != nil {
		return r.failAt(r.index()+1, &p)
	}
	r.pos += size
	r.left--
	return true
}

// checkMessage verifies the checksum of the current message.
func (r *Reader) checkMessage() bool {
	m := r.Record().Bytes()
	computed, stored := crc32.ChecksumIEEE(m[atMagic:]), binary.BigEndian.Uint32(m[atMessageCRC:])
	return computed == stored || r.fail(r.index(), r.record.start+atMessageCRC, ErrCRC, "stored #, computed #", int64(stored), int64(computed))
}

// messageSize returns the size of the message at p.pos.
func (p *parser) messageSize() int {
	size, err := batchSize(p.data[p.pos:])
	switch {
	case err != nil && err.Err == ErrBatchSize:
		p.fail(p.pos+atBatchSize, ErrBatchSize, "", err.detail, err.numbers[:]...)
	case err != nil || size > 0 && int8(p.data[p.pos+atMagic]) == Magic2:
		p.fail(p.pos+atMagic, ErrWrapper, "", "magic # in it", int64(int8(p.data[p.pos+atMagic])))
	case size == 0:
		p.fail(p.pos, fastcodec.ErrShort, "message", "is incomplete")
	}
	return size
}

// message reads a message, whose fields must take all of its size.
func (p *parser) message() (m message) {
	start := p.pos
	size := p.messageSize()
	if p.err != nil {
		return m
	}
	m.end = start + size
	p.data, p.short = p.data[:m.end], ErrRecordSize
	m.offset = int64(binary.BigEndian.Uint64(p.data[start:]))
	m.magic = int8(p.data[start+atMagic])
	m.attributes = Attributes(p.data[start+atMessageAttributes])
	m.timestamp = -1
	p.pos = start + atMessageTimestamp
	if m.magic == Magic1 {
		m.timestamp = int64(binary.BigEndian.Uint64(p.data[p.pos:]))
		p.pos += 8
	}
	m.key = p.bytes32("key length")
	m.value = p.bytes32("value length")
	if p.err == nil && p.pos != m.end {
		p.fail(p.pos, ErrRecordSize, "", "# bytes after the value", int64(m.end-p.pos))
	}
	return m
}

// MessageSetBuilder writes messages of magic 0 and 1: one after another, or compressed in
// a wrapper. Brokers no longer accept them since Kafka 4.0, but tests of old clients need
// them. The zero value is ready for Begin. A MessageSetBuilder is for one goroutine, and
// must not be copied after first use.
type MessageSetBuilder struct {
	// Level is the compression level: 1 to 9 for gzip and lz4, 0 for the codec's default.
	Level int

	out   pool.Buffer
	inner pool.Buffer // messages for a wrapper; it has a block only with a codec

	magic        int8
	attributes   Attributes
	start        int // of the set in out
	first, last  int64
	maxTimestamp int64
	count        int
	open         bool // between Begin and Finish
	err          error
}

// Begin starts a message set. If the attributes have a codec, there will be a wrapper with
// these attributes.
func (b *MessageSetBuilder) Begin(magic int8, a Attributes) {
	b.out.Grow(firstRoom)
	b.inner.Release()
	b.magic, b.attributes, b.open = magic, a, true
	b.start, b.count, b.maxTimestamp, b.err = len(b.out.B), 0, math.MinInt64, nil
	switch {
	case magic != Magic0 && magic != Magic1:
		b.err = ErrMagic
	case !a.Codec().allowedIn(magic):
		b.err = ErrCodec
	case a.Codec() != None:
		b.inner.Grow(firstRoom)
	}
}

// Append copies a message into the set. A nil key or value is null. Magic 0 ignores the
// timestamp. Finish returns the error of a message that is too large.
func (b *MessageSetBuilder) Append(offset, timestamp int64, key, value []byte) {
	if !b.open || b.err != nil {
		return
	}
	if b.count == 0 {
		b.first = offset
	}
	b.last = offset
	b.maxTimestamp = max(b.maxTimestamp, timestamp)
	b.count++
	size := minMessage1Size + len(key) + len(value)
	if b.inner.Block == nil {
		b.out.Grow(size)
		b.out.B, b.err = appendMessage(b.out.B, b.magic, b.attributes, offset, timestamp, key, value)
		return
	}
	if b.magic == Magic1 {
		offset -= b.first // relative, see beginWrapper
	}
	b.inner.Grow(size)
	b.inner.B, b.err = appendMessage(b.inner.B, b.magic, b.attributes.WithCodec(None), offset, timestamp, key, value)
}

// Finish completes the message set and returns it. It is valid until the next Begin or
// Release. A set without messages is empty, also with a codec. After an error, which is
// ErrTooLarge, ErrCodec or ErrMagic, earlier sets are still there.
func (b *MessageSetBuilder) Finish() ([]byte, error) {
	if !b.open {
		return nil, errNotBegun
	}
	b.open = false
	if b.err == nil && b.inner.Block != nil && b.count > 0 {
		b.out.Grow(compressedRoom(len(b.inner.B)))
		b.out.B, b.err = appendWrapper(b.out.B, b.magic, b.attributes, b.last, b.maxTimestamp, nil, b.inner.B, b.attributes.Codec(), b.Level)
	}
	b.inner.Release()
	if b.err != nil {
		b.out.B = b.out.B[:b.start]
		return nil, b.err
	}
	return b.out.B[b.start:len(b.out.B):len(b.out.B)], nil
}

// Bytes returns all message sets since the last Release. They are valid until the next
// Begin or Release.
func (b *MessageSetBuilder) Bytes() []byte { return b.out.Bytes() }

// Release returns the buffer to a pool, which invalidates Bytes.
func (b *MessageSetBuilder) Release() {
	b.open = false
	b.inner.Release()
	b.out.Release()
}

// appendMessage appends a message, or nothing if it is too large.
func appendMessage(dst []byte, magic int8, a Attributes, offset, timestamp int64, key, value []byte) ([]byte, error) {
	size := int64(minMessage1Size) + int64(len(key)) + int64(len(value))
	if size > math.MaxInt32 {
		return dst, ErrTooLarge
	}
	start := len(dst)
	dst = slices.Grow(dst, int(size))
	dst = appendMessageHeader(dst, magic, a, offset, timestamp)
	dst = fastcodec.AppendNullableBytes(dst, key)
	dst = fastcodec.AppendNullableBytes(dst, value)
	finishMessage(dst[start:])
	return dst, nil
}

// appendWrapper appends a wrapper for the message set inner, or nothing if there is an
// error.
func appendWrapper(dst []byte, magic int8, a Attributes, offset, timestamp int64, key, inner []byte, codec Codec, level int) (_ []byte, err error) {
	start := len(dst)
	dst = appendMessageHeader(dst, magic, a, offset, timestamp)
	dst = fastcodec.AppendNullableBytes(dst, key)
	dst = append(dst, 0, 0, 0, 0)
	value := len(dst)
	dst, err = appendCompressed(dst, inner, codec, magic, level)
	if err == nil && len(dst)-start > math.MaxInt32 {
		err = ErrTooLarge
	}
	if err != nil {
		return dst[:start], err
	}
	binary.BigEndian.PutUint32(dst[value-4:], uint32(len(dst)-value))
	finishMessage(dst[start:])
	return dst, nil
}

// appendMessageHeader appends the fields before the key. finishMessage sets the size and
// the checksum.
func appendMessageHeader(dst []byte, magic int8, a Attributes, offset, timestamp int64) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(offset))
	dst = append(dst, 0, 0, 0, 0, 0, 0, 0, 0, byte(magic), byte(a))
	if magic == Magic1 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(timestamp))
	}
	return dst
}

func finishMessage(m []byte) {
	binary.BigEndian.PutUint32(m[atBatchSize:], uint32(len(m)-sizeOverhead))
	messageCRC.write(m)
}
