package records_test

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// TestOpenReadsAllBatches: a Reader of a records field gives the records of all batches,
// but neither control records nor those of an incomplete batch.
func TestOpenReadsAllBatches(t *testing.T) {
	var b records.Builder
	var want []plainRecord
	offset := int64(0)
	for i, codec := range append(codecsOf(records.Magic2), codecsOf(records.Magic2)...) {
		h := records.NewBatchHeader()
		h.BaseOffset, h.Attributes = offset, h.Attributes.WithCodec(codec)
		if i == 3 {
			h.Attributes |= records.ControlBit | records.TransactionalBit
			h.ProducerID, h.ProducerEpoch = 7, 0
			b.Begin(h)
			b.AppendEndTxn(1, records.ControlCommit, 0)
			offset++
		} else {
			b.Begin(h)
			for range i * 10 {
				b.Append(offset, nil, []byte(codec.String()))
				want = append(want, plainRecord{offset: offset, timestamp: offset, key: "null", value: codec.String()})
				offset++
			}
		}
		if _, err := b.Finish(); err != nil {
			t.Fatal(err)
		}
	}
	field := append(bytes.Clone(b.Bytes()), b.Bytes()[:70]...)

	var r records.Reader
	var got []plainRecord
	for r.Open(field); r.Next(); {
		x := r.Record()
		if r.Batch().Codec().String() != string(x.Value()) {
			t.Fatalf("offset %d is not in batch %+v", x.Offset(), r.Batch().Header())
		}
		got = append(got, plainRecord{offset: x.Offset(), timestamp: x.Timestamp(), key: orNull(x.Key()), value: orNull(x.Value())})
	}
	if r.Err() != nil || r.Next() {
		t.Error(r.Err())
	}
	sameRecords(t, got, want)
	r.Open(field)
	if n := r.Skip(math.MaxInt); n != len(want) || r.Err() != nil {
		t.Errorf("skipped %d of %d: %v", n, len(want), r.Err())
	}
	for r.Open(nil); r.Next(); {
		t.Error("a record in nothing")
	}
}

// TestDecompressed: the positions of records refer to the batch, or to Decompressed.
func TestDecompressed(t *testing.T) {
	for _, codec := range codecsOf(records.Magic2) {
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(codec)
		batch := build(t, h, func(b *records.Builder) {
			b.Append(0, nil, []byte("one"))
			b.Append(0, nil, []byte("two"))
		})
		var r records.Reader
		r.OpenBatch(batch)
		if r.Decompressed() != nil {
			t.Errorf("%s: decompressed before the first Next", codec)
		}
		for r.Next() {
			data := r.Decompressed()
			if (data == nil) != (codec == records.None) {
				t.Errorf("%s: %x", codec, data)
			}
			if data == nil {
				data = batch.Bytes()
			}
			x := r.Record()
			if !bytes.HasPrefix(data[x.Position():], x.Bytes()) || !bytes.Contains(x.Bytes(), x.Value()) {
				t.Errorf("%s: the record at %d isn't %x", codec, x.Position(), x.Bytes())
			}
		}
		r.Release()
		if r.Decompressed() != nil || r.Next() || r.Err() != nil {
			t.Errorf("%s: there is something after Release", codec)
		}
	}
}

// TestBudget: highly compressed batches share the Budget until Release; others need none.
func TestBudget(t *testing.T) {
	tiny := rawBatch(records.Attributes(records.Zstd), 1000000, zstdOf(bytes.Repeat(record("\x01\x01\x00"), 1000000)))
	zeros := rawBatch(records.Attributes(records.Zstd), 1, zstdOf(largeRecord(make([]byte, 20<<20))))
	random := make([]byte, 1<<20)
	for i := range random {
		random[i] = byte(i * i >> 8 * i)
	}
	ordinary := rawBatch(records.Attributes(records.Gzip), 1, zip(t, largeRecord(random)))

	for name, batch := range map[string][]byte{"tiny records": tiny, "zeros": zeros} {
		var r records.Reader
		var m records.Mapper
		for who, use := range map[string]struct {
			read    func(b []byte) error
			release func()
			budget  *int
		}{
			"Reader": {func(b []byte) error {
				for r.OpenBatch(must(t, b)); r.Next(); {
				}
				return r.Err()
			}, r.Release, &r.Budget},
			"Mapper": {func(b []byte) error {
				_, _, err := m.Map(nil, b, keep)
				return err
			}, m.Release, &m.Budget},
		} {
			n := 0
			var err error
			for ; n < 100 && err == nil; n++ {
				err = use.read(batch)
			}
			if n < 3 || n > 4 || !errors.Is(err, records.ErrLimit) {
				t.Errorf("%s, %s: batch %d: %v", who, name, n, err)
			}
			if err := use.read(ordinary); err != nil {
				t.Errorf("%s, %s: an ordinary batch needs Budget: %v", who, name, err)
			}
			use.release()
			if err := use.read(batch); err != nil {
				t.Errorf("%s, %s: after Release: %v", who, name, err)
			}
			*use.budget = math.MaxInt
			for range 5 {
				if err := use.read(batch); err != nil {
					t.Errorf("%s, %s: with the largest Budget: %v", who, name, err)
				}
			}
		}
	}
}

func TestStrictReaderAcceptsAllThatKafkaWrote(t *testing.T) {
	r := records.Reader{Strict: true}
	for _, x := range references(t) {
		r.Open(x.Bytes)
		if r.Skip(math.MaxInt); r.Err() != nil {
			t.Fatalf("%.50x: %v", []byte(x.Bytes), r.Err())
		}
		r.Release()
	}
}

// A field of 16 MiB or more is prefetched, whatever its batches claim.
func TestLargeFieldsAreReadLikeSmallOnes(t *testing.T) {
	piece := slices.Concat(
		rawBatch(0, 3, bytes.Repeat(largeRecord(make([]byte, 500)), 3)),
		rawBatch(0, 2000, bytes.Repeat(largeRecord(make([]byte, 500)), 2000)),
		rawBatch(0, 0, nil), rawBatch(0, -1, make([]byte, 500)), rawMessage(1, 0, 7, make([]byte, 500)))
	var r records.Reader
	read, failed := 0, 0
	for r.Open(bytes.Repeat(piece, 17)); ; {
		if r.Next() {
			read += len(r.Record().Value())
		} else if r.Err() != nil {
			failed++
		} else {
			break
		}
	}
	if read != 17*2004*500 || failed != 17 {
		t.Errorf("read %d bytes of values, with %d errors", read, failed)
	}
}
