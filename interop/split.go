// The part "split": the code of docs/embedding.md between made-up requests and real brokers.

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/examples/embedding"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const splitPartitions, splitRounds = 6, 200

// splitTopics are written to, except the first: it is filtered out of each request.
var splitTopics = []string{"split-denied", "split-public", "split-salaries", "split-orders", "split-clicks"}

type topicPartition struct {
	topic     string
	partition int32
}

// recordValues has the values of each partition, by offset.
type recordValues map[topicPartition][]string

// router splits requests by leader, and merges the responses. It reuses all its structs.
type router struct {
	ctx     context.Context
	random  *rand.Rand
	brokers [nodes]*client.Conn
	names   fastcodec.TopicNames
	ids     map[string]fastcodec.UUID
	leaders map[topicPartition]int

	write, filtered produce.RequestData
	writes          [nodes]produce.RequestData
	produced        produce.ResponseData
	read            fetch.RequestData
	reads           [nodes]fetch.RequestData
	fetched         fetch.ResponseData

	sent, received recordValues
}

func (x *interop) splitAndMerge() error {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Minute)
	defer cancel()
	r := &router{ctx: ctx, random: rand.New(rand.NewPCG(1, 2)), sent: recordValues{}, received: recordValues{}}
	if err := r.createTopics(x.cluster); err != nil {
		return err
	}
	for i, address := range x.cluster.addresses(brokerPort) {
		c, err := client.Dial(ctx, address, client.Options{})
		if err != nil {
			return err
		}
		defer c.Close()
		r.brokers[i] = c
	}
	for round := range int16(splitRounds) { // the versions have names or ids, in both encodings
		if err := errors.Join(r.produce(7+round%7), r.fetch(11+round%6, r.somePartitions())); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
	}
	if err := r.fetch(12, slices.Collect(maps.Keys(r.leaders))); err != nil {
		return err
	}
	if !maps.EqualFunc(r.sent, r.received, slices.Equal) {
		return errors.New("the merged Fetch responses have other records than were sent")
	}
	count, err := r.compareWithConsumer(x.cluster)
	if err == nil {
		fmt.Printf("split: %d Produce and Fetch requests each over %d brokers; %d records, each once in its partition, %.0f s\n", splitRounds, nodes, count, time.Since(begun).Seconds())
	}
	return err
}

// createTopics creates the topics, and waits until their leaders answer.
func (r *router) createTopics(c *cluster) error {
	admin, err := c.admin()
	if err != nil {
		return err
	}
	defer admin.Close()
	created, err := admin.CreateTopics(r.ctx, splitPartitions, 1, nil, splitTopics...)
	if err = errors.Join(err, created.Error()); err != nil {
		return err
	}
	r.ids, r.leaders = map[string]fastcodec.UUID{}, map[topicPartition]int{}
	for ; r.ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		ends, listErr := admin.ListEndOffsets(r.ctx, splitTopics...)
		topics, topicsErr := admin.ListTopics(r.ctx, splitTopics...)
		if err = errors.Join(listErr, ends.Error(), topicsErr, topics.Error()); err != nil {
			continue
		}
		for name, t := range topics {
			r.ids[name] = fastcodec.UUIDFrom(t.ID)
			r.names.Learn([]byte(name), r.ids[name])
			for _, p := range t.Partitions {
				r.leaders[topicPartition{name, p.Partition}] = int(p.Leader) - 1
			}
		}
		if used := slices.Compact(slices.Sorted(maps.Values(r.leaders))); len(used) != nodes || used[0] < 0 {
			return fmt.Errorf("the leaders are at %v, want all %d brokers", used, nodes)
		}
		return nil
	}
	return errors.Join(err, r.ctx.Err())
}

func (r *router) key(topic []byte, id fastcodec.UUID, partition int32) topicPartition {
	return topicPartition{r.names.Name(topic, id), partition}
}

func (r *router) leader(topic []byte, id fastcodec.UUID, partition int32) int {
	return r.leaders[r.key(topic, id, partition)]
}

func (r *router) somePartitions() (some []topicPartition) {
	for _, t := range r.random.Perm(len(splitTopics))[:1+r.random.IntN(len(splitTopics))] {
		for _, p := range r.random.Perm(splitPartitions)[:1+r.random.IntN(splitPartitions)] {
			some = append(some, topicPartition{splitTopics[t], int32(p)})
		}
	}
	return some
}

// transmit writes a struct and parses the result, as its receiver would.
func transmit(to fastcodec.Message, from fastcodec.Appender, version int16) error {
	body, err := from.AppendTo(nil, version)
	if err != nil {
		return err
	}
	return to.Parse(body, version)
}

// newProduce fills r.write, and returns the offsets that the response must have.
func (r *router) newProduce() (map[topicPartition]int64, error) {
	var b records.Builder
	defer b.Release()
	offsets := map[topicPartition]int64{}
	r.write.Reset()
	r.write.Acks, r.write.TimeoutMs = -1, 30000
	for _, p := range r.somePartitions() {
		values := r.sent[p]
		b.Begin(records.NewBatchHeader())
		for range 1 + r.random.IntN(8) {
			value := fmt.Sprintf("%v %*d", p, r.random.IntN(2000), len(values))
			b.Append(time.Now().UnixMilli(), nil, []byte(value))
			values = append(values, value)
		}
		batch, err := b.Finish()
		if err != nil {
			return nil, err
		}
		r.write.AddPartition([]byte(p.topic), r.ids[p.topic], p.partition).Records = slices.Clone(batch)
		if p.topic != splitTopics[0] {
			offsets[p], r.sent[p] = int64(len(r.sent[p])), values
		}
	}
	return offsets, nil
}

func (r *router) produce(version int16) error {
	var req produce.Request
	want, err := r.newProduce()
	if err = errors.Join(err, transmit(&req, &r.write, version)); err != nil {
		return err
	}
	req.CopyTo(&r.filtered)
	kept := r.filtered.Topics[:0]
	for _, t := range r.filtered.Topics {
		if r.names.Name(t.Topic, t.TopicID) != splitTopics[0] {
			kept = append(kept, t)
		}
	}
	r.filtered.Topics = kept
	if err := transmit(&req, &r.filtered, version); err != nil {
		return err
	}
	embedding.SplitProduce(r.writes[:], &req, r.leader)
	r.produced.Reset()
	for i, broker := range r.brokers {
		if len(r.writes[i].Topics) == 0 {
			continue
		}
		var resp produce.Response
		if err := broker.DoVersion(r.ctx, version, &r.writes[i], &resp); err != nil {
			return err
		}
		embedding.MergeProduce(&r.produced, &resp)
	}
	var merged produce.Response
	if err := transmit(&merged, &r.produced, version); err != nil {
		return err
	}
	got := map[topicPartition]int64{}
	for p := range merged.Partitions() {
		got[r.key(p.Topic(), p.TopicID(), p.Partition())] = p.BaseOffset()
		err = errors.Join(err, p.ErrorCode().Err())
	}
	if err == nil && (!maps.Equal(got, want) || merged.Topics().Len() != len(kept)) {
		err = fmt.Errorf("offsets %v in %d topics, want %v in %d", got, merged.Topics().Len(), want, len(kept))
	}
	return err
}

func (r *router) fetch(version int16, partitions []topicPartition) error {
	topics := map[string]bool{}
	r.read.Reset()
	for _, p := range partitions {
		asked := r.read.AddPartition([]byte(p.topic), r.ids[p.topic], p.partition)
		asked.FetchOffset, asked.PartitionMaxBytes, topics[p.topic] = int64(len(r.received[p])), 1<<20, true
	}
	var req fetch.Request
	if err := transmit(&req, &r.read, version); err != nil {
		return err
	}
	embedding.SplitFetch(r.reads[:], &req, r.leader)
	r.fetched.Reset()
	for i, broker := range r.brokers {
		if len(r.reads[i].Topics) == 0 {
			continue
		}
		var resp fetch.Response
		if err := broker.DoVersion(r.ctx, version, &r.reads[i], &resp); err != nil {
			return err
		}
		embedding.MergeFetch(&r.fetched, &resp)
	}
	var merged fetch.Response
	if err := transmit(&merged, &r.fetched, version); err != nil {
		return err
	}
	var reader records.Reader
	defer reader.Release()
	count, err := 0, merged.ErrorCode().Err()
	for p := range merged.Partitions() {
		key := r.key(p.Topic(), p.TopicID(), p.Partition())
		for reader.Open(p.Records()); reader.Next(); {
			r.received[key] = append(r.received[key], string(reader.Record().Value()))
		}
		count, err = count+1, errors.Join(err, p.ErrorCode().Err(), reader.Err())
	}
	if err == nil && (count != len(partitions) || merged.Topics().Len() != len(topics)) {
		err = fmt.Errorf("fetched %d partitions in %d topics, want %d in %d", count, merged.Topics().Len(), len(partitions), len(topics))
	}
	return err
}

// compareWithConsumer reads the topics with franz-go, and returns the number of records.
func (r *router) compareWithConsumer(c *cluster) (count int, err error) {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.addresses(brokerPort)...), kgo.ConsumeTopics(splitTopics...))
	if err != nil {
		return 0, err
	}
	defer consumer.Close()
	for _, values := range r.sent {
		count += len(values)
	}
	stored := recordValues{}
	for left := count; left > 0; {
		fetches := consumer.PollFetches(r.ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		for _, record := range fetches.Records() {
			key := topicPartition{record.Topic, record.Partition}
			stored[key], left = append(stored[key], string(record.Value)), left-1
		}
	}
	if !maps.EqualFunc(r.sent, stored, slices.Equal) {
		return 0, errors.New("franz-go reads other records than were sent")
	}
	return count, nil
}
