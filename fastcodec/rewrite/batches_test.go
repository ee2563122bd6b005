package rewrite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// logOf returns n batches of two records each, from an offset on. A batch has 100 kB of zeros.
func logOf(t *testing.T, codec records.Codec, from, n int64) []byte {
	t.Helper()
	var b records.Builder
	for i := range n {
		h := records.NewBatchHeader()
		h.BaseOffset, h.Attributes = from+2*i, records.Attributes(codec)
		b.Begin(h)
		b.Append(0, nil, make([]byte, 50_000))
		b.Append(0, nil, make([]byte, 50_000))
		if _, err := b.Finish(); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}

// fetchThrough returns what a consumer learns of each partition: the error code, the offsets of
// the records, and the offset to fetch next.
func fetchThrough(t *testing.T, edits Edits, version int16, partitions ...[]byte) (text string) {
	t.Helper()
	frame := withRecords(t, fastcodec.Fetch, version, partitions, nil)
	out, _, err := compiled(t, edits, true).Response(nil, frame, &Context{Key: fastcodec.Fetch, Version: version})
	if err != nil {
		t.Fatal(err)
	}
	var resp fetch.Response
	if err := resp.Parse(out[bodyOf(t, out, fastcodec.Fetch, version, true):], version); err != nil {
		t.Fatal(err)
	}
	for p := range resp.Partitions() {
		var r records.Reader
		var offsets []int64
		var next int64
		for it := records.Batches(p.Records()); it.Next(); {
			next = it.Batch().LastOffset() + 1
			for r.OpenBatch(it.Batch()); !it.Batch().Control() && r.Next(); {
				offsets = append(offsets, r.Record().Offset())
			}
		}
		text += fmt.Sprintf("%d %v %d;", p.ErrorCode(), offsets, next)
	}
	return text
}

func TestFetchAboveTheBudgetGivesEachPartitionTheBatchesThatFit(t *testing.T) {
	log, plain := logOf(t, records.Zstd, 0, 3), logOf(t, records.None, 0, 2)
	for budget, want := range map[int]string{
		1:       "0 [0 1] 2;0 [0 1] 2;0 [0 1 2 3] 4;",
		250_000: "0 [0 1 2 3] 4;0 [0 1] 2;0 [0 1 2 3] 4;",
		0:       "0 [0 1 2 3 4 5] 6;0 [0 1 2 3 4 5] 6;0 [0 1 2 3] 4;",
	} {
		edits := ofOrders(mark)
		edits.Records.Budget = budget
		if got := fetchThrough(t, edits, 12, log, log, plain); got != want {
			t.Errorf("budget %d: got %s, want %s", budget, got, want)
		}
	}
}

func TestResponseHasOnlyOneReserveAboveItsBudget(t *testing.T) {
	log := logOf(t, records.Zstd, 0, 1)
	batch, err := records.ParseBatch(log)
	if err != nil {
		t.Fatal(err)
	}
	for reserve, want := range map[bool]error{false: nil, true: errNextFetch} {
		e := editor{src: log, rewriter: new(Rewriter), plan: new(plan), reserve: reserve, mapper: &records.Mapper{Budget: 1, MaxDecompressed: 1 << 20}}
		if err := e.fetchedBatch(0, batch, func(records.Record, *records.Edit) bool { return true }, true); err != want {
			t.Errorf("reserve in use: %v: got %v, want %v", reserve, err, want)
		}
	}
}

// sealed sets the size and checksum of a batch that was changed.
func sealed(batch []byte) []byte {
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}

func TestStrictRefusesOnlyProducedBatchesThatKafkaCannotRead(t *testing.T) {
	// Kafka can't read lz4 data that begins with a skippable frame.
	batch := slices.Insert(batchOf(t, 2, records.LZ4, false), records.BatchHeaderSize, 0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0)
	batch = sealed(batch)
	for _, c := range []struct {
		key    fastcodec.APIKey
		strict bool
		want   error
	}{{fastcodec.Produce, true, fastcodec.CodeInvalidRecord.Err()}, {fastcodec.Produce, false, nil}, {fastcodec.Fetch, true, nil}} {
		r := compiled(t, ofOrders(mark), false).With(Edits{Records: Records{Strict: c.strict}})
		_, changed, err := r.run(withRecords(t, c.key, 9, [][]byte{batch}, nil), c.key == fastcodec.Fetch, &Context{Key: c.key, Version: 9})
		if !errors.Is(err, c.want) || changed != (c.want == nil) {
			t.Errorf("%+v: changed: %v, %v", c, changed, err)
		}
	}
}

func TestFetchedRecordsThatCannotBeEditedFailTheResponse(t *testing.T) {
	good, damaged, unknown := batchOf(t, 2, records.None, false), batchOf(t, 2, records.None, false), batchOf(t, 2, records.None, false)
	damaged[17]++
	unknown[16]++
	for want, batch := range map[error][]byte{records.ErrCRC: damaged, records.ErrMagic: unknown} {
		frame := withRecords(t, fastcodec.Fetch, 9, [][]byte{join(good, batch)}, nil)
		if _, _, err := compiled(t, ofOrders(mark), false).Response(nil, frame, &Context{Key: fastcodec.Fetch, Version: 9}); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func refuseOffset3(r records.Record, e *records.Edit) {
	if mark(r, e); r.Offset() == 3 {
		e.Refuse(fastcodec.CodeCorruptMessage)
	}
}

func TestRefusedRecordFailsItsPartitionAfterTheBatchesBeforeIt(t *testing.T) {
	for version := int16(0); fastcodec.Fetch.HasVersion(version); version++ {
		got := fetchThrough(t, ofOrders(refuseOffset3), version, logOf(t, records.None, 0, 3), logOf(t, records.None, 2, 2), logOf(t, records.None, 4, 1))
		if want := "0 [0 1] 2;2 [] 0;0 [4 5] 6;"; got != want {
			t.Errorf("v%d: got %s, want %s", version, got, want)
		}
	}
}

func TestDroppedRecordsStillMoveTheConsumerOn(t *testing.T) {
	drop := ofOrders(func(r records.Record, e *records.Edit) {
		if mark(r, e); r.Offset() > 0 {
			e.Drop()
		}
	})
	if got, want := fetchThrough(t, drop, 12, logOf(t, records.None, 0, 2), logOf(t, records.Gzip, 8, 1)), "0 [0] 4;0 [] 10;"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for magic, want := range map[int8]error{2: fastcodec.CodeInvalidRecord.Err(), 1: records.ErrMagic} {
		frame := withRecords(t, fastcodec.Produce, 9, [][]byte{batchOf(t, magic, records.Gzip, false)}, nil)
		if _, _, err := compiled(t, drop, false).Request(nil, frame, nil); !errors.Is(err, want) {
			t.Errorf("Produce, magic %d: %v", magic, err)
		}
	}
}

func TestShareFetchAcquiresNoRecordsThatWereLeftOut(t *testing.T) {
	edits := ofOrders(refuseOffset3)
	edits.Records.Budget = 1 // acquired records don't wait for the next fetch
	data := sharefetch.NewResponseData()
	for i, c := range []struct{ from, last int64 }{{0, 3}, {0, 2}, {0, 0}, {2, 5}, {4, 7}} {
		p := data.AddPartition(ordersID, int32(i))
		p.Records = logOf(t, records.Zstd, c.from, 3)
		p.AcquiredRecords = []sharefetch.ResponseAcquiredRecordData{{FirstOffset: c.from, LastOffset: c.last}, {FirstOffset: c.last + 1, LastOffset: c.from + 5}}
	}
	frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.ShareFetch, Version: 1}, &data)
	if err != nil {
		t.Fatal(err)
	}
	out, _, err := compiled(t, edits, false).Response(nil, frame, &Context{Key: fastcodec.ShareFetch, Version: 1})
	if err != nil {
		t.Fatal(err)
	}
	var resp sharefetch.Response
	if err := resp.Parse(out[bodyOf(t, out, fastcodec.ShareFetch, 1, true):], 1); err != nil {
		t.Fatal(err)
	}
	got := ""
	for p := range resp.Partitions() {
		got += fmt.Sprintf(";%d", p.ErrorCode())
		for a := range p.AcquiredRecords().All() {
			got += fmt.Sprintf(" %d-%d", a.FirstOffset(), a.LastOffset())
		}
	}
	if want := ";0 0-1;0 0-1;0 0-0 1-1;2;0 4-7 8-9"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRefusedPartitionsOfARequestLeaveTheOthersEdited(t *testing.T) {
	edits := ofOrders(refuseOffset3)
	edits.Records.Budget, edits.Records.Strict = 1, true
	good, marked := batchOf(t, 2, records.None, false), batchOf(t, 2, records.None, true)
	unreadable := batchOf(t, 2, records.Gzip, false)
	unreadable[records.BatchHeaderSize]++
	damaged := bytes.Clone(good)
	damaged[17]++
	frame := withRecords(t, fastcodec.Produce, 9, [][]byte{good, logOf(t, records.None, 0, 2), logOf(t, records.Zstd, 0, 1), sealed(unreadable), damaged}, [][]byte{good})
	out, _, err := compiled(t, edits, false).Request(nil, frame, nil)
	var some *partial.PartitionsError
	if len(out) > 0 || !errors.Is(err, fastcodec.CodeCorruptMessage.Err()) || !errors.As(err, &some) {
		t.Fatal(err)
	}
	if r := some.Refused; len(r) != 4 || r[1].Code != fastcodec.CodeMessageTooLarge || r[2].Code != fastcodec.CodeInvalidRecord || r[3].Code != fastcodec.CodeCorruptMessage {
		t.Fatalf("refused: %v", r)
	}
	// The offset is that of the field's length, in the body.
	if at := bytes.Index(frame[bodyOf(t, frame, fastcodec.Produce, 9, false):], fastcodec.AppendCompactBytes(nil, unreadable)); some.Refused[2].Offset != at {
		t.Errorf("refused: %v, want the third one at %d", some.Refused, at)
	}
	if want := withRecords(t, fastcodec.Produce, 9, [][]byte{marked}, [][]byte{good}); !bytes.Equal(some.Rest, want) {
		t.Errorf("got  %x\nwant %x", some.Rest, want)
	}
}

func TestRecordsThatAreOnlyReadAreNotCopied(t *testing.T) {
	seen := 0
	reads := func(Topic) func(records.Record, *records.Edit) {
		return func(records.Record, *records.Edit) { seen++ }
	}
	r := compiled(t, Edits{Records: Records{Request: reads, Response: reads}}, false)
	for key, run := range map[fastcodec.APIKey]func(dst, frame []byte, ctx *Context) ([]byte, bool, error){fastcodec.Produce: r.Request, fastcodec.Fetch: r.Response} {
		frame := withRecords(t, key, 12, [][]byte{logOf(t, records.None, 0, 2), logOf(t, records.Gzip, 0, 1)}, nil)
		dst := bytes.Repeat([]byte{'?'}, 2*len(frame))
		seen = 0
		_, changed, err := run(dst[:0], frame, &Context{Key: key, Version: 12})
		if written := len(dst) - bytes.Count(dst, []byte{'?'}); written > 0 || seen != 6 || changed || err != nil {
			t.Errorf("%v: %d bytes written, %d records seen, changed: %v, %v", key, written, seen, changed, err)
		}
	}
}

func TestProducedBatchFailsAtItsFirstDroppedRecord(t *testing.T) {
	seen := 0
	r := compiled(t, ofOrders(func(r records.Record, e *records.Edit) {
		seen++
		if r.Offset() == 1 {
			e.Drop()
		}
	}), false)
	_, _, err := r.Request(nil, withRecords(t, fastcodec.Produce, 9, [][]byte{batchOf(t, 2, records.Zstd, false)}, nil), nil)
	if at, ok := errors.AsType[*records.Error](err); !ok || at.Record != 1 || seen != 2 {
		t.Errorf("%d records seen: %v", seen, err)
	}
}
