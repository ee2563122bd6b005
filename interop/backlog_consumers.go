// The consumers of the part backlog. Their limits and timeouts are the defaults.

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// backlogRead tells a consumer to read count records from the start of a topic's partitions.
type backlogRead struct {
	bootstrap, topic string
	committed        bool
	count            int
}

// A recordSink takes a consumer's records. Its error ends the consumer.
type recordSink = func(partition int32, r backlogRecord) error

type backlogConsumer struct {
	name string
	read func(context.Context, backlogRead, recordSink) error
}

// backlogConsumers returns the chosen clients, and kafka-go.
func (x *interop) backlogConsumers() []backlogConsumer {
	chosen := slices.DeleteFunc([]backlogConsumer{
		{"java", programBacklog(java(x.ctx, x.here, x.classpath, "-Xmx512m", "Backlog").Args...)},
		{"librdkafka", programBacklog(x.python, filepath.Join(x.here, "python", "backlog.py"))},
		{"franz", franzBacklog},
		{"sarama", saramaBacklog},
	}, func(c backlogConsumer) bool { return !slices.Contains(x.clients, c.name) })
	return append(chosen, backlogConsumer{"kafka-go", kafkaGoBacklog})
}

// programBacklog returns a consumer that runs a program, which prints the partition, offset and checksum of each record.
func programBacklog(args ...string) func(context.Context, backlogRead, recordSink) error {
	return func(ctx context.Context, read backlogRead, sink recordSink) error {
		isolation := "read_uncommitted"
		if read.committed {
			isolation = "read_committed"
		}
		var errs bytes.Buffer
		cmd := exec.CommandContext(ctx, args[0], slices.Concat(args[1:], []string{read.bootstrap, read.topic, fmt.Sprint(backlogPartitions), isolation, fmt.Sprint(read.count)})...)
		cmd.Stderr = &errs
		out, err := cmd.Output()
		for lines := bufio.NewScanner(bytes.NewReader(out)); lines.Scan(); {
			var partition int32
			var r backlogRecord
			if _, scanErr := fmt.Sscan(lines.Text(), &partition, &r.offset, &r.crc); scanErr != nil {
				return fmt.Errorf("line %q: %w", lines.Text(), errors.Join(scanErr, err))
			}
			if err := sink(partition, r); err != nil {
				return err
			}
		}
		if err != nil {
			return fmt.Errorf("%w\n%s", err, &errs)
		}
		return nil
	}
}

func franzBacklog(ctx context.Context, read backlogRead, sink recordSink) error {
	isolation, offsets := kgo.ReadUncommitted(), map[int32]kgo.Offset{}
	if read.committed {
		isolation = kgo.ReadCommitted()
	}
	for p := range int32(backlogPartitions) {
		offsets[p] = kgo.NewOffset().AtStart()
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(read.bootstrap), kgo.FetchIsolationLevel(isolation), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{read.topic: offsets}))
	if err != nil {
		return err
	}
	defer c.Close()
	for left := read.count; left > 0; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d records are missing: %w", left, err)
		}
		for r := range fetches.RecordsAll() {
			if err := sink(r.Partition, backlogRecord{r.Offset, crc32.ChecksumIEEE(r.Value)}); err != nil {
				return err
			}
			left--
		}
	}
	return nil
}

func saramaBacklog(ctx context.Context, read backlogRead, sink recordSink) error {
	config := sarama.NewConfig()
	if read.committed {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	c, err := sarama.NewConsumer([]string{read.bootstrap}, config)
	if err != nil {
		return err
	}
	defer c.Close()
	var partitions []sarama.PartitionConsumer
	for p := range int32(backlogPartitions) {
		consumer, err := c.ConsumePartition(read.topic, p, sarama.OffsetOldest)
		if err != nil {
			return err
		}
		defer consumer.AsyncClose()
		consumer.Pause() // or the first would have a head start
		partitions = append(partitions, consumer)
	}
	c.ResumeAll()
	return readEach(ctx, read.count, sink, func(ctx context.Context, partition int32) (backlogRecord, error) {
		select {
		case m, ok := <-partitions[partition].Messages():
			if !ok {
				return backlogRecord{}, fmt.Errorf("partition %d has stopped", partition)
			}
			return backlogRecord{m.Offset, crc32.ChecksumIEEE(m.Value)}, nil
		case <-ctx.Done():
			return backlogRecord{}, ctx.Err()
		}
	})
}

func kafkaGoBacklog(ctx context.Context, read backlogRead, sink recordSink) error {
	var readers []*kafkago.Reader
	for p := range backlogPartitions {
		r := kafkago.NewReader(kafkago.ReaderConfig{Brokers: []string{read.bootstrap}, Topic: read.topic, Partition: p})
		defer func() { go r.Close() }() // it waits for the current Fetch
		readers = append(readers, r)
	}
	return readEach(ctx, read.count, sink, func(ctx context.Context, partition int32) (backlogRecord, error) {
		for {
			// kafka-go also returns transaction markers, the only records with a key.
			if m, err := readers[partition].ReadMessage(ctx); err != nil || len(m.Key) == 0 {
				return backlogRecord{m.Offset, crc32.ChecksumIEEE(m.Value)}, err
			}
		}
	})
}

// readEach reads count records, with one goroutine per partition.
func readEach(ctx context.Context, count int, sink recordSink, next func(context.Context, int32) (backlogRecord, error)) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error)
	for p := range int32(backlogPartitions) {
		all.Go(func() {
			for ctx.Err() == nil {
				r, err := next(ctx, p)
				if err == nil {
					err = sink(p, r)
				}
				select {
				case results <- err:
				case <-ctx.Done():
				}
			}
		})
	}
	for ; count > 0; count-- {
		select {
		case err := <-results:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("%d records are missing: %w", count, ctx.Err())
		}
	}
	return nil
}
