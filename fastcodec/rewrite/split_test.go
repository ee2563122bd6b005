package rewrite

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A load describes a produced batch. Each value has random bytes, which don't compress, and then zeros.
type load struct {
	codec         records.Codec
	count         int
	random, zeros int
	uneven        bool // only the first tenth of the records has random bytes
}

func (l load) batch(t *testing.T) []byte {
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(l.codec)
	b.Begin(h)
	source := rand.NewChaCha8([32]byte{})
	for i := range l.count {
		value := make([]byte, l.random+l.zeros)
		if !l.uneven || i < l.count/10 {
			source.Read(value[:l.random])
		}
		b.Append(int64(5000+i%7*1000), fmt.Append(nil, i), value)
	}
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// padding returns edits that add a header of 30 random bytes to the records of "orders".
func padding() Edits {
	source, key, value := rand.NewChaCha8([32]byte{1}), []byte("padding"), make([]byte, 30)
	edits := ofOrders(func(_ records.Record, e *records.Edit) {
		source.Read(value)
		e.AddHeader(key, value)
	})
	edits.Topics = Prefix("a.")
	return edits
}

// producing returns a request with a partition of "orders" per batch. The topic "others" has the first batch too.
func producing(t *testing.T, acks int16, batches ...[]byte) []byte {
	req := produce.RequestData{Acks: acks, TimeoutMs: 1234}
	for i, batch := range batches {
		req.AddPartition([]byte("orders"), fastcodec.UUID{}, int32(i)).Records = batch
	}
	req.AddPartition([]byte("others"), fastcodec.UUID{}, 0).Records = batches[0]
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 9}, &req)
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

// piecesIn returns the batches in a sequence of requests, by topic and partition.
func piecesIn(t *testing.T, frames []byte, acks int16) map[string][][]byte {
	all := map[string][][]byte{}
	for len(frames) > 0 {
		frame := frames[:fastcodec.SizePrefix+binary.BigEndian.Uint32(frames)]
		frames = frames[len(frame):]
		var req produce.Request
		if err := req.Parse(frame[bodyOf(t, frame, fastcodec.Produce, 9, false):], 9); err != nil || req.Acks() != acks || req.TimeoutMs() != 1234 {
			t.Fatalf("acks %d, timeout %d, %v", req.Acks(), req.TimeoutMs(), err)
		}
		for p := range req.Partitions() {
			name := fmt.Sprintf("%s/%d", p.Topic(), p.Partition())
			all[name] = append(all[name], p.Records())
		}
	}
	return all
}

// accepted describes the records of batches that Kafka would accept, without their headers.
func accepted(t *testing.T, headers int, batches ...[]byte) (all []string) {
	var r records.Reader
	defer r.Release()
	for _, batch := range batches {
		if err := r.OpenProduced(batch, 9); err != nil {
			t.Fatal(err)
		}
		for r.Next() {
			x := r.Record()
			if x.Headers().Len() != headers {
				t.Fatalf("a record has %d headers, want %d", x.Headers().Len(), headers)
			}
			all = append(all, fmt.Sprintf("%v %d %s %s", r.Batch().Codec(), x.Timestamp(), x.Key(), x.Value()))
		}
	}
	return all
}

func TestEnlargedBatchWithoutAcksIsSplitToTheSizeSent(t *testing.T) {
	loads := []struct {
		load
		fewest, most int // pieces
	}{
		{load{codec: records.None, count: 4000, random: 50}, 2, 2},
		{load{codec: records.None, count: 250, random: 50}, 1, 1},
		{load{codec: records.None, count: 1, random: 500_000}, 1, 1},
		{load{codec: records.None, count: 1200, random: 40}, 2, 2},
		{load{codec: records.Zstd, count: 4000, random: 30, zeros: 500}, 2, 4},
		{load{codec: records.Snappy, count: 1000, random: 200}, 2, 2},
		{load{codec: records.LZ4, count: 2000, random: 400, uneven: true}, 2, 20},
	}
	var batches [][]byte
	for _, l := range loads {
		batches = append(batches, l.batch(t))
	}
	for _, acks := range []int16{0, 1} {
		out, _, err := compiledByName(t, padding()).Request([]byte("before"), producing(t, acks, batches...), nil)
		out, kept := bytes.CutPrefix(out, []byte("before"))
		if err != nil || !kept {
			t.Fatal(err, kept)
		}
		all := piecesIn(t, out, acks)
		if !slices.EqualFunc(all["a.others/0"], batches[:1], bytes.Equal) {
			t.Errorf("acks %d: a batch without edits has changed", acks)
		}
		for i, l := range loads {
			pieces := all[fmt.Sprint("a.orders/", i)]
			if acks != 0 {
				l.fewest, l.most = 1, 1
			}
			if len(pieces) < l.fewest || len(pieces) > l.most {
				t.Errorf("acks %d, %+v: %d pieces", acks, l, len(pieces))
			}
			if !slices.Equal(accepted(t, 1, pieces...), accepted(t, 0, batches[i])) {
				t.Errorf("acks %d, %+v: the records differ", acks, l)
			}
			for _, piece := range pieces {
				if len(pieces) > 1 && len(piece) > max(len(batches[i]), 64<<10) {
					t.Errorf("%+v: a piece has %d bytes, and the producer has sent %d", l, len(piece), len(batches[i]))
				}
			}
		}
	}
}

func TestSplittingAllocatesNothing(t *testing.T) {
	if raceEnabled || life.Debug {
		t.Skip("the race detector drops from pools at random")
	}
	r, frame := compiledByName(t, padding()), producing(t, 0, load{count: 4000, random: 50}.batch(t))
	var out []byte
	var err error
	n := testenv.Allocations(5, func() { out, _, err = r.Request(out[:0], frame, nil) })
	if pieces := len(piecesIn(t, out, 0)["a.orders/0"]); n != 0 || err != nil || pieces != 2 {
		t.Errorf("%d allocations for %d pieces, %v", n, pieces, err)
	}
}

func TestPiecesKeepRawSnappy(t *testing.T) {
	plain := load{codec: records.None, count: 1000, random: 200}.batch(t)
	b := append(bytes.Clone(plain[:61]), s2.EncodeSnappy(nil, plain[61:])...)
	b[22] |= 2
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	for _, acks := range []int16{1, 0} {
		out, _, err := compiledByName(t, padding()).Request(nil, producing(t, acks, b), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range piecesIn(t, out, acks)["a.orders/0"] {
			if bytes.HasPrefix(p[61:], []byte("\x82SNAPPY")) {
				t.Errorf("acks %d: raw snappy of %d bytes became xerial", acks, len(b))
			}
		}
	}
}
