package records_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// TestSetters: the Set methods change their fields and update the checksum. A wrong
// checksum stays wrong.
func TestSetters(t *testing.T) {
	setters := []struct {
		name   string
		set    func(b records.Batch) error
		isSet  func(b records.Batch) bool
		magic1 bool // also in magic 1
	}{
		{"base offset", func(b records.Batch) error { return b.SetBaseOffset(1 << 40) },
			func(b records.Batch) bool { return b.BaseOffset() == 1<<40 }, true},
		{"leader epoch", func(b records.Batch) error { return b.SetLeaderEpoch(77) },
			func(b records.Batch) bool { return b.LeaderEpoch() == 77 }, false},
		{"attributes", func(b records.Batch) error { return b.SetAttributes(records.LogAppendTimeBit | 0x80 | 7) },
			func(b records.Batch) bool {
				return b.Codec().Known() && b.Attributes() == (records.LogAppendTimeBit|0x80).WithCodec(b.Codec())
			}, true},
		{"append time", func(b records.Batch) error { return b.SetMaxTimestamp(records.LogAppendTime, 1800000000000) },
			func(b records.Batch) bool {
				return b.MaxTimestamp() == 1800000000000 && b.TimestampType() == records.LogAppendTime
			}, true},
		{"create time", func(b records.Batch) error { return b.SetMaxTimestamp(records.CreateTime, -1) },
			func(b records.Batch) bool { return b.MaxTimestamp() == -1 && b.TimestampType() == records.CreateTime }, true},
		{"base timestamp", func(b records.Batch) error { return b.SetBaseTimestamp(1800000000000) },
			func(b records.Batch) bool { return b.BaseTimestamp() == 1800000000000 }, false},
		{"producer", func(b records.Batch) error { return b.SetProducer(1<<50, 9, 1<<30) },
			func(b records.Batch) bool {
				return b.ProducerID() == 1<<50 && b.ProducerEpoch() == 9 && b.BaseSequence() == 1<<30
			}, false},
	}
	n := 0
	for _, x := range references(t) {
		batches := records.Batches(x.Bytes)
		if !batches.Next() {
			continue
		}
		for _, s := range setters {
			for _, damage := range []byte{0, 1} {
				own := bytes.Clone(batches.Batch().Bytes())
				own[21] ^= damage // an unused attribute, a timestamp or a key length
				batch := must(t, own)
				if batch.Magic() == records.Magic0 && damage != 0 {
					continue // the message is no longer valid
				}
				valid := batch.CheckCRC() == nil
				err := s.set(batch)
				if batch.Magic() < records.Magic2 && (!s.magic1 || batch.Magic() == records.Magic0) {
					if err == nil && s.name != "base offset" || err != nil && !errors.Is(err, records.ErrMagic) {
						t.Errorf("magic %d: %s: %v", batch.Magic(), s.name, err)
					}
					continue
				}
				if err != nil || !s.isSet(batch) {
					t.Errorf("magic %d: %s: %v, %+v", batch.Magic(), s.name, err, batch.Header())
				}
				if after := batch.CheckCRC() == nil; after != valid || valid != (damage == 0) {
					t.Errorf("%s: checksum valid before: %v, after: %v", s.name, valid, after)
				}
				n++
			}
		}
	}
	if n < 1000 {
		t.Errorf("only %d edits", n)
	}
}

// wantErrorAt checks an error in the header of a batch at offset 9000.
func wantErrorAt(t *testing.T, err, want error, position int) {
	t.Helper()
	if e, ok := errors.AsType[*records.Error](err); !ok || e.Err != want || e.BaseOffset != 9000 || e.Record != -1 || e.Position != position {
		t.Errorf("%v, want %v at byte %d", err, want, position)
	}
}

func TestSettersChangeOnlyTheirFields(t *testing.T) {
	type batch = records.Batch
	const gzip, appendTime = records.Attributes(records.Gzip), records.LogAppendTimeBit
	const eight, ascii = 0x4142434445464748, "ABCDEFGH"
	for i, c := range []struct {
		batch []byte
		set   func(b batch) error
		want  map[int]string // the new bytes by position, or nil for ErrMagic
	}{
		{rawBatch(gzip, 0, nil), func(b batch) error { return b.SetBaseOffset(eight) }, map[int]string{0: ascii}},
		{rawBatch(0, 0, nil), func(b batch) error { return b.SetLeaderEpoch(0x41424344) }, map[int]string{12: "ABCD"}},
		{rawBatch(gzip|0x10, 0, nil), func(b batch) error { return b.SetAttributes(0x4162) }, map[int]string{21: "\x41\x61"}},
		{rawBatch(0, 0, nil), func(b batch) error { return b.SetBaseTimestamp(eight) }, map[int]string{27: ascii}},
		{rawBatch(-1, 0, nil), func(b batch) error { return b.SetMaxTimestamp(records.CreateTime, eight) }, map[int]string{22: "\xf7", 35: ascii}},
		{rawBatch(0x70, 0, nil), func(b batch) error { return b.SetMaxTimestamp(records.LogAppendTime, eight) }, map[int]string{22: "\x78", 35: ascii}},
		{rawBatch(0, 0, nil), func(b batch) error { return b.SetProducer(eight, 0x494a, 0x4b4c4d4e) }, map[int]string{43: ascii + "IJKLMN"}},
		{rawBatch(0, 0, nil), func(b batch) error { return b.SetMaxTimestamp(records.NoTimestampType, 1) }, nil},
		{rawMessage(1, gzip, 9000, nil), func(b batch) error { return b.SetBaseOffset(eight) }, map[int]string{0: ascii}},
		{rawMessage(1, 0, 9000, nil), func(b batch) error { return b.SetMaxTimestamp(records.LogAppendTime, eight) }, map[int]string{17: "\x08" + ascii}},
		{rawMessage(1, 0, 9000, nil), func(b batch) error { return b.SetAttributes(0x100) }, nil},
		{rawMessage(0, 0, 9000, nil), func(b batch) error { return b.SetBaseOffset(eight) }, map[int]string{0: ascii}},
		{rawMessage(0, gzip, 9000, nil), func(b batch) error { return b.SetBaseOffset(eight) }, nil},
		{rawMessage(0, gzip, 9000, nil), func(b batch) error { return b.SetAttributes(0xf0) }, map[int]string{17: "\xf1"}},
		{rawMessage(0, 0, 9000, nil), func(b batch) error { return b.SetAttributes(appendTime) }, nil},
	} {
		want := bytes.Clone(c.batch)
		for at, s := range c.want {
			copy(want[at:], s)
		}
		err := c.set(must(t, c.batch))
		if c.want == nil {
			wantErrorAt(t, err, records.ErrMagic, 16)
		}
		if (err != nil) != (c.want == nil) || !bytes.Equal(c.batch, seal(want)) {
			t.Errorf("row %d: %v\n%x, want\n%x", i, err, c.batch, want)
		}
	}
}

func TestMessagesHaveKafkasDefaultsForWhatTheyLack(t *testing.T) {
	for magic, timestamp := range []int64{-1, 1700000000000} {
		for a, count := range map[records.Attributes]int32{0: 1, 0xf8: 1, 1: -1, 2: -1, 4: -1} {
			b := must(t, rawMessage(int8(magic), a, 9000, bytes.Repeat([]byte{0x7f}, 60)))
			want := records.BatchHeader{BaseOffset: 9000, LeaderEpoch: -1, Attributes: a, BaseTimestamp: timestamp, MaxTimestamp: timestamp, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
			horizon, ok := b.DeleteHorizon()
			if b.Header() != want || b.Count() != count || b.LastSequence() != -1 || b.Transactional() || b.Control() || horizon != -1 || ok {
				t.Errorf("magic %d: %+v with %d records, want %+v with %d", magic, b.Header(), b.Count(), want, count)
			}
			if (b.TimestampType() == records.NoTimestampType) != (magic == 0) {
				t.Errorf("magic %d: timestamp type %d", magic, b.TimestampType())
			}
		}
	}
}

func TestSequencesContinueAtZero(t *testing.T) {
	edges := []int32{0, 1, 2, math.MaxInt32 - 2, math.MaxInt32 - 1, math.MaxInt32}
	for _, first := range edges {
		for _, n := range edges {
			if got, want := records.AddSequence(first, n), (int64(first)+int64(n))%(1<<31); int64(got) != want {
				t.Errorf("%d + %d: %d, want %d", first, n, got, want)
			}
		}
	}
	if got := must(t, producedBatch(t, records.None, nil)).LastSequence(); got != -1 {
		t.Errorf("two records without a sequence: last sequence %d", got)
	}
}

func TestSmallestBatchOfEachMagic(t *testing.T) {
	for _, smallest := range [][]byte{rawMessage(0, 0, 9000, nil), rawMessage(1, 0, 9000, nil), rawBatch(0, 0, nil)} {
		size, field := len(smallest), slices.Concat(smallest, smallest)
		binary.BigEndian.PutUint64(field[size:], 9500)
		if b, err := records.ParseBatch(field); err != nil || b.Size() != size || cap(b.Bytes()) != size {
			t.Errorf("%d bytes: %v, or another size or capacity", size, err)
		}
		batches := records.Batches(field)
		for i, next := range []int64{9001, 9501} {
			if !batches.Next() || batches.Position() != i*size || batches.Remaining() != (1-i)*size || batches.NextOffset() != next || cap(batches.Batch().Bytes()) != size {
				t.Errorf("%d bytes: batch at %d, next offset %d, %v", size, batches.Position(), batches.NextOffset(), batches.Err())
			}
		}
		for cut := range size {
			if batches := records.Batches(field[:cut]); batches.Next() || batches.Err() != nil || batches.NextOffset() != -1 {
				t.Errorf("%d of %d bytes: next offset %d, %v", cut, size, batches.NextOffset(), batches.Err())
			}
			if _, err := records.ParseBatch(field[:cut]); cut >= 8 {
				wantErrorAt(t, err, fastcodec.ErrShort, cut)
			}
		}
		_, err := records.ParseBatch(append(field[:16:16], 3)) // the magic is checked as soon as it is there
		wantErrorAt(t, err, records.ErrMagic, 16)
		field[11]--
		_, err = records.ParseBatch(field)
		wantErrorAt(t, err, records.ErrBatchSize, 8)
		if batches := records.Batches(field); batches.Next() || !errors.Is(batches.Err(), records.ErrBatchSize) || batches.NextOffset() != -1 {
			t.Errorf("%d bytes: next offset %d, %v", size-1, batches.NextOffset(), batches.Err())
		}
	}
}

// TestInvalidBatchHidesNoOther: iteration continues after a batch that can't be read, as
// long as its size is plausible.
func TestInvalidBatchHidesNoOther(t *testing.T) {
	good := rawBatch(0, 1, record("\x01\x02a\x00"))
	badMagic := bytes.Clone(good)
	badMagic[16], badMagic[17] = 3, 2
	badCount := rawBatch(0, -1, nil)
	badSize := bytes.Clone(good)[:40]
	binary.BigEndian.PutUint32(badSize[8:], 28)
	noSize := bytes.Clone(good)
	binary.BigEndian.PutUint32(noSize[8:], 13)
	field := bytes.Join([][]byte{good, badMagic, good, badCount, good, badSize, good, noSize, good}, nil)

	batches := records.Batches(field)
	var got []string
	for range 12 {
		if batches.Next() {
			all, err := read(batches.Batch())
			got = append(got, fmt.Sprint(len(all), " ", errors.Join(batches.Err(), err)))
		} else {
			got = append(got, fmt.Sprint("no batch: ", batches.Err()))
		}
	}
	want := []string{
		"1 <nil>",
		"no batch: batch at offset 9000: unsupported magic: 3 (byte 16)",
		"1 <nil>",
		"0 batch at offset 9000: negative record count: -1 (byte 57)",
		"1 <nil>",
		"no batch: batch at offset 9000: invalid batch size: 28, want at least 49 (byte 8)",
		"1 <nil>",
		"no batch: batch at offset 9000: invalid batch size: 13, want at least 14 (byte 8)",
		"no batch: <nil>", "no batch: <nil>", "no batch: <nil>", "no batch: <nil>",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
	if batches.Remaining() != 2*len(good) {
		t.Errorf("%d bytes remain", batches.Remaining())
	}

	// A Reader of the whole field does the same.
	var r records.Reader
	r.Open(field)
	var errs int
	n := 0
	for range 12 {
		for r.Next() {
			n++
		}
		if r.Err() != nil {
			errs++
		}
	}
	if n != 4 || errs != 4 {
		t.Errorf("%d records, %d errors", n, errs)
	}
}
