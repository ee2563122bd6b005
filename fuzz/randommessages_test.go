package fuzz

import (
	"bytes"
	"errors"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// setModel is a message set of magic 0 or 1 as plain values.
type setModel struct {
	magic    int8
	codec    records.Codec
	messages []naiveRecord
	offset   int64 // of the wrapper
}

// plain returns the encoding of the messages without compression.
func (m *setModel) plain() (set []byte) {
	for _, r := range m.messages {
		set = append(set, encodeMessage(m.magic, r.offset, r.timestamp, r.key, r.value)...)
	}
	return set
}

// messageSet builds, reads, edits and damages the records of a batch as messages of magic 0 or 1.
func (x *batchExercise) messageSet(batch *batchModel) {
	var b records.MessageSetBuilder
	defer b.Release()
	m := &setModel{magic: int8(x.r.IntN(2)), codec: testenv.Pick(x.r, records.None, records.None, records.Snappy)}
	b.Begin(m.magic, records.Attributes(m.codec))
	for _, d := range batch.records {
		r := naiveRecord{offset: batch.BaseOffset + int64(d.OffsetDelta), timestamp: -1, key: d.Key, value: d.Value}
		if m.magic == 1 {
			r.timestamp = batch.timestamp(&d)
		}
		b.Append(r.offset, r.timestamp, r.key, r.value)
		m.messages = append(m.messages, r)
		m.offset = r.offset
	}
	set, err := b.Finish()
	x.compareSet("MessageSetBuilder", m, set, err)
	if err := x.reader.OpenProduced(m.plain(), 2); err != nil {
		x.t.Fatalf("v2 refuses valid messages: %v\n%.2000x", err, m.plain())
	}
	x.editSet(m, set)
	x.check(set)
	x.check(damage(x.r, set, [][]byte{set}))
}

// editSet changes and drops messages with the Mapper.
func (x *batchExercise) editSet(m *setModel, set []byte) {
	want := &setModel{magic: m.magic, codec: m.codec, offset: m.offset}
	rest := m.messages
	got, _, err := x.mapper.Map(nil, set, func(_ records.Record, e *records.Edit) bool {
		r := rest[0]
		rest = rest[1:]
		if x.r.IntN(3) == 0 {
			r.key = randomBytes(x.r)
			x.replaceKey(e, r.key)
		}
		if x.r.IntN(3) == 0 {
			r.value = randomBytes(x.r)
			x.replaceValue(e, r.value)
		}
		keep := x.r.IntN(4) > 0
		if keep {
			want.messages = append(want.messages, r)
		}
		if keep && m.magic == 1 { // the offsets in its wrapper are relative
			want.offset = r.offset
		}
		return keep
	})
	x.compareSet("Mapper", want, got, err)
}

// compareSet checks that set is the encoding of m, but for the choices of its codec.
func (x *batchExercise) compareSet(how string, m *setModel, set []byte, err error) {
	x.reader.Open(set)
	got, readErr := x.checker.rest(&x.reader)
	err = errors.Join(err, readErr)
	if err != nil || !slices.EqualFunc(got, m.messages, naiveRecord.equal) {
		x.t.Fatalf("%s, magic %d, %v: error %v\n%.2000x, want the messages\n%.2000x", how, m.magic, m.codec, err, set, m.plain())
	}
	want := m.plain()
	if m.codec != records.None && len(m.messages) > 0 {
		want = m.wrapper(set)
	}
	if !bytes.Equal(set, want) {
		x.t.Fatalf("%s, magic %d, %v:\n%.2000x, want\n%.2000x", how, m.magic, m.codec, set, want)
	}
}

// wrapper returns the message that holds those of m. It takes the compressed bytes from set.
func (m *setModel) wrapper(set []byte) []byte {
	latest := m.messages[0].timestamp
	for _, r := range m.messages {
		latest = max(latest, r.timestamp)
	}
	header := len(encodeMessage(m.magic, 0, 0, nil, nil))
	b := encodeMessage(m.magic, m.offset, latest, nil, set[header:])
	b[17] = byte(m.codec)
	return sealed(b)
}
