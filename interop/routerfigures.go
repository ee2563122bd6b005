// The part "routerfigures": the speed and the allocations of examples/router. It needs a quiet
// machine. The topics have a partition at each broker.

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const backlogTopic, latencyTopic = "router-backlog", "router-latency"

func (x *interop) routerFigures() error {
	brokers := x.cluster.addresses(brokerPort)
	return x.withRouter("routerfigures", func(ctx context.Context, r routerRun) error {
		if err := createRouted(ctx, r.admin, 1, backlogTopic, latencyTopic); err != nil {
			return err
		}
		err := errors.Join(
			measureBacklog(ctx, brokers),
			measureLatency(ctx, brokers),
			measureAllocations(ctx, r.process, r.logFile),
		)
		_, deleteErr := r.admin.DeleteTopics(ctx, backlogTopic, latencyTopic)
		return errors.Join(err, deleteErr)
	})
}

// measureBacklog compares how fast one partition is read while the other brokers are idle.
func measureBacklog(ctx context.Context, brokers []string) error {
	const count, size = 100_000, 1000
	p, err := kgo.NewClient(kgo.SeedBrokers(routerAddress), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer p.Close()
	var backlog []*kgo.Record
	for range count {
		r := &kgo.Record{Topic: backlogTopic, Value: make([]byte, size)}
		rand.Read(r.Value)
		backlog = append(backlog, r)
	}
	if err := p.ProduceSync(ctx, backlog...).FirstErr(); err != nil {
		return err
	}
	// Single ratios vary widely on a busy machine, so a low median gets more rounds to settle.
	var ratios []float64
	for len(ratios) < 7 || len(ratios) < 31 && ratios[len(ratios)/2] < 0.5 {
		direct, directErr := timeReading(ctx, brokers, count)
		routed, err := timeReading(ctx, []string{routerAddress}, count)
		if err := errors.Join(directErr, err); err != nil {
			return err
		}
		ratios = append(ratios, direct.Seconds()/routed.Seconds())
		slices.Sort(ratios)
	}
	rounds := len(ratios)
	median := ratios[rounds/2]
	fmt.Printf("router: a backlog of %d MB is read %.2f times as fast as without it (median of %d; %.2f to %.2f)\n", count*size/1_000_000, median, rounds, ratios[0], ratios[rounds-1])
	if median < 0.5 {
		return errors.New("the backlog is read less than half as fast as without the router")
	}
	return nil
}

// timeReading returns the time in which a new consumer reads the backlog.
func timeReading(ctx context.Context, seeds []string, count int) (time.Duration, error) {
	begun := time.Now()
	c, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumeTopics(backlogTopic))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	err = readRecords(ctx, c, count)
	return time.Since(begun), err
}

func readRecords(ctx context.Context, c *kgo.Client, count int) error {
	for count > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		count -= fetches.NumRecords()
	}
	return nil
}

// measureLatency times single records from the call of the producer to a waiting consumer.
func measureLatency(ctx context.Context, brokers []string) error {
	const count = 40
	p, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer p.Close()
	c, err := kgo.NewClient(kgo.SeedBrokers(routerAddress), kgo.ConsumeTopics(latencyTopic))
	if err != nil {
		return err
	}
	defer c.Close()
	var times []time.Duration
	for i := range count + 1 {
		time.Sleep(time.Duration(30+i) * time.Millisecond) // meets the router's rounds at any point
		begun := time.Now()
		if err := p.ProduceSync(ctx, &kgo.Record{Topic: latencyTopic}).FirstErr(); err != nil {
			return err
		}
		if err := readRecords(ctx, c, 1); err != nil {
			return err
		}
		if i > 0 { // the first one waits for the connections
			times = append(times, time.Since(begun).Round(time.Millisecond))
		}
	}
	slices.Sort(times)
	fmt.Printf("router: a new record arrives in %v (median; at most %v)\n", times[count/2], times[count-1])
	if times[count/2] > 100*time.Millisecond {
		return errors.New("a new record takes more than 100 ms")
	}
	return nil
}

// mallocsSource is added to the router, which then prints its number of allocations at SIGUSR1.
const mallocsSource = `package main

import ("fmt"; "os"; "os/signal"; "runtime"; "syscall")

func init() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	go func() {
		var stats runtime.MemStats
		for range signals {
			runtime.ReadMemStats(&stats)
			fmt.Println("mallocs", stats.Mallocs)
		}
	}()
}
`

func (x *interop) buildRouter() error {
	root := filepath.Dir(x.here)
	source, overlay := filepath.Join(x.dir, "mallocs.go"), filepath.Join(x.dir, "overlay.json")
	text, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(root, "examples", "router", "mallocs.go"): source}})
	if err := errors.Join(err, os.WriteFile(source, []byte(mallocsSource), 0o644), os.WriteFile(overlay, text, 0o644)); err != nil {
		return err
	}
	return x.build(root, "router", "-overlay", overlay, "./examples/router")
}

// mallocs returns the number of the router's allocations so far.
func mallocs(ctx context.Context, router *process, logFile string) (n int64, err error) {
	printed := func() []string { return strings.Split(tail(logFile, 1<<30), "mallocs ") }
	before := len(printed())
	if err := router.cmd.Process.Signal(syscall.SIGUSR1); err != nil {
		return 0, err
	}
	err = until(ctx, "the router prints its allocations", func(context.Context) (bool, error) {
		pieces := printed()
		_, err := fmt.Sscan(pieces[len(pieces)-1], &n)
		return len(pieces) > before && err == nil, err
	})
	return n, err
}

// requestCounter counts the requests of a franz-go client.
type requestCounter struct{ atomic.Int64 }

func (c *requestCounter) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	c.Add(1)
}

// measureAllocations counts the router's allocations for a member of a group that produces,
// consumes, commits and asks for metadata.
func measureAllocations(ctx context.Context, router *process, logFile string) error {
	var requests requestCounter
	c, err := kgo.NewClient(kgo.SeedBrokers(routerAddress), kgo.WithHooks(&requests), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(latencyTopic), kgo.ConsumerGroup(latencyTopic))
	if err != nil {
		return err
	}
	defer c.Close()
	// work returns the totals of requests and allocations after some more traffic.
	work := func(rounds int) (int64, int64, error) {
		for i := range rounds {
			if i%20 == 0 {
				c.ForceMetadataRefresh()
			}
			if err := c.ProduceSync(ctx, recordPerPartition(latencyTopic)...).FirstErr(); err != nil {
				return 0, 0, err
			}
			if err := errors.Join(readRecords(ctx, c, 1), c.CommitUncommittedOffsets(ctx)); err != nil {
				return 0, 0, err
			}
		}
		n, err := mallocs(ctx, router, logFile)
		return requests.Load(), n, err
	}
	// Pools fill up again after each collection, which may fail a window. A steady state has none.
	framesBefore, before, err := work(100)
	if err != nil {
		return err
	}
	for range 5 {
		framesAfter, after, err := work(800)
		if err != nil {
			return err
		}
		frames, allocations := framesAfter-framesBefore, after-before
		fmt.Printf("router: %d allocations for %d requests\n", allocations, frames)
		if allocations*100 < frames {
			return nil
		}
		framesBefore, before = framesAfter, after
	}
	return errors.New("the router allocates once in 100 requests, or more often")
}
