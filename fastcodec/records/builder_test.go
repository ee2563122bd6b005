package records_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/unsafeio/vector"
)

// build returns a batch with the records that appends adds.
func build(t testing.TB, h records.BatchHeader, appends func(b *records.Builder)) records.Batch {
	t.Helper()
	var b records.Builder
	b.Begin(h)
	appends(&b)
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	v := must(t, batch)
	if err := v.CheckCRC(); err != nil {
		t.Error(err)
	}
	return v
}

// TestBuilder: a batch of a producer can be read with each codec, and its header follows
// from the records.
func TestBuilder(t *testing.T) {
	var want []plainRecord
	for _, codec := range codecsOf(records.Magic2) {
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(codec)
		batch := build(t, h, func(b *records.Builder) {
			want = want[:0]
			for i := range 300 {
				value := []byte(strings.Repeat("v", 13*i))
				timestamp := 1700000000000 + int64(i*997%5000)
				b.Append(timestamp, fmt.Appendf(nil, "key %d", i), value, records.Header{Key: []byte("h"), Value: value[:i%9]}, records.Header{})
				want = append(want, plainRecord{int64(i), timestamp, fmt.Sprintf("key %d", i), string(value), []string{"h=" + string(value[:i%9]), "=null"}})
			}
			if b.Count() != 300 || b.RecordsSize() < 13*300*299/2 {
				t.Error(b.Count(), b.RecordsSize())
			}
		})
		got, err := read(batch)
		if err != nil {
			t.Error(err)
		}
		sameRecords(t, got, want)
		wantHeader := records.BatchHeader{
			LeaderEpoch: -1, Attributes: h.Attributes, LastOffsetDelta: 299,
			BaseTimestamp: 1700000000000,
			ProducerID:    -1, ProducerEpoch: -1, BaseSequence: -1,
		}
		for i := range want {
			wantHeader.MaxTimestamp = max(wantHeader.MaxTimestamp, want[i].timestamp)
		}
		if batch.Header() != wantHeader || batch.Count() != 300 || batch.Codec() != codec {
			t.Errorf("header %+v, want %+v", batch.Header(), wantHeader)
		}
	}
}

// TestBuilderSizes: records are right when their varints get another byte.
func TestBuilderSizes(t *testing.T) {
	for around, width := range map[int]int{30: 30, 64: 30, 8000: 5, 8192: 30, 1 << 20: 12} {
		if testenv.Race {
			width /= 6
		}
		for n := around - width; n <= around+width; n++ {
			value := bytes.Repeat([]byte{'v'}, n)
			headers := []records.Header{{Key: []byte("a header"), Value: value}, {Key: value}}
			batch := build(t, records.NewBatchHeader(), func(b *records.Builder) {
				b.Append(0, nil, value)
				b.Append(1<<40, value, nil)
				b.Append(-1<<40, value, value)
				b.Append(5, value[:0], value, headers...)
			})
			got, err := read(batch)
			if err != nil {
				t.Fatalf("%d: %v", n, err)
			}
			v := string(value)
			sameRecords(t, got, []plainRecord{{0, 0, "null", v, nil}, {1, 1 << 40, v, "null", nil}, {2, -1 << 40, v, v, nil}, {3, 5, "", v, []string{"a header=" + v, v + "=null"}}})
			var r records.Reader
			for r.OpenBatch(batch); r.Next(); {
				length, size := binary.Varint(r.Record().Bytes())
				if int(length)+size != len(r.Record().Bytes()) || size != len(binary.AppendVarint(nil, length)) {
					t.Fatalf("%d: length %d in %d bytes of %d", n, length, size, len(r.Record().Bytes()))
				}
			}
		}
	}
}

// plainlyEncoded returns a record in the format of Kafka's DefaultRecord.
func plainlyEncoded(d records.RecordData) []byte {
	nullable := func(b, p []byte) []byte {
		if p == nil {
			return binary.AppendVarint(b, -1)
		}
		return append(binary.AppendVarint(b, int64(len(p))), p...)
	}
	b := binary.AppendVarint([]byte{byte(d.Attributes)}, d.TimestampDelta)
	b = binary.AppendVarint(b, int64(d.OffsetDelta))
	b = nullable(nullable(b, d.Key), d.Value)
	b = binary.AppendVarint(b, int64(len(d.Headers)))
	for _, h := range d.Headers {
		b = nullable(nullable(b, h.Key), h.Value)
	}
	return nullable(nil, b)
}

// The second record has the longest deltas. It also meets the end of the first buffer, which has 1 KiB.
func TestBuilderWritesRecordsWithoutVectorInstructions(t *testing.T) {
	text := sampleText(9000)
	many := slices.Repeat([]records.Header{{Key: text[:0]}}, 900) // far smaller than the Builder's estimate
	for _, around := range []int{40, 850, 930, 8170} {
		for n := around - 40; n < around+40; n++ {
			first := records.RecordData{Key: text[:n%19], Value: text[:n-n%19]}
			second := records.RecordData{Attributes: -2, TimestampDelta: math.MinInt64, OffsetDelta: math.MaxInt32}
			for i, headers := range [][]records.Header{nil, {{Key: text[:70]}}, {{Key: text[:n], Value: text[1:]}}, many} {
				first.TimestampDelta, first.OffsetDelta, second.Headers = int64((i-1)*n), int32((i-1)*n), headers
				var got []byte
				vector.Only(0, func() {
					got = build(t, records.NewBatchHeader(), func(b *records.Builder) {
						b.AppendRecord(&first)
						b.AppendRecord(&second)
					}).Bytes()[records.BatchHeaderSize:]
				})
				if want := slices.Concat(plainlyEncoded(first), plainlyEncoded(second)); !bytes.Equal(got, want) {
					t.Fatalf("%d bytes: got %.100x, want %.100x", n, got, want)
				}
			}
		}
	}
}

func TestFinishSetsTimestampsAndLastOffset(t *testing.T) {
	type builder = records.Builder
	delta := func(b *builder, ms int64) { b.AppendRecord(&records.RecordData{TimestampDelta: ms}) }
	for name, c := range map[string]struct {
		add        func(b *builder, h records.BatchHeader)
		base, most int64
		last       int32
	}{
		"no records":         {func(b *builder, _ records.BatchHeader) {}, 100, 200, 7},
		"Append":             {func(b *builder, _ records.BatchHeader) { b.Append(50, nil, nil); b.Append(40, nil, nil) }, 50, 50, 1},
		"AppendRecord first": {func(b *builder, _ records.BatchHeader) { delta(b, 5); b.Append(150, nil, nil) }, 100, 150, 1},
		"the smallest delta": {func(b *builder, _ records.BatchHeader) { delta(b, math.MinInt64) }, 100, math.MinInt64 + 100, 0},
		"after BeginExact":   {func(b *builder, h records.BatchHeader) { b.BeginExact(h); b.Append(50, nil, nil) }, 100, 200, 7},
	} {
		h := records.BatchHeader{BaseTimestamp: 100, MaxTimestamp: 200, LastOffsetDelta: 7}
		got := build(t, h, func(b *builder) { c.add(b, h) }).Header()
		if want := (records.BatchHeader{BaseTimestamp: c.base, MaxTimestamp: c.most, LastOffsetDelta: c.last}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
	want := records.BatchHeader{LeaderEpoch: -1, BaseTimestamp: -1, MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	if got := build(t, records.NewBatchHeader(), func(*builder) {}).Header(); got != want {
		t.Errorf("NewBatchHeader: %+v, want %+v", got, want)
	}
}

func TestBuilderProducers(t *testing.T) {
	h := records.NewBatchHeader()
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = 4711, 3, math.MaxInt32-1
	h.Attributes |= records.TransactionalBit
	b := build(t, h, func(b *records.Builder) {
		for range 4 {
			b.Append(5, nil, nil)
		}
	})
	if b.ProducerID() != 4711 || b.ProducerEpoch() != 3 || b.BaseSequence() != math.MaxInt32-1 || b.LastSequence() != 1 || !b.Transactional() || b.Control() {
		t.Errorf("%+v, last sequence %d", b.Header(), b.LastSequence())
	}
	compacted := build(t, h, func(b *records.Builder) { b.AppendAt(6, 5, nil, nil) })
	if compacted.LastSequence() != 4 || compacted.LastOffset() != 6 {
		t.Errorf("compacted: last sequence %d, last offset %d", compacted.LastSequence(), compacted.LastOffset())
	}

	h.Attributes |= records.ControlBit
	h.BaseSequence = -1
	b = build(t, h, func(b *records.Builder) { b.AppendEndTxn(1700000000000, records.ControlCommit, 90) })
	if !b.Control() || b.LastSequence() != -1 {
		t.Errorf("%+v", b.Header())
	}
	var r records.Reader
	r.OpenBatch(b)
	if !r.Next() {
		t.Fatal(r.Err())
	}
	version, what, ok := records.ParseControlKey(r.Record().Key())
	if version != 0 || what != records.ControlCommit || !ok {
		t.Error(version, what, ok)
	}
	version, epoch, ok := records.ParseEndTxn(r.Record().Value())
	if version != 0 || epoch != 90 || !ok {
		t.Error(version, epoch, ok)
	}
	if _, _, ok := records.ParseControlKey([]byte("abc")); ok {
		t.Error("a key of 3 bytes")
	}
	if _, _, ok := records.ParseEndTxn([]byte("abcde")); ok {
		t.Error("a value of 5 bytes")
	}
}

func TestBuilderBroker(t *testing.T) {
	h := records.NewBatchHeader()
	h.BaseOffset, h.LeaderEpoch, h.Attributes, h.MaxTimestamp = 5000, 7, records.LogAppendTimeBit, 1700000009999
	b := build(t, h, func(b *records.Builder) {
		b.Append(50, nil, []byte("a"))
		b.AppendAt(5007, 40, nil, []byte("b"))
	})
	if b.LastOffset() != 5007 || b.MaxTimestamp() != 1700000009999 || b.BaseTimestamp() != 50 || b.TimestampType() != records.LogAppendTime || b.LeaderEpoch() != 7 {
		t.Errorf("%+v", b.Header())
	}
	got, _ := read(b)
	sameRecords(t, got, []plainRecord{{offset: 5000, timestamp: 1700000009999, key: "null", value: "a"}, {offset: 5007, timestamp: 1700000009999, key: "null", value: "b"}})
	var r records.Reader
	r.OpenBatch(b)
	r.Next()
	r.Next()
	if x := r.Record(); x.TimestampDelta() != -10 || x.OffsetDelta() != 7 || x.Index() != 1 {
		t.Error(x.TimestampDelta(), x.OffsetDelta(), x.Index())
	}
}

// TestBuilderExact: BeginExact keeps all header fields.
func TestBuilderExact(t *testing.T) {
	h := records.BatchHeader{
		BaseOffset: 5, LeaderEpoch: 6, Attributes: -1 << 8, LastOffsetDelta: 70, BaseTimestamp: 8, MaxTimestamp: -9,
		ProducerID: 10, ProducerEpoch: 11, BaseSequence: 12,
	}
	var b records.Builder
	for range 2 {
		b.BeginExact(h)
		b.AppendRecord(&records.RecordData{Attributes: 3, TimestampDelta: 1000, OffsetDelta: 50, Value: []byte("v")})
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		if got := must(t, batch).Header(); got != h {
			t.Errorf("%+v, want %+v", got, h)
		}
		var r records.Reader
		if err := r.OpenChecked(must(t, batch)); err != nil || !r.Next() || r.Record().Attributes() != 3 {
			t.Error(err)
		}
	}
	batches := records.Batches(b.Bytes())
	if !batches.Next() || !batches.Next() || batches.Next() || batches.Remaining() != 0 {
		t.Error("Bytes doesn't return two batches")
	}
	// Without records.
	b.Release()
	b.BeginExact(h)
	batch, err := b.Finish()
	if err != nil || len(batch) != records.BatchHeaderSize || must(t, batch).Header() != h {
		t.Errorf("%x, %v", batch, err)
	}
}

// TestBuilderErrors: an invalid batch is an error, and the batches before it stay.
func TestBuilderErrors(t *testing.T) {
	var b records.Builder
	wantNoOpenBatch := func(finished []byte) {
		t.Helper()
		b.Append(0, nil, nil)
		if batch, err := b.Finish(); batch != nil || err == nil || errors.Is(err, records.ErrTooLarge) || !bytes.Equal(b.Bytes(), finished) {
			t.Errorf("without Begin: %x, %v, with the finished batches %x", batch, err, b.Bytes())
		}
	}
	wantNoOpenBatch(nil)
	b.Begin(records.NewBatchHeader())
	b.Append(0, nil, []byte("good"))
	if batch, err := b.Finish(); err != nil || cap(batch) != len(batch) {
		t.Fatal(err, cap(batch))
	}
	good := bytes.Clone(b.Bytes())
	wantNoOpenBatch(good)
	for name, c := range map[string]struct {
		begin func()
		want  error
	}{
		"offset": {func() {
			b.Begin(records.NewBatchHeader())
			b.AppendAt(1<<31, 0, nil, nil)
		}, records.ErrTooLarge},
		"offset after the last": {func() {
			b.Begin(records.NewBatchHeader())
			b.AppendAt(1<<31-1, 0, nil, nil)
			b.Append(0, nil, nil)
		}, records.ErrTooLarge},
		"codec": {func() {
			h := records.NewBatchHeader()
			h.Attributes = 5
			b.Begin(h)
			b.Append(0, nil, []byte("v"))
		}, records.ErrCodec},
	} {
		c.begin()
		count := b.Count()
		b.Append(0, nil, nil)
		if !bytes.Equal(b.Bytes(), good) || b.Count() != count {
			t.Errorf("%s: the batch before it has changed, or a failed batch grows", name)
		}
		if batch, err := b.Finish(); batch != nil || !errors.Is(err, c.want) {
			t.Errorf("%s: %x, %v", name, batch, err)
		}
		wantNoOpenBatch(good)
	}
	b.Begin(records.NewBatchHeader()) // never finished
	b.Append(0, nil, []byte("lost"))
	b.Begin(records.NewBatchHeader())
	b.Append(0, nil, []byte("good"))
	if batch, err := b.Finish(); err != nil || !bytes.Equal(batch, good) {
		t.Errorf("%x, %v", batch, err)
	}
	wantNoOpenBatch(slices.Concat(good, good))
	b.Begin(records.NewBatchHeader())
	b.Release()
	wantNoOpenBatch(nil)
	b.Release()
}

func TestMessageSetBuilder(t *testing.T) {
	var b records.MessageSetBuilder
	for magic := range int8(2) {
		for _, codec := range codecsOf(magic) {
			var want []plainRecord
			b.Begin(magic, records.Attributes(codec))
			for i := range 20 {
				timestamp := 1700000000000 + int64(i*7%5)
				b.Append(int64(1000+3*i), timestamp, nil, fmt.Appendf(nil, "value %d", i))
				if magic == 0 {
					timestamp = -1
				}
				want = append(want, plainRecord{offset: int64(1000 + 3*i), timestamp: timestamp, key: "null", value: fmt.Sprintf("value %d", i)})
			}
			set, err := b.Finish()
			if err != nil {
				t.Fatal(err)
			}
			var got []plainRecord
			batches := records.Batches(set)
			var r records.Reader
			count := 0
			for batches.Next() {
				if err := r.OpenChecked(batches.Batch()); err != nil {
					t.Error(err)
				}
				all, _ := read(batches.Batch())
				got = append(got, all...)
				count++
				if batches.Batch().Codec() != codec || batches.Batch().Magic() != magic {
					t.Error(batches.Batch().Codec(), batches.Batch().Magic())
				}
			}
			if codec != records.None && count != 1 || codec == records.None && count != 20 || batches.Remaining() != 0 {
				t.Errorf("%d batches, %d bytes remain", count, batches.Remaining())
			}
			sameRecords(t, got, want)
			b.Release()
		}
	}
	for a, want := range map[records.Attributes]error{4: records.ErrCodec, 5: records.ErrCodec} {
		b.Begin(1, a)
		b.Append(0, 0, nil, nil)
		if m, err := b.Finish(); m != nil || !errors.Is(err, want) {
			t.Errorf("%x, %v", m, err)
		}
	}
	b.Begin(2, 0)
	if _, err := b.Finish(); !errors.Is(err, records.ErrMagic) {
		t.Error(err)
	}
	b.Begin(1, records.Attributes(records.Gzip))
	if m, err := b.Finish(); len(m) != 0 || err != nil {
		t.Errorf("%x, %v", m, err)
	}
}

func TestEveryLevelOfEveryCodecIsRead(t *testing.T) {
	for _, codec := range codecsOf(records.Magic2) {
		for level := -1; level <= 23; level++ {
			b := records.Builder{Level: level}
			h := records.NewBatchHeader()
			h.Attributes = h.Attributes.WithCodec(codec)
			b.Begin(h)
			b.Append(0, nil, bytes.Repeat([]byte("value"), 20))
			batch, err := b.Finish()
			if r := (records.Reader{Strict: true}); err == nil {
				err = r.OpenChecked(must(t, batch))
			}
			if err != nil {
				t.Fatalf("%v, level %d: %v", codec, level, err)
			}
			// RFC 1952 has flags for the fastest and the best compression.
			if want, ok := map[int]byte{1: 4, 9: 2}[level]; ok && codec == records.Gzip && batch[records.BatchHeaderSize+8] != want {
				t.Errorf("gzip, level %d: the member begins with %.10x", level, batch[records.BatchHeaderSize:])
			}
		}
	}
}
