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

// backlogRead tells a consumer to read count records of a topic.
type backlogRead struct {
	bootstrap, topic string
	starts           []int64 // the first offset of each partition
	committed        bool
	count            int
}

// A recordSink takes a consumer's records. Its error ends the consumer.
type recordSink = func(partition int32, r backlogRecord) error

type backlogConsumer struct {
	name string
	read func(context.Context, backlogRead, recordSink) error

	committed           bool // its default is read_committed
	ignoresTransactions bool // it delivers aborted records at either isolation level
	fetchesAlone        bool // it has a connection for each partition
}

// backlogConsumers returns the chosen clients, and kafka-go.
func (x *interop) backlogConsumers() []backlogConsumer {
	chosen := slices.DeleteFunc([]backlogConsumer{
		{name: "java", read: programBacklog(java(x.ctx, x.here, x.classpath, "-Xmx512m", "Backlog").Args...)},
		{name: "librdkafka", read: programBacklog(x.python, filepath.Join(x.here, "python", "backlog.py")), committed: true},
		{name: "franz", read: franzBacklog},
		{name: "sarama", read: saramaBacklog},
	}, func(c backlogConsumer) bool { return !slices.Contains(x.clients, c.name) })
	return append(chosen, backlogConsumer{name: "kafka-go", read: kafkaGoBacklog, ignoresTransactions: true, fetchesAlone: true})
}

// programBacklog returns a consumer that runs a program, which prints the partition, offset and checksum of each record.
func programBacklog(args ...string) func(context.Context, backlogRead, recordSink) error {
	return func(ctx context.Context, read backlogRead, sink recordSink) error {
		isolation := "read_uncommitted"
		if read.committed {
			isolation = "read_committed"
		}
		var errs bytes.Buffer
		task := []string{read.bootstrap, read.topic, isolation, fmt.Sprint(read.count)}
		for _, offset := range read.starts {
			task = append(task, fmt.Sprint(offset))
		}
		cmd := exec.CommandContext(ctx, args[0], slices.Concat(args[1:], task)...)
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
	for p, start := range read.starts {
		offsets[int32(p)] = kgo.NewOffset().At(start)
	}
	return franzRead(ctx, read, sink, kgo.FetchIsolationLevel(isolation), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{read.topic: offsets}))
}

// franzRead reads the records that the options choose.
func franzRead(ctx context.Context, read backlogRead, sink recordSink, options ...kgo.Opt) error {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(read.bootstrap))...)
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
	config.Consumer.Return.Errors = true // or it would only log them
	if read.committed {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	c, err := sarama.NewConsumer([]string{read.bootstrap}, config)
	if err != nil {
		return err
	}
	defer c.Close()
	var partitions []sarama.PartitionConsumer
	for p, start := range read.starts {
		consumer, err := c.ConsumePartition(read.topic, int32(p), start)
		if err != nil {
			return err
		}
		defer consumer.AsyncClose()
		consumer.Pause() // or the first would have a head start
		partitions = append(partitions, consumer)
	}
	c.ResumeAll()
	return readEach(ctx, read, sink, func(ctx context.Context, partition int32) (backlogRecord, error) {
		select {
		case m, ok := <-partitions[partition].Messages():
			if !ok {
				return backlogRecord{}, fmt.Errorf("partition %d has stopped", partition)
			}
			return backlogRecord{m.Offset, crc32.ChecksumIEEE(m.Value)}, nil
		case err := <-partitions[partition].Errors():
			return backlogRecord{}, fmt.Errorf("partition %d: %v", partition, err)
		case <-ctx.Done():
			return backlogRecord{}, ctx.Err()
		}
	})
}

func kafkaGoBacklog(ctx context.Context, read backlogRead, sink recordSink) error {
	var readers []*kafkago.Reader
	for p, start := range read.starts {
		r := kafkago.NewReader(kafkago.ReaderConfig{Brokers: []string{read.bootstrap}, Topic: read.topic, Partition: p})
		defer func() { go r.Close() }() // it waits for the current Fetch
		if err := r.SetOffset(start); err != nil {
			return err
		}
		readers = append(readers, r)
	}
	return readEach(ctx, read, sink, func(ctx context.Context, partition int32) (backlogRecord, error) {
		for {
			// kafka-go also returns markers, the only records with a key of four bytes.
			if m, err := readers[partition].ReadMessage(ctx); err != nil || len(m.Key) != 4 {
				return backlogRecord{m.Offset, crc32.ChecksumIEEE(m.Value)}, err
			}
		}
	})
}

// readEach reads the records, with one goroutine per partition.
func readEach(ctx context.Context, read backlogRead, sink recordSink, next func(context.Context, int32) (backlogRecord, error)) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error)
	for p := range int32(len(read.starts)) {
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
	for count := read.count; count > 0; count-- {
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
