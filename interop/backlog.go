// The part backlog: consumers at their defaults catch up through edits that change the size of responses.

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// With 1 MiB each, the partitions just fill a response of 50 MiB, and need three responses. Of more partitions, the
// broker itself would keep the last ones from librdkafka until the first have ended.
const (
	backlogPartitions = 50
	backlogValueSize  = 2000
)

// backlogTransactions are those of each partition.
var backlogTransactions = []struct {
	records   int
	committed bool
}{{400, true}, {150, false}, {300, true}, {50, false}, {401, true}}

// A backlogRecord is what a consumer is compared by.
type backlogRecord struct {
	offset int64
	crc    uint32 // of the value
}

// storedRecord is a record of the backlog.
type storedRecord struct {
	offset    int64
	value     []byte
	committed bool
}

// backlogEdit is an edit, and what it makes of a value: nil if it drops the record.
type backlogEdit struct {
	name, topic string
	edit        func(records.Record, *records.Edit)
	want        func(value []byte) []byte
}

// isKept selects one record of ten by the number that its value begins with. It keeps runs, so that whole batches are emptied.
func isKept(value []byte) bool { return binary.BigEndian.Uint32(value)/10%10 == 0 }

var backlogEdits = []backlogEdit{
	{"triple", "backlog",
		func(r records.Record, e *records.Edit) { e.SetValue(bytes.Repeat(r.Value(), 3)) },
		func(v []byte) []byte { return slices.Concat(v, v, v) }},
	{"compress", "backlog-zstd",
		func(r records.Record, e *records.Edit) { e.SetValue(r.Value()) },
		func(v []byte) []byte { return v }},
	{"drop", "backlog",
		func(r records.Record, e *records.Edit) {
			if !isKept(r.Value()) {
				e.Drop()
			}
		},
		func(v []byte) []byte {
			if !isKept(v) {
				return nil
			}
			return v
		}},
}

func (x *interop) backlog() error {
	values, logs := backlogValues(), map[string][][]storedRecord{}
	var err error
	// The first batches of "backlog" don't all fit in a response once they are tripled.
	if logs["backlog"], err = x.produceBacklog("backlog", values, kgo.NoCompression(), 16_000, 900_000); err != nil {
		return err
	}
	if logs["backlog-zstd"], err = x.produceBacklog("backlog-zstd", values, kgo.ZstdCompression(), 16_000); err != nil {
		return err
	}
	for _, edit := range backlogEdits {
		if err := x.readBacklog(edit, logs[edit.topic]); err != nil {
			return fmt.Errorf("%s: %w", edit.name, err)
		}
	}
	return nil
}

// backlogValues returns the values of a partition. They are numbered, and zstd's fastest level compresses them less than its default.
func backlogValues() (values [][]byte) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, t := range backlogTransactions {
		for range t.records {
			v := binary.BigEndian.AppendUint32(nil, uint32(len(values)))
			for len(v) < backlogValueSize {
				v = binary.BigEndian.AppendUint64(v, random.Uint64())
				if random.IntN(3) == 0 {
					from := random.IntN(len(v) - 5)
					v = append(v, v[from:from+5]...)
				}
			}
			values = append(values, v[:backlogValueSize])
		}
	}
	return values
}

// produceBacklog fills a new topic and returns the records of each partition. The partitions take turns at the batch sizes.
func (x *interop) produceBacklog(topic string, values [][]byte, codec kgo.CompressionCodec, batchSizes ...int32) ([][]storedRecord, error) {
	a, err := x.cluster.admin()
	if err != nil {
		return nil, err
	}
	defer a.Close()
	if _, err := a.CreateTopic(x.ctx, backlogPartitions, 1, nil, topic); err != nil {
		return nil, err
	}
	logs := make([][]storedRecord, backlogPartitions)
	for first, size := range batchSizes {
		c, err := kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.DefaultProduceTopic(topic),
			kgo.TransactionalID(fmt.Sprint(topic, size)), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
			kgo.MaxBufferedRecords(1<<20), kgo.ProducerBatchMaxBytes(size), kgo.ProducerBatchCompression(codec), kgo.MetadataMinAge(100*time.Millisecond))
		if err != nil {
			return nil, err
		}
		defer c.Close()
		rest := values
		for _, t := range backlogTransactions {
			var sent []*kgo.Record
			for p := first; p < backlogPartitions; p += len(batchSizes) {
				for _, v := range rest[:t.records] {
					sent = append(sent, &kgo.Record{Partition: int32(p), Value: v})
				}
			}
			if err := transact(x.ctx, c, sent, t.committed); err != nil {
				return nil, err
			}
			for _, r := range sent {
				logs[r.Partition] = append(logs[r.Partition], storedRecord{r.Offset, r.Value, t.committed})
			}
			rest = rest[t.records:]
		}
	}
	return logs, nil
}

// transact produces records in one transaction.
func transact(ctx context.Context, c *kgo.Client, sent []*kgo.Record, commit bool) error {
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	var first kgo.FirstErrPromise
	for _, r := range sent {
		c.Produce(ctx, r, first.Promise())
	}
	if err := c.Flush(ctx); err != nil {
		return err
	}
	if err := first.Err(); err != nil {
		return err
	}
	return c.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

// readBacklog has each client read a topic through an edit, with both isolation levels.
func (x *interop) readBacklog(edit backlogEdit, logs [][]storedRecord) error {
	var o proxy.Options
	var largest, excess atomic.Int64
	var edits proxy.Handler
	choose := func(rewrite.Topic) func(records.Record, *records.Edit) { return edit.edit }
	if edit.name == "triple" { // the other way to edit records
		edits.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) { r.EditRecords(choose) })
	} else {
		o.Edits.Records.Response = choose
	}
	o.Handler = proxy.Chain(measureFetches(&largest, &excess), &edits)
	s, err := x.startServer(o)
	if err != nil {
		return err
	}
	defer s.Close()
	for _, committed := range []bool{false, true} {
		want := edit.expected(logs, committed)
		for _, c := range x.backlogConsumers() {
			// kafka-go ignores aborted transactions, and fetches each partition on its own.
			alone := c.name == "kafka-go"
			if alone && (committed || edit.name != "drop") {
				continue
			}
			begun, check := time.Now(), newBacklogCheck(want, !alone)
			largest.Store(0)
			ctx, cancel := context.WithTimeout(x.ctx, 5*time.Minute)
			err := c.read(ctx, backlogRead{s.Addr().String(), edit.topic, committed, check.count}, check.add)
			cancel()
			if err == nil && (check.seen != check.count || excess.Load() > 0) {
				err = fmt.Errorf("got %d of %d records, and a response had %d bytes above MaxBytes", check.seen, check.count, excess.Load())
			}
			if err != nil {
				return fmt.Errorf("%s, read_committed %v: %w", c.name, committed, err)
			}
			fmt.Printf("backlog: %-8s %-10s read_committed %-5v %d records, at most %4.1f MiB per response, %.0f s\n",
				edit.name, c.name, committed, check.count, float64(largest.Load())/(1<<20), time.Since(begun).Seconds())
		}
	}
	return nil
}

// expected returns what a consumer must get of each partition.
func (edit backlogEdit) expected(logs [][]storedRecord, onlyCommitted bool) [][]backlogRecord {
	want := make([][]backlogRecord, len(logs))
	for p, log := range logs {
		for _, r := range log {
			if v := edit.want(r.value); v != nil && (r.committed || !onlyCommitted) {
				want[p] = append(want[p], backlogRecord{r.offset, crc32.ChecksumIEEE(v)})
			}
		}
	}
	return want
}

// measureFetches returns a Handler that notes the most bytes of records in a Fetch response, and any excess over MaxBytes.
// No batch of the backlog exceeds that by itself.
func measureFetches(largest, excess *atomic.Int64) *proxy.Handler {
	var h proxy.Handler
	h.HandleRequest(fastcodec.Fetch, func(r *proxy.Request) {
		var req fetch.Request
		if r.Parse(&req) == nil {
			r.Value = req.MaxBytes()
		}
	})
	h.HandleResponse(fastcodec.Fetch, func(r *proxy.Response) {
		var resp fetch.Response
		if r.Parse(&resp) != nil {
			return
		}
		var size int64
		for p := range resp.Partitions() {
			size += int64(len(p.Records()))
		}
		largest.Store(max(largest.Load(), size))
		if over := size - int64(r.Value.(int32)); over > 0 {
			excess.Store(over)
		}
	})
	return &h
}

// backlogCheck compares the records that a consumer gets with the expected ones.
type backlogCheck struct {
	mu          sync.Mutex
	want        [][]backlogRecord
	next        []int // index in want, per partition
	seen, count int
	fair        bool // each partition must advance before any ends
}

func newBacklogCheck(want [][]backlogRecord, fair bool) *backlogCheck {
	return &backlogCheck{want: want, next: make([]int, len(want)), count: len(slices.Concat(want...)), fair: fair}
}

func (c *backlogCheck) add(partition int32, got backlogRecord) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	rest := c.want[partition][c.next[partition]:]
	if len(rest) == 0 || got != rest[0] {
		return fmt.Errorf("partition %d: got %v, want %v", partition, got, rest[:min(1, len(rest))])
	}
	c.next[partition]++
	c.seen++
	if c.fair && len(rest) == 1 && slices.Contains(c.next, 0) {
		return fmt.Errorf("partition %d has ended before %d has advanced", partition, slices.Index(c.next, 0))
	}
	return nil
}
