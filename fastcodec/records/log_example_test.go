package records_test

import (
	"errors"
	"fmt"
	"log"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Store a producer's batch as a broker does. Producers send a base offset of 0, and some send
// a MaxTimestamp of -1, although retention and lookups by time need it. Consumers and followers
// use the leader epoch to detect truncation. For a topic with LogAppendTime, pass that type and
// the broker's time to SetMaxTimestamp.
func Example_appendProduced() {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(1790000000005, nil, []byte("paid"))
	b.Append(1790000000001, nil, []byte("shipped"))
	field, err := b.Finish()
	if err != nil {
		log.Fatal(err)
	}

	stored, err := appendProduced(nil, field, 12, 100, 3)
	if err != nil {
		log.Fatal(err)
	}
	batch, err := records.ParseBatch(stored)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(batch.BaseOffset(), batch.NextOffset(), batch.LeaderEpoch(), batch.MaxTimestamp())
	// Output: 100 102 3 1790000000005
}

// appendProduced checks the records of a Produce request of version 3 or later, and appends them
// to the log of a topic with CreateTime. offset is the log's next offset.
func appendProduced(log, field []byte, version int16, offset int64, epoch int32) ([]byte, error) {
	r := records.Reader{Budget: math.MaxInt}
	defer r.Release()
	if err := r.OpenProduced(field, version); err != nil {
		return log, err
	}
	largest := int64(-1)
	for r.Next() {
		largest = max(largest, r.Record().Timestamp())
	}
	longer := append(log, field...)
	batch, err := records.ParseBatch(longer[len(log):])
	if err != nil {
		return log, err
	}
	err = errors.Join(batch.SetBaseOffset(offset), batch.SetLeaderEpoch(epoch),
		batch.SetMaxTimestamp(records.CreateTime, largest))
	if err != nil {
		return log, err
	}
	return longer[:len(log)+batch.Size()], nil // without an incomplete batch after it
}
