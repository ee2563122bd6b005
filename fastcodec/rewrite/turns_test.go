package rewrite

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// zerosBatch returns a batch at offset 0 that expands from very little to a value of a size.
func zerosBatch(t *testing.T, size int) []byte {
	t.Helper()
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = records.Attributes(records.Zstd)
	b.Begin(h)
	b.Append(1, nil, make([]byte, size))
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// atOffsets returns a copy of a batch for each offset.
func atOffsets(batch []byte, offsets []int64) (logs [][]byte) {
	for _, offset := range offsets {
		logs = append(logs, append(binary.BigEndian.AppendUint64(nil, uint64(offset)), batch[8:]...))
	}
	return logs
}

// advance moves on the offsets of the partitions that have records.
func advance(offsets []int64, fields [][]byte) {
	for p, field := range fields {
		if len(field) > 0 {
			offsets[p]++
		}
	}
}

func onlyRead(records.Record, *records.Edit) {}

// The budget and the reserve hold 321 of the 400 batches.
func TestPartitionsTakeTurnsAtTheReserve(t *testing.T) {
	batch := zerosBatch(t, 1<<20)
	for _, version := range []int16{2, 13} {
		r, next := compiled(t, ofOrders(onlyRead), false), make([]int64, 400)
		for round := range int64(2) {
			for range 2 {
				frame := withRecords(t, fastcodec.Fetch, version, atOffsets(batch, next), nil)
				advance(next, fieldsOf(t, fetchWithin(t, r, version, 50<<20, frame), version))
			}
			if slices.Min(next) <= round {
				t.Fatalf("v%d: partition %d has waited for two responses", version, slices.Index(next, round))
			}
		}
	}
}

// The reserve holds 257 of the 300 batches, and MaxBytes about 150 once they are edited.
func TestTurnsAtTheReserveAndAtMaxBytesStarveNoPartition(t *testing.T) {
	batch, noise := zerosBatch(t, 1<<20), make([]byte, 1000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	edits := ofOrders(func(_ records.Record, e *records.Edit) { e.ReplaceValue(noise) })
	edits.Records.Budget = 1
	r, next := compiled(t, edits, false), make([]int64, 300)
	for range 3 {
		frame := withRecords(t, fastcodec.Fetch, 12, atOffsets(batch, next), nil)
		advance(next, fieldsOf(t, fetchWithin(t, r, 12, 175_000, frame), 12))
	}
	if p := slices.Index(next, 0); p >= 0 {
		t.Errorf("partition %d has waited for three responses", p)
	}
}

func TestPartitionThatIsHiddenWhileItWaitsLeavesTheReserveToOthers(t *testing.T) {
	var edits Edits
	hides := false
	edits.Records.Budget = 1
	edits.Records.Response = func(Topic) func(records.Record, *records.Edit) { return onlyRead }
	edits.Topics.Response = func(name, _ []byte) ([]byte, Action) {
		if hides && string(name) == "others" {
			return nil, Hide
		}
		return nil, Keep
	}
	r, batch, next := compiled(t, edits, false), zerosBatch(t, 1<<20), make([]int64, 260)
	fetch := func(partitions int) [][]byte {
		frame := withRecords(t, fastcodec.Fetch, 12, atOffsets(batch, next[:partitions]), [][]byte{batch})
		return fieldsOf(t, fetchWithin(t, r, 12, 50<<20, frame), 12)
	}
	if fields := fetch(len(next)); len(fields[len(next)]) > 0 {
		t.Fatal("the last partition doesn't wait")
	}
	hides, next[0] = true, 1
	advance(next, fetch(1))
	advance(next, fetch(1))
	if next[0] == 1 {
		t.Error("the first partition still waits")
	}
}

func TestUsingTheReserveKeepsTheBrokersOrderForTheFirstCut(t *testing.T) {
	noise := make([]byte, 1000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	edits := ofOrders(func(_ records.Record, e *records.Edit) { e.ReplaceValue(noise) })
	edits.Records.Budget = 1
	next := make([]int64, 8)
	frame := withRecords(t, fastcodec.Fetch, 12, atOffsets(zerosBatch(t, 100_000), next), nil)
	advance(next, fieldsOf(t, fetchWithin(t, compiled(t, edits, false), 12, 4000, frame), 12))
	if want := []int64{1, 1, 1, 0, 0, 0, 0, 0}; !slices.Equal(next, want) {
		t.Errorf("the partitions are at %v, want %v", next, want)
	}
}
