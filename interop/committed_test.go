// The Example of package records for committed records, compared with franz-go.

package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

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

// TestBrokerCommittedRecords interleaves the transactions of three producers with plain records,
// and leaves one open. It reads from many offsets, with responses that end within transactions.
func TestBrokerCommittedRecords(t *testing.T) {
	address, topic := os.Getenv("KAFKAWIRE_BROKER"), "committed-"+kafkaID()
	if address == "" {
		t.Skip("needs a Kafka broker: set KAFKAWIRE_BROKER to its host:port")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	client := func(options ...kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.DefaultProduceTopic(topic))...)
		must(err)
		t.Cleanup(c.Close)
		return c
	}
	producers := []*kgo.Client{client()}
	_, err := kadm.NewClient(producers[0]).CreateTopic(ctx, 1, 1, nil, topic)
	must(err)
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		producers = append(producers, client(kgo.TransactionalID(fmt.Sprint(topic, i)), kgo.ProducerBatchCompression(codec)))
		must(producers[i+1].BeginTransaction())
	}
	random := rand.New(rand.NewPCG(1, 2))
	send := func(p *kgo.Client) (last int64) {
		all := make([]*kgo.Record, 1+random.IntN(5))
		for i := range all {
			all[i] = kgo.StringRecord(strings.Repeat(fmt.Sprint(random.Uint32()), 8))
		}
		must(p.ProduceSync(ctx, all...).FirstErr())
		return all[len(all)-1].Offset
	}
	end := func(p *kgo.Client) {
		must(p.EndTransaction(ctx, random.IntN(2) == 0))
		must(p.BeginTransaction())
	}
	for range 120 {
		i := random.IntN(len(producers))
		if send(producers[i]); i > 0 && random.IntN(2) == 0 {
			end(producers[i])
		}
	}
	for _, p := range producers[1:] {
		end(p)
	}
	last := send(producers[0])
	send(producers[1]) // stays open

	var theirs []string
	var offsets []int64
	consumer := client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for !slices.Contains(offsets, last) {
		fetches := consumer.PollFetches(ctx)
		must(fetches.Err())
		for _, r := range fetches.Records() {
			theirs, offsets = append(theirs, fmt.Sprint(r.Offset, " ", string(r.Value))), append(offsets, r.Offset)
		}
	}

	conn, err := net.Dial("tcp", address)
	must(err)
	defer conn.Close()
	frames, aborted := fastcodec.NewReader(conn, fastcodec.Limits{}), 0
	for from := int64(0); from <= last; from++ {
		var ours []string
		for offset := from; offset <= last; {
			must(ctx.Err())
			req := fetch.NewRequestData()
			req.IsolationLevel = 1
			asked := req.AddPartition([]byte(topic), fastcodec.UUID{}, 0)
			asked.FetchOffset, asked.PartitionMaxBytes = offset, 500<<random.IntN(9)
			out, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Fetch, Version: 12}, &req)
			must(err)
			_, err = conn.Write(out)
			must(err)
			frame, err := frames.Next()
			must(err)
			_, body, err := fastcodec.ParseResponse(frame.Payload(), fastcodec.Fetch, 12)
			must(err)
			var resp fetch.Response
			must(resp.Parse(body, 12))
			for p := range resp.Partitions() {
				aborted = max(aborted, p.AbortedTransactions().Len())
				offset, err = readCommitted(p, offset, func(r records.Record) { ours = append(ours, fmt.Sprint(r.Offset(), " ", string(r.Value()))) })
				must(err)
			}
			frame.Release()
		}
		if first, _ := slices.BinarySearch(offsets, from); !slices.Equal(ours, theirs[first:]) {
			t.Fatalf("from offset %d: %d records differ from franz-go's %d", from, len(ours), len(theirs[first:]))
		}
	}
	if t.Logf("%d of %d offsets are committed records; %d aborted transactions", len(theirs), last+1, aborted); aborted < 5 {
		t.Error("too few aborted transactions")
	}
}
