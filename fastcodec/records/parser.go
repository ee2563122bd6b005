package records

import (
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// parser reads the fields of a record or a message one after another. It stops at the
// first invalid one: pos is then its position, and the other fields say what is wrong.
type parser struct {
	data    []byte
	pos     int
	short   error // what it means if data ends too early
	err     error
	field   string
	detail  string
	numbers [2]int64
}

func (p *parser) fail(pos int, err error, field, detail string, numbers ...int64) {
	p.pos, p.err, p.field, p.detail = pos, err, field, detail
	copy(p.numbers[:], numbers)
}

// varint reads a varint of at most 32 bits.
func (p *parser) varint(field string) int32 {
	if p.err != nil {
		return 0
	}
	v, n := fastcodec.ConsumeVarint(p.data[p.pos:])
	p.advance(n, field)
	return v
}

// varlong reads a varint of at most 64 bits.
func (p *parser) varlong(field string) int64 {
	if p.err != nil {
		return 0
	}
	v, n := fastcodec.ConsumeVarlong(p.data[p.pos:])
	p.advance(n, field)
	return v
}

// advance moves past a field of n bytes. A negative n is an error of fastcodec.
func (p *parser) advance(n int, field string) {
	if n >= 0 {
		p.pos += n
		return
	}
	if err := fastcodec.ConsumeError(n); err != fastcodec.ErrShort {
		p.fail(p.pos, err, field, "")
		return
	}
	p.fail(p.pos, p.short, field, "is missing")
}

// varbytes reads bytes after a varint length. As in Kafka, any negative length is null.
func (p *parser) varbytes(field string) span {
	start := p.pos
	length := p.varint(field)
	return p.bytes(start, length, field)
}

// bytes32 reads bytes after an int32 length.
func (p *parser) bytes32(field string) span {
	if p.err != nil {
		return span{}
	}
	start := p.pos
	if len(p.data)-start < 4 {
		p.fail(start, p.short, field, "is missing")
		return span{}
	}
	p.pos += 4
	return p.bytes(start, int32(binary.BigEndian.Uint32(p.data[start:p.pos])), field)
}

// bytes reads bytes after their length, which begins at start.
func (p *parser) bytes(start int, length int32, field string) span {
	if p.err != nil || length < 0 {
		return span{}
	}
	if rest := len(p.data) - p.pos; int(length) > rest {
		p.fail(start, p.short, field, "# exceeds the # remaining bytes", int64(length), int64(rest))
		return span{}
	}
	s := span{uint32(p.pos), uint32(p.pos) + uint32(length)}
	p.pos += int(length)
	return s
}

// record reads a record of magic 2 (Kafka's DefaultRecord).
func (p *parser) record() (f fields) {
	f.start = p.pos
	length := p.varint("record length")
	rest := len(p.data) - p.pos
	switch {
	case p.err != nil:
		return f
	case length < 0:
		p.fail(p.pos, ErrRecordSize, "", "#", int64(length))
		return f
	case int(length) > rest:
		p.fail(p.pos, fastcodec.ErrShort, "record length", "# exceeds the # remaining bytes", int64(length), int64(rest))
		return f
	}
	// From here on, a field that doesn't fit contradicts the record's length.
	f.end = p.pos + int(length)
	p.data, p.short = p.data[:f.end], ErrRecordSize
	if length == 0 {
		p.fail(p.pos, ErrRecordSize, "attributes", "are missing")
		return f
	}
	p.pos++ // attributes
	f.timestampDelta = p.varlong("timestamp delta")
	f.offsetDelta = p.varint("offset delta")
	f.key = p.varbytes("key length")
	f.value = p.varbytes("value length")
	f.headers = p.headers()
	if p.err == nil && p.pos != f.end {
		p.fail(p.pos, ErrRecordSize, "", "# bytes after the headers", int64(f.end-p.pos))
	}
	return f
}

// minHeaderSize is the size of the smallest record header: two lengths.
const minHeaderSize = 2

func (p *parser) headers() headerSpan {
	start := p.pos
	count := p.varint("header count")
	rest := len(p.data) - p.pos
	if p.err == nil && (count < 0 || int(count) > rest/minHeaderSize) {
		p.fail(start, fastcodec.ErrCount, "header count", "# with # bytes remaining", int64(count), int64(rest))
	}
	if p.err != nil || count == 0 {
		return headerSpan{}
	}
	h := headerSpan{uint32(p.pos), uint32(count)}
	for ; count > 0 && p.err == nil; count-- {
		start := p.pos
		if key := p.varbytes("header key length"); key.null() && p.err == nil {
			p.fail(start, fastcodec.ErrNull, "header key", "")
		}
		p.varbytes("header value length")
	}
	return h
}
