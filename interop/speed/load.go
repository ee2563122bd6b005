//go:build linux

// The requests.

package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const partitions = 4

// tenantPrefix is the prefix that the policy "tenant" adds to the names of topics.
const tenantPrefix = "tenant."

var errShape = errors.New("the response doesn't have exactly one partition")

// load is the traffic of a row, to a topic of its own.
type load struct {
	row
	batches  []batch
	direct   *kgo.Client
	topic    kadm.CreateTopicResponse
	produced atomic.Int64 // records
}

// newLoad creates the topic, and waits until it takes records.
func newLoad(ctx context.Context, w row, broker string) (l *load, err error) {
	l = &load{row: w}
	if l.batches, err = newBatches(w); err != nil {
		return nil, err
	}
	if l.direct, err = kgo.NewClient(kgo.SeedBrokers(broker)); err != nil {
		return nil, err
	}
	config := map[string]*string{"file.delete.delay.ms": new("0")}
	name := fmt.Sprint("speed-", time.Now().UnixMilli())
	if w.policy == "tenant" {
		name = tenantPrefix + name
	}
	l.topic, err = kadm.NewClient(l.direct).CreateTopic(ctx, partitions, 1, config, name)
	for p := int32(0); p < partitions && err == nil; p++ {
		err = retry(ctx, func() error {
			_, err := l.produce(ctx, l.direct.SeedBrokers()[0], name, p, l.batches[0])
			return err
		})
	}
	if err != nil {
		l.direct.Close()
		return nil, err
	}
	return l, nil
}

// finish checks that the broker has as many records as were produced, and deletes them.
func (l *load) finish(ctx context.Context) error {
	var stored int64
	for p := range int32(partitions) {
		got, err := l.fetch(ctx, l.direct.SeedBrokers()[0], p, 0)
		if err != nil {
			return err
		}
		stored += got.HighWatermark
	}
	if want := l.produced.Load(); stored != want {
		return fmt.Errorf("the broker has %d records, want %d", stored, want)
	}
	_, err := kadm.NewClient(l.direct).DeleteTopic(ctx, l.topic.Topic)
	return err
}

// turn produces batches through a proxy, fetches them, and then compares their records.
func (l *load) turn(ctx context.Context, s *side, atOnce int) error {
	offsets := make([]int64, l.conns*l.each)
	topic := l.topic.Topic
	if s.dir != "" { // HAProxy adds no prefix
		topic = strings.TrimPrefix(topic, tenantPrefix)
	}
	err := l.timed(s, &s.produce, atOnce, func(via *kgo.Broker, partition int32, i int) (err error) {
		offsets[i], err = l.produce(ctx, via, topic, partition, l.batches[i%len(l.batches)])
		return err
	})
	if err != nil || l.onlyProduce {
		return err
	}
	fetched := make([]*kmsg.FetchResponseTopicPartition, len(offsets))
	err = l.timed(s, &s.fetch, atOnce, func(via *kgo.Broker, partition int32, i int) (err error) {
		fetched[i], err = l.fetch(ctx, via, partition, offsets[i])
		return err
	})
	for i := 0; i < len(fetched) && err == nil; i++ {
		err = l.batches[i%len(l.batches)].check(fetched[i], l.policy == "header" && s.dir != "")
	}
	return err
}

// timed makes the requests of a turn and adds their costs to c. At most atOnce connections are
// busy, each with one request in flight.
func (l *load) timed(s *side, c *costs, atOnce int, request func(via *kgo.Broker, partition int32, i int) error) error {
	latencies, errs := make([]time.Duration, l.conns*l.each), make([]error, l.conns)
	before, err := s.cpu()
	if err != nil {
		return err
	}
	var all sync.WaitGroup
	busy := make(chan struct{}, atOnce)
	for n, via := range s.client.SeedBrokers() {
		busy <- struct{}{}
		all.Go(func() {
			for i := n * l.each; i < (n+1)*l.each && errs[n] == nil; i++ {
				begun := time.Now()
				errs[n] = request(via, int32(n%partitions), i)
				latencies[i] = time.Since(begun)
			}
			<-busy
		})
	}
	all.Wait()
	after, err := s.cpu()
	*c = append(*c, cost{after - before, latencies})
	return cmp.Or(append(errs, err)...)
}

// produce stores a batch and returns its offset.
func (l *load) produce(ctx context.Context, via *kgo.Broker, topic string, partition int32, b batch) (int64, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 30_000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: l.topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b.wire}}}}
	resp, err := req.RequestWith(ctx, via)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, fmt.Errorf("producing: %w", cmp.Or(err, errShape))
	}
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode == 0 {
		l.produced.Add(int64(len(b.values)))
	}
	return p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
}

// fetch gets one batch, like a consumer that keeps up.
func (l *load) fetch(ctx context.Context, via *kgo.Broker, partition int32, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: l.topic.Topic, TopicID: l.topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, via)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("fetching: %w", cmp.Or(err, errShape))
	}
	got := &resp.Topics[0].Partitions[0]
	return got, kerr.ErrorForCode(got.ErrorCode)
}

// ping asks for the metadata of all topics, as a client does first.
func ping(ctx context.Context, via *kgo.Broker) error {
	_, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, via)
	return err
}

// retry calls try until it succeeds, for up to a minute.
func retry(ctx context.Context, try func() error) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if err := try(); err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}
