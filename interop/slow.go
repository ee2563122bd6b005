// The part slow: consumers at their defaults get each record once, although a record function waits 100 ms for it.

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const (
	slowTopic = "slow"
	slowWait  = 100 * time.Millisecond
	slowBatch = 20
	slowValue = "edited"
)

// slowRecords returns the number per partition. Editing them takes 16 s, which is longer than franz-go waits for a response.
// With -full it takes 64 s, which is longer than any client waits, and than a share lock lasts.
func (x *interop) slowRecords() int {
	if x.full {
		return 640
	}
	return 160
}

// A slowConsumer reads the topic. group is a name for its group, if it needs one.
type slowConsumer func(ctx context.Context, group string, read backlogRead, sink recordSink) error

// slowConsumers returns kcat and the chosen clients. Their names are also those of their groups.
func (x *interop) slowConsumers() map[string]slowConsumer {
	all := map[string]slowConsumer{"kcat": func(ctx context.Context, _ string, read backlogRead, sink recordSink) error {
		return sinkOutput(exec.CommandContext(ctx, "kcat", "-C", "-b", read.bootstrap, "-t", read.topic, "-c", fmt.Sprint(read.count), "-f", `%p %o %s\n`), sink)
	}}
	if slices.Contains(x.clients, "franz") {
		all["franz"] = withoutGroup(franzBacklog)
		all["franz-share"] = franzShare
	}
	if slices.Contains(x.clients, "sarama") {
		all["sarama"] = withoutGroup(saramaBacklog)
	}
	if slices.Contains(x.clients, "java") {
		for _, protocol := range groupProtocols {
			all["java-"+protocol] = func(ctx context.Context, group string, read backlogRead, sink recordSink) error {
				return sinkOutput(java(ctx, x.here, x.classpath, "-Xmx96m", "Slow", protocol, read.bootstrap, read.topic, group, fmt.Sprint(read.count)), sink)
			}
		}
	}
	return all
}

func withoutGroup(consume func(context.Context, backlogRead, recordSink) error) slowConsumer {
	return func(ctx context.Context, _ string, read backlogRead, sink recordSink) error {
		return consume(ctx, read, sink)
	}
}

// sinkOutput runs a program that prints the partition, offset and value of each record.
func sinkOutput(cmd *exec.Cmd, sink recordSink) error {
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, runErr := cmd.Output()
	for line := range strings.Lines(string(out)) {
		var partition int32
		var offset int64
		var value []byte
		if _, err := fmt.Sscan(line, &partition, &offset, &value); err != nil {
			return fmt.Errorf("line %q: %w", line, err)
		}
		if err := sink(partition, backlogRecord{offset, crc32.ChecksumIEEE(value)}); err != nil {
			return err
		}
	}
	if runErr != nil {
		return fmt.Errorf("%w\n%s", runErr, &errs)
	}
	return nil
}

func franzShare(ctx context.Context, group string, read backlogRead, sink recordSink) error {
	return franzRead(ctx, read, sink, kgo.ShareGroup(group), kgo.ConsumeTopics(read.topic))
}

func (x *interop) slow() error {
	consumers := x.slowConsumers()
	direct, err := kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer direct.Close()
	// This comes first, so that a broker that knows the topic knows it too.
	if err := shareFromStart(x.ctx, direct, "slow-franz-share", "slow-java-share"); err != nil {
		return err
	}
	if err := fillSlowTopic(x.ctx, direct, x.slowRecords()); err != nil {
		return err
	}
	var edits rewrite.Edits
	edits.Records.Response = func(rewrite.Topic) func(records.Record, *records.Edit) {
		return func(_ records.Record, e *records.Edit) {
			time.Sleep(slowWait)
			e.ReplaceValue([]byte(slowValue))
		}
	}
	s, err := x.startServer(proxy.Options{Edits: edits})
	if err != nil {
		return err
	}
	defer s.Close()
	results := make(chan error)
	for name, consume := range consumers {
		go func() { results <- x.readSlowly(name, s.Addr().String(), consume) }()
	}
	for range consumers {
		err = errors.Join(err, <-results)
	}
	return err
}

// fillSlowTopic creates the topic, with a partition at each broker.
func fillSlowTopic(ctx context.Context, direct *kgo.Client, perPartition int) error {
	if err := createTopics(ctx, kadm.NewClient(direct), nodes, 1, slowTopic); err != nil {
		return err
	}
	for range perPartition / slowBatch {
		var batches []*kgo.Record
		for i := range int32(nodes * slowBatch) {
			batches = append(batches, &kgo.Record{Topic: slowTopic, Partition: i % nodes, Value: []byte("stored")})
		}
		if err := direct.ProduceSync(ctx, batches...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// readSlowly checks one consumer.
func (x *interop) readSlowly(name, bootstrap string, consume slowConsumer) error {
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Minute)
	defer cancel()
	read := backlogRead{bootstrap: bootstrap, topic: slowTopic, starts: make([]int64, nodes), count: nodes * x.slowRecords()}
	var mu sync.Mutex
	got, begun := map[[2]int64]bool{}, time.Now()
	err := consume(ctx, "slow-"+name, read, func(partition int32, r backlogRecord) error {
		if r.crc != crc32.ChecksumIEEE([]byte(slowValue)) {
			return fmt.Errorf("partition %d: offset %d isn't edited", partition, r.offset)
		}
		mu.Lock()
		defer mu.Unlock()
		got[[2]int64{int64(partition), r.offset}] = true
		return nil
	})
	if err != nil || len(got) != read.count {
		return errors.Join(fmt.Errorf("%s got %d of %d records", name, len(got), read.count), err)
	}
	fmt.Printf("slow: %s got all %d records in %.0f s\n", name, len(got), time.Since(begun).Seconds())
	return nil
}
