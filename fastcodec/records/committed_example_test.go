package records_test

import (
	"cmp"
	"fmt"
	"log"
	"math"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Read only committed records, from the response to a Fetch request with IsolationLevel 1.
func Example_readCommitted() {
	const version = 12
	var resp fetch.Response
	if err := resp.Parse(fetchTransactions(version), version); err != nil {
		log.Fatal(err)
	}
	for p := range resp.Partitions() {
		next, err := readCommitted(p, 0, func(x records.Record) {
			fmt.Printf("%d: %s\n", x.Offset(), x.Value())
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("continue at", next)
	}
	// Output:
	// 2: second attempt
	// continue at 4
}

// readCommitted calls use for the committed records from offset on. It returns the offset to fetch next.
func readCommitted(p fetch.ResponsePartition, offset int64, use func(records.Record)) (int64, error) {
	if err := p.ErrorCode().Err(); err != nil {
		return offset, err
	}
	pending := slices.SortedFunc(p.AbortedTransactions().All(), func(a, b fetch.ResponseAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset(), b.FirstOffset())
	})
	aborted := map[int64]bool{} // by producer id, from the first offset to the abort marker
	r := records.Reader{Budget: math.MaxInt}
	defer r.Release()
	batches := records.Batches(p.Records())
	for batches.Next() {
		batch := batches.Batch()
		for ; len(pending) > 0 && pending[0].FirstOffset() <= batch.LastOffset(); pending = pending[1:] {
			aborted[pending[0].ProducerID()] = true
		}
		if err := r.OpenChecked(batch); err != nil {
			return offset, err
		}
		skip := batch.Transactional() && aborted[batch.ProducerID()]
		for r.Next() {
			if x := r.Record(); batch.Control() {
				if _, marker, ok := records.ParseControlKey(x.Key()); ok && marker == records.ControlAbort {
					delete(aborted, batch.ProducerID())
				}
			} else if !skip && x.Offset() >= offset {
				use(x)
			}
		}
		r.Release() // the next batch gets a new budget
		offset = max(offset, batch.NextOffset())
	}
	return offset, batches.Err()
}

// fetchTransactions returns the body of a response in which a producer aborts one transaction,
// and commits the next.
func fetchTransactions(version int16) []byte {
	const producer, now = 7, 1790000000000
	var b records.Builder
	defer b.Release()
	finish := func() {
		if _, err := b.Finish(); err != nil {
			log.Fatal(err)
		}
	}
	transaction := func(offset int64, value string, end records.ControlType) {
		h := records.NewBatchHeader()
		h.BaseOffset, h.ProducerID, h.ProducerEpoch = offset, producer, 0
		h.Attributes |= records.TransactionalBit
		b.Begin(h)
		b.Append(now, nil, []byte(value))
		finish()
		h.BaseOffset++
		h.Attributes |= records.ControlBit
		b.Begin(h)
		b.AppendEndTxn(now, end, 0)
		finish()
	}
	transaction(0, "first attempt", records.ControlAbort)
	transaction(2, "second attempt", records.ControlCommit)

	resp := fetch.NewResponseData()
	p := resp.AddPartition([]byte("orders"), fastcodec.UUID{}, 0)
	p.HighWatermark, p.LastStableOffset, p.Records = 4, 4, b.Bytes()
	p.AbortedTransactions = []fetch.ResponseAbortedTransactionData{{ProducerID: producer, FirstOffset: 0}}
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
