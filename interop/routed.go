// The clients of the part "router": java/Routed.java, python/routed.py and franz/routed.
//
// Each has its library's defaults, but for what a scenario needs. It writes the numbers from 0 up
// to one topic with an idempotent producer, and to another in transactions, of which it aborts every
// third. It prints a line "NAME NUMBER" for each number that is:
//
//	acknowledged  to the idempotent producer
//	classic       read from its topic in a classic group
//	consumer      read from its topic in a group of the new protocol
//	committed     in a transaction
//	isolated      read from that topic with read_committed
//
// A line on standard input stops the producers, and the client then prints "stopped 0". The end of
// the input stops the consumers.

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// routedStreams are the names in a client's lines, and routedReaders says which must have the
// numbers of which.
var (
	routedStreams = []string{"acknowledged", "classic", "consumer", "committed", "isolated"}
	routedReaders = map[string]string{"classic": "acknowledged", "consumer": "acknowledged", "isolated": "committed"}
)

type numbers map[int]bool

// A routedClient is a running client, with what it has printed.
type routedClient struct {
	name                      string
	topic, transactionalTopic string
	input                     io.WriteCloser
	exited                    chan struct{}

	mu      sync.Mutex
	printed map[string]numbers
	err     error
}

// routedCommand returns the command of a client, or nil if the part has no program for it.
func (x *interop) routedCommand(client string) ([]string, error) {
	switch client {
	case "java":
		return java(x.ctx, x.here, x.classpath, "-Xmx192m", "Routed").Args, nil
	case "librdkafka":
		return []string{x.python, filepath.Join(x.here, "python", "routed.py")}, nil
	case "franz":
		return []string{filepath.Join(x.dir, "routed")}, x.build(x.here, "routed", "./franz/routed")
	}
	return nil, nil
}

func newRoutedClient(name string) *routedClient {
	return &routedClient{
		name:               name,
		topic:              "router-" + name + "-stream", // moveLeaders goes by the suffix
		transactionalTopic: "router-" + name + "-txn-stream",
		exited:             make(chan struct{}),
		printed:            map[string]numbers{},
	}
}

// start runs the client until it exits or ctx ends. Its standard error goes to a file in dir.
func (c *routedClient) start(ctx context.Context, command []string, dir string) error {
	errs, err := os.Create(filepath.Join(dir, "router-"+c.name+".err"))
	if err != nil {
		return err
	}
	defer errs.Close()
	cmd := exec.CommandContext(ctx, command[0], append(command[1:], routerAddress, c.topic, c.transactionalTopic)...)
	cmd.Stderr = errs
	if c.input, err = cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		defer close(c.exited)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			c.note(lines.Text())
		}
		if err := cmd.Wait(); err != nil {
			c.note(fmt.Sprintf("failed %v\n%s", err, tail(errs.Name(), 2000)))
		}
	}()
	return nil
}

// note records a line of the client's output.
func (c *routedClient) note(line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name, rest, _ := strings.Cut(line, " ")
	n, err := strconv.Atoi(rest)
	switch {
	case name == "failed" && c.err == nil:
		c.err = fmt.Errorf("%s: %s", c.name, rest)
	case err != nil: // a line of the library's log
	case c.printed[name] == nil:
		c.printed[name] = numbers{n: true}
	default:
		c.printed[name][n] = true
	}
}

// await waits until lacks, which may read c.printed, returns no error. It ends early if the client fails.
func (c *routedClient) await(ctx context.Context, lacks func() error) error {
	var failed error
	err := until(ctx, c.name, func(context.Context) (bool, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		failed = c.err
		err := lacks()
		return err == nil || failed != nil, err
	})
	return errors.Join(err, failed)
}

// awaitProgress waits until both producers have written more, and all consumers have read that.
func (c *routedClient) awaitProgress(ctx context.Context) error {
	const more = 30 // with keys, enough to reach every partition
	c.mu.Lock()
	before := map[string]int{}
	for _, name := range routedStreams {
		before[name] = len(c.printed[name])
	}
	c.mu.Unlock()
	written := map[string]numbers{}
	err := c.await(ctx, func() error {
		for _, writer := range routedReaders {
			if len(c.printed[writer]) < before[writer]+more {
				return fmt.Errorf("%d records %s, and %d before", len(c.printed[writer]), writer, before[writer])
			}
			written[writer] = maps.Clone(c.printed[writer])
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.await(ctx, func() error { return c.unread(written) })
}

// unread returns an error if a consumer lacks one of the numbers that were written.
func (c *routedClient) unread(written map[string]numbers) error {
	for reader, writer := range routedReaders {
		for n := range written[writer] {
			if !c.printed[reader][n] {
				return fmt.Errorf("record %d is %s, but the consumer %q hasn't read it", n, writer, reader)
			}
		}
	}
	return nil
}

// finish stops the client when it has read all that it wrote, and checks that it read nothing else.
func (c *routedClient) finish(ctx context.Context) error {
	fmt.Fprintln(c.input) // if the client has exited, await says why
	err := c.await(ctx, func() error {
		if c.printed["stopped"] == nil {
			return errors.New("the producers haven't stopped")
		}
		return c.unread(c.printed)
	})
	if err != nil {
		return err
	}
	c.input.Close()
	select {
	case <-c.exited:
	case <-time.After(time.Minute):
		return fmt.Errorf("%s: the consumers don't close", c.name)
	}
	for reader, writer := range routedReaders {
		if read, written := len(c.printed[reader]), len(c.printed[writer]); read != written {
			return fmt.Errorf("%s: the consumer %q has read %d records, but only %d were %s", c.name, reader, read, written, writer)
		}
	}
	return c.err
}

// compareWithLog checks, without the router, that the idempotent producer's topic has each
// acknowledged record once, in the order of writing. The client must have finished.
func (c *routedClient) compareWithLog(ctx context.Context, brokers []string, size int64) error {
	acknowledged := c.printed["acknowledged"]
	if size != int64(len(acknowledged)) {
		return fmt.Errorf("%s: %d records were acknowledged, and the topic has %d", c.name, len(acknowledged), size)
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(c.topic))
	if err != nil {
		return err
	}
	defer consumer.Close()
	next := map[int32]int{}
	for left := maps.Clone(acknowledged); len(left) > 0; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, r := range fetches.Records() {
			n, err := strconv.Atoi(string(r.Value))
			if err != nil || !left[n] || n < next[r.Partition] {
				return fmt.Errorf("%s: record %q in partition %d is repeated or out of order", c.name, r.Value, r.Partition)
			}
			delete(left, n)
			next[r.Partition] = n + 1
		}
	}
	return nil
}
