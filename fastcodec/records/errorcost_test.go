package records_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// The last bytes of gzip data claim its size.
func TestGzipAllocatesNoSizeThatItDoesNotReach(t *testing.T) {
	value := make([]byte, 260_000)
	rand.NewChaCha8([32]byte{}).Read(value)
	batch := rawBatch(records.Attributes(records.Gzip), 1, append(zip(t, value), "tail"...))
	var before, after runtime.MemStats
	var r records.Reader
	defer r.Release()
	runtime.ReadMemStats(&before)
	r.Open(batch)
	r.Next()
	runtime.ReadMemStats(&after)
	if n := (after.TotalAlloc - before.TotalAlloc) >> 20; n > 4 || !errors.Is(r.Err(), records.ErrCompressed) {
		t.Errorf("allocated %d MB: %v", n, r.Err())
	}
}

func TestBudgetCountsLZ4BlocksThatFailAtTheirEnd(t *testing.T) {
	// A frame with blocks of 4 MB, and one block: a byte, a match of 3 MB, and literals that are missing.
	block := append(append([]byte{0x1f, 0, 1, 0}, bytes.Repeat([]byte{0xff}, 12_000)...), 0, 0xe0)
	frame := append([]byte{0x04, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73, byte(len(block)), byte(len(block) >> 8), 0, 0}, block...)
	batch := rawBatch(records.Attributes(records.LZ4), 1, append(frame, 0, 0, 0, 0))
	r := records.Reader{Budget: 8 << 20}
	defer r.Release()
	for i := range 5 {
		r.Open(batch)
		r.Next()
		if i == 0 && !errors.Is(r.Err(), records.ErrCompressed) || i == 4 && !errors.Is(r.Err(), records.ErrLimit) {
			t.Errorf("batch %d: %v", i, r.Err())
		}
	}
}

func TestGzipGrowsThroughThePool(t *testing.T) {
	value := bytes.Repeat([]byte("0123456789"), 1_200_000)
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes = records.Attributes(records.Gzip)
	b.Begin(h)
	b.Append(1, nil, value)
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	read := func() {
		var r records.Reader
		defer r.Release()
		r.Open(batch)
		if !r.Next() || !bytes.Equal(r.Record().Value(), value) {
			t.Fatal("another value:", r.Err())
		}
	}
	read()
	if n := testenv.Allocations(3, read); n > 0 && !testenv.Race && !life.Debug {
		t.Errorf("%v allocations", n)
	}
}

// The first batch expands to 3 MB, and claims 16 MB.
func TestBudgetCountsWhatGzipAllocatesOnTheWay(t *testing.T) {
	data := zip(t, make([]byte, 3<<20))
	data = append(data, make([]byte, 20_000)...) // so that the claim is possible
	batch := rawBatch(records.Attributes(records.Gzip), 1, binary.LittleEndian.AppendUint32(data, 16<<20-1))
	runtime.GC()
	runtime.GC() // empties the pools
	r := records.Reader{Budget: 40 << 20}
	defer r.Release()
	r.Open(batch)
	r.Next()
	r.Open(rawBatch(records.Attributes(records.Gzip), 1, zip(t, make([]byte, 30<<20))))
	r.Next()
	if !errors.Is(r.Err(), records.ErrLimit) {
		t.Errorf("30 MB after 16 MB, with a budget of 40 MB: %v", r.Err())
	}
}
