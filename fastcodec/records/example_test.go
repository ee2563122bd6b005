package records_test

import (
	"bytes"
	"fmt"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// exampleField returns a records field for the examples.
func exampleField() []byte {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.BaseOffset = 100
	h.Attributes = h.Attributes.WithCodec(records.Zstd)
	b.Begin(h)
	b.Append(1700000000000, []byte("order-1"), []byte("paid"), records.Header{Key: []byte("by"), Value: []byte("card")})
	b.Append(1700000000005, []byte("order-2"), nil)
	batch, err := b.Finish()
	if err != nil {
		panic(err)
	}
	return bytes.Clone(batch)
}

func Example() {
	field := exampleField()

	// A consumer must read batches however well they compress. A proxy keeps the default Budget.
	r := records.Reader{Budget: math.MaxInt}
	defer r.Release()
	for r.Open(field); r.Next(); {
		x := r.Record()
		fmt.Printf("%d: %s = %s\n", x.Offset(), x.Key(), x.Value())
		for key, value := range x.Headers().All() {
			fmt.Printf("  %s: %s\n", key, value)
		}
	}
	if err := r.Err(); err != nil {
		fmt.Println(err)
	}
	// Output:
	// 100: order-1 = paid
	//   by: card
	// 101: order-2 =
}

func ExampleBatches() {
	field := exampleField()
	field = append(field, field[:30]...) // Fetch responses may end with an incomplete batch

	batches := records.Batches(field)
	for batches.Next() {
		b := batches.Batch()
		fmt.Println(b.Count(), "records from offset", b.BaseOffset(), "on, codec", b.Codec())
	}
	if err := batches.Err(); err != nil {
		fmt.Println(err)
	}
	fmt.Println("next offset", batches.NextOffset(), "and", batches.Remaining(), "more bytes")
	// Output:
	// 2 records from offset 100 on, codec zstd
	// next offset 102 and 30 more bytes
}

func ExampleBuilder() {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(1700000000000, []byte("key"), []byte("value"))
	batch, err := b.Finish() // valid until Release
	fmt.Println(len(batch), "bytes", err)
	// Output: 76 bytes <nil>
}

func ExampleMapper() {
	var m records.Mapper
	defer m.Release()
	out, changed, err := m.Map(nil, exampleField(), func(r records.Record, e *records.Edit) (keep bool) {
		e.ReplaceValue([]byte("****"))
		return r.Value() != nil
	})
	fmt.Println(changed, err)

	var r records.Reader
	defer r.Release()
	for r.Open(out); r.Next(); {
		fmt.Printf("%d: %s = %s\n", r.Record().Offset(), r.Record().Key(), r.Record().Value())
	}
	// Output:
	// true <nil>
	// 100: order-1 = ****
}

// Control batches hold no data of clients, but notes of the brokers.
func ExampleParseControlKey() {
	var r records.Reader
	defer r.Release()
	var change records.LeaderChangeMessage
	for batches := records.Batches(leaderChange()); batches.Next(); {
		if !batches.Batch().Control() {
			continue
		}
		for r.OpenBatch(batches.Batch()); r.Next(); {
			_, t, _ := records.ParseControlKey(r.Record().Key())
			if t == records.ControlLeaderChange && change.Parse(r.Record().Value(), 0) == nil {
				fmt.Println(t, "to node", change.LeaderID())
			}
		}
	}
	// Output: leader change to node 3
}

// leaderChange returns a batch as the leader of a KRaft quorum writes it.
func leaderChange() []byte {
	leader := records.LeaderChangeMessageData{LeaderID: 3}
	value, err := leader.AppendTo(nil, 0)
	if err != nil {
		panic(err)
	}
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes |= records.ControlBit
	b.Begin(h)
	b.Append(1700000000000, []byte{0, 0, 0, byte(records.ControlLeaderChange)}, value)
	batch, err := b.Finish()
	if err != nil {
		panic(err)
	}
	return bytes.Clone(batch)
}
