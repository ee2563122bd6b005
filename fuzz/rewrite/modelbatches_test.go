// The model's loops over batches, from the comments of rewrite.Records and rewrite.RecordsFunc.
// They read each record with a Reader, and write a changed batch anew with a Builder.

package rewrite

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// batchModel is the part of a model for the batches of a frame.
type batchModel struct {
	reader    records.Reader // keeps account of the budget
	inReserve bool           // the budget is spent
	topic     *scope         // the last one with records
	topics    int            // those with records
	rebuilt   bool           // a batch was written anew, perhaps with the same bytes
	growth    int            // of all records so far
	wasCut    bool           // to MaxBytes

	current    partition
	partitions []*partition       // those before it
	refused    []refusedPartition // of a request
}

// A partition holds the outcome of editing one partition's batches.
type partition struct {
	*scope                      // the edited partition
	code    fastcodec.ErrorCode // in place of the batches
	oldCode int64
	leftOut *int64 // the offset of the first whole batch that is left out, or nil
	waits   bool   // all its batches are left for the next fetch
}

// A refusedPartition describes a refused partition of a Produce request, for package proxy to answer.
type refusedPartition struct {
	err    error
	offset int // of its records in the body
}

// recordError is the error that an edit gives a record.
type recordError struct {
	error
	index int
}

func (e recordError) Unwrap() error { return e.error }

// batch is an edited batch.
type batch struct {
	old     records.Batch
	bytes   []byte
	empty   bool // it has no records
	emptied bool // by the edit, or it follows such a batch and is empty too
}

var (
	errNextFetch = errors.New("left for the next fetch")
	errNoDrop    = errors.New("set Records.AllowDrop") // the Rewriter's error has this text
)

// codeOf returns the code of an error that concerns only one partition, or 0.
func codeOf(err error) fastcodec.ErrorCode {
	if errors.Is(err, records.ErrLimit) {
		return fastcodec.CodeMessageTooLarge
	}
	coded, _ := errors.AsType[fastcodec.CodeError](err)
	return coded.Code
}

// cause returns the reason in an error, without its position.
func cause(err error) error {
	switch e := err.(type) {
	case *records.Error:
		return e.Err
	case recordError:
		return e.error
	}
	return err
}

// records edits a field with batches.
func (m *model) records(in *scope, f *conform.Field, v *conform.Value) *failure {
	old := v.Bytes
	if len(old) == 0 {
		return nil
	}
	if judge := m.judgeOf(in.outer); judge != nil {
		m.unsure = m.unsure || m.damaged
		edited, err := directed(m.message, m.produce, m.fetch)(old, judge)
		if codeOf(err) != 0 {
			m.refused = append(m.refused, refusedPartition{err, m.offsetOf(old) - lengthSize(f, old)})
			return &failure{hides: true}
		}
		if err != nil {
			return fails(cause(err))
		}
		v.Bytes = edited
		m.growth += len(edited) - len(old)
	}
	if id := m.idFunc("producer"); id != nil {
		v.Bytes = withProducers(v.Bytes, id)
	}
	return nil
}

// judgeOf returns the function for the records of a topic, or nil.
func (m *model) judgeOf(topic *scope) func(records.Record) verdict {
	rule := directed(m.message, m.produced, m.fetched)
	if rule == nil {
		return nil
	}
	if topic != m.topic {
		m.topic = topic
		m.topics++
	}
	var t rewrite.Topic
	if id := topic.get("TopicId"); id != nil {
		t.ID, _ = fastcodec.ConsumeUUID(id.Bytes)
	} else {
		name, _ := call(directed(m.message, nil, m.Topics.Response), topic.get("Name", "Topic").Bytes)
		t.Name = string(name)
	}
	return rule.forTopic(t)
}

// withProducers returns the batches with new producer ids. A wrong checksum stays wrong.
func withProducers(field []byte, id func(int64) int64) []byte {
	field = bytes.Clone(field)
	for it := records.Batches(field); it.Next(); {
		if old := it.Batch().ProducerID(); old >= 0 {
			b := it.Batch().Bytes()
			wrongBits := it.Batch().CRC() ^ checksum(b)
			binary.BigEndian.PutUint64(b[atProducerID:], uint64(id(old)&math.MaxInt64))
			binary.BigEndian.PutUint32(b[atCRC:], checksum(b)^wrongBits)
		}
	}
	return field
}

func (m *model) produce(field []byte, judge func(records.Record) verdict) (out []byte, err error) {
	it := records.Batches(field)
	for it.Next() {
		b, err := m.batch(it.Batch(), judge)
		if errors.Is(err, records.ErrCRC) {
			return nil, fastcodec.CodeCorruptMessage.Err()
		}
		if m.Records.Strict && errors.Is(err, records.ErrCompressed) {
			return nil, fastcodec.CodeInvalidRecord.Err()
		}
		if err != nil {
			return nil, err
		}
		out = append(out, b.bytes...)
	}
	if it.Remaining() > 0 {
		return nil, cmp.Or(it.Err(), fastcodec.ErrShort)
	}
	return out, it.Err()
}

func (m *model) fetch(field []byte, judge func(records.Record) verdict) ([]byte, error) {
	markers := m.key == fastcodec.Fetch && !m.Records.NoMarkers
	var (
		out, empty []byte // the batches up to the last one with records, and those after it
		last       batch
	)
	it := records.Batches(field)
	for it.Next() {
		first := it.Position() == 0 || markers && len(out) == 0 && !last.emptied
		b, err := batch{}, errNextFetch
		if !m.hasEnough(field, len(out)) {
			b, err = m.withinBudget(it.Batch(), judge, first || m.key == fastcodec.ShareFetch)
		}
		if err != nil && err != errNextFetch && codeOf(err) == 0 {
			return nil, err
		}
		if err != nil {
			m.current.leftOut = new(it.Batch().BaseOffset())
			if first {
				m.current.code = codeOf(err)
				m.current.waits = err == errNextFetch
				return nil, nil
			}
			break
		}
		if last.emptied || b.emptied {
			empty = nil
			b.emptied = b.empty
		}
		if b.empty {
			empty = append(empty, b.bytes...)
		} else {
			out = append(append(out, empty...), b.bytes...)
			empty = nil
		}
		last = b
	}
	incomplete := m.current.leftOut == nil && it.Remaining() > 0
	switch {
	case it.Err() != nil:
		return nil, it.Err()
	case last.bytes == nil && m.key == fastcodec.Fetch && m.Version <= 2:
		return field[:min(len(field), afterSize)], nil
	case markers && (last.emptied || last.empty && incomplete && len(out) == 0):
		return append(out, marker(last.old)...), nil
	}
	return append(out, empty...), nil
}

// withinBudget edits a fetched batch. Once the budget is spent, only batches that the consumer needs are decompressed.
func (m *model) withinBudget(old records.Batch, judge func(records.Record) verdict, needed bool) (batch, error) {
	if m.inReserve && !needed && old.Codec() != records.None {
		return batch{}, errNextFetch
	}
	b, err := m.batch(old, judge)
	if !errors.Is(err, records.ErrLimit) {
		return b, err
	}
	if m.inReserve || !needed {
		return batch{}, errNextFetch
	}
	m.inReserve = true
	m.reader.Release()
	m.reader.Budget = 256 << 20
	return m.batch(old, judge)
}

// marker returns the commit marker that stands for an empty batch.
func marker(empty records.Batch) []byte {
	h := records.NewBatchHeader()
	h.BaseOffset = empty.BaseOffset() + int64(empty.LastOffsetDelta())
	h.LeaderEpoch = empty.LeaderEpoch()
	h.BaseTimestamp = empty.MaxTimestamp()
	h.MaxTimestamp = empty.MaxTimestamp()
	h.Attributes = records.ControlBit | records.TransactionalBit | empty.Attributes()&records.LogAppendTimeBit
	return build(h, 0, []records.RecordData{{Key: []byte{0, 0, 0, 1}, Value: make([]byte, 6)}})
}

func build(h records.BatchHeader, level int, all []records.RecordData) []byte {
	b := records.Builder{Level: level}
	defer b.Release()
	b.BeginExact(h)
	for i := range all {
		b.AppendRecord(&all[i])
	}
	return bytes.Clone(must(b.Finish()))
}

// batch edits the records of one batch.
func (m *model) batch(old records.Batch, judge func(records.Record) verdict) (batch, error) {
	b := batch{old: old, bytes: old.Bytes(), empty: old.Count() == 0}
	if old.Control() {
		b.empty = b.empty && !m.Records.NoMarkers
		return b, old.CheckCRC()
	}
	var kept []records.RecordData
	changed := false
	for m.reader.OpenBatch(old); m.reader.Next(); {
		r := m.reader.Record()
		v := judge(r)
		changed = changed || v.drop || v.value != nil || v.header != nil
		switch {
		case v.code != 0:
			return b, recordError{v.code.Err(), r.Index()}
		case v.err == records.ErrLimit:
			return b, v.err
		case v.err != nil:
			return b, recordError{v.err, r.Index()}
		case v.drop && !m.response:
			return b, recordError{fastcodec.CodeInvalidRecord.Err(), r.Index()}
		case v.drop && !m.Records.AllowDrop:
			return b, errNoDrop
		case v.drop:
			continue
		}
		var d records.RecordData
		r.Fill(&d)
		if v.value != nil {
			d.Value = v.value
		}
		if v.header != nil {
			d.Headers = append(d.Headers, records.Header{Key: v.header})
		}
		kept = append(kept, d)
	}
	if !changed || m.reader.Err() != nil {
		return b, m.reader.Err()
	}
	m.rebuilt = true
	return batch{old: old, bytes: m.rebuild(old, kept), empty: len(kept) == 0, emptied: len(kept) == 0}, nil
}

// rebuild returns a batch like old, with other records.
func (m *model) rebuild(old records.Batch, kept []records.RecordData) []byte {
	if old.Magic() < records.Magic2 {
		return oldMessage(old.Magic(), old.LastOffset(), kept[0].Value)
	}
	h := old.Header()
	if len(kept) == 0 {
		h.BaseTimestamp = -1
		h.Attributes &^= records.DeleteHorizonBit
	} else if len(kept) < int(old.Count()) && old.TimestampType() == records.CreateTime {
		h.MaxTimestamp = 0
		for _, d := range kept {
			h.MaxTimestamp = max(h.MaxTimestamp, h.BaseTimestamp+d.TimestampDelta)
		}
	}
	return build(h, directed(m.message, m.Records.RequestLevel, cmp.Or(m.Records.ResponseLevel, 1)), kept)
}

// endPartition makes the error code and the acquired ranges of a fetched partition agree with its batches.
func (m *model) endPartition(edited *scope) {
	if !m.response {
		return
	}
	p := m.current
	m.current = partition{}
	m.partitions = append(m.partitions, &p)
	p.scope = edited
	p.oldCode = p.get("ErrorCode").Number
	p.get("ErrorCode").Number = cmp.Or(int64(p.code), p.oldCode)
	if m.key != fastcodec.ShareFetch || p.leftOut == nil {
		return
	}
	var kept []conform.Value
	for _, acquired := range p.elements("AcquiredRecords") {
		if acquired.get("FirstOffset").Number < *p.leftOut {
			last := acquired.get("LastOffset")
			last.Number = min(last.Number, *p.leftOut-1)
			kept = append(kept, *acquired.value)
		}
	}
	p.get("AcquiredRecords").Items = kept
}
