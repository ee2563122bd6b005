// Two clients of the part "names", whose responses have topics that their requests don't list.
// Each has its own topic, so that no other client's request gives a relay its name.

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	pausedClient = "paused" // the client id in java/Paused.java
	pausedTopic  = "names-paused"

	offsetsClient = "kadm"
	offsetsTopic  = "names-offsets"
	offsetsGroup  = "names-offsets"
)

// A pausedConsumer runs java/Paused.java.
type pausedConsumer struct {
	running  *process
	input    io.Writer
	log      string
	producer *kgo.Client // which bypasses the relays
	pauses   int
}

func (x *interop) startPausedConsumer(bootstrap string) (*pausedConsumer, error) {
	c := &pausedConsumer{log: filepath.Join(x.dir, "names-paused.log")}
	cmd := java(x.ctx, x.here, x.classpath, "-Xmx128m", "Paused", bootstrap, pausedTopic, fmt.Sprint(nodes))
	var err error
	if c.input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	c.producer, err = kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	if c.running, err = launch(cmd, c.log); err != nil {
		c.producer.Close()
		return nil, err
	}
	return c, nil
}

// readOnce writes a record to each partition, and waits until the consumer has read them and pauses again.
func (c *pausedConsumer) readOnce(ctx context.Context) error {
	for partition := range int32(nodes) {
		record := kgo.Record{Topic: pausedTopic, Partition: partition}
		if err := c.producer.ProduceSync(ctx, &record).FirstErr(); err != nil {
			return err
		}
	}
	if _, err := fmt.Fprintln(c.input); err != nil {
		return fmt.Errorf("the paused consumer: %w\n%s", err, tail(c.log, 2000))
	}
	c.pauses++
	return until(ctx, "the paused consumer reads", func(context.Context) (bool, error) {
		printed := tail(c.log, 1<<20) + "\n"
		return strings.Count(printed, "paused\n") == c.pauses, errors.New(tail(c.log, 2000))
	})
}

func (c *pausedConsumer) stop() {
	c.running.end(0)
	c.producer.Close()
}

// commitOffset gives offsetsGroup its only offset.
func commitOffset(ctx context.Context, direct *kadm.Client) error {
	var offsets kadm.Offsets
	offsets.AddOffset(offsetsTopic, 0, 0, -1)
	return until(ctx, "an offset is committed", func(ctx context.Context) (bool, error) {
		err := direct.CommitAllOffsets(ctx, offsetsGroup, offsets)
		return err == nil, err
	})
}

// fetchOffsets asks for all offsets of offsetsGroup, and checks them.
func fetchOffsets(ctx context.Context, relayed *kadm.Client) error {
	offsets, err := relayed.FetchOffsets(ctx, offsetsGroup)
	if err != nil {
		return fmt.Errorf("FetchOffsets: %w", err)
	}
	if o, ok := offsets.Lookup(offsetsTopic, 0); !ok || o.Err != nil || o.At != 0 {
		return fmt.Errorf("FetchOffsets: got %v, want offset 0 of %s", offsets, offsetsTopic)
	}
	return nil
}
