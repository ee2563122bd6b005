// The allocations of examples/router in a steady state, which the part "router" checks.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const steadyTopic = "router-steady"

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

// checkAllocations counts the router's allocations for a member of a group that produces,
// consumes, commits and asks for metadata.
func checkAllocations(ctx context.Context, router *process, logFile string) error {
	var requests requestCounter
	c, err := kgo.NewClient(kgo.SeedBrokers(routerAddress), kgo.WithHooks(&requests), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(steadyTopic), kgo.ConsumerGroup(steadyTopic))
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
			if err := c.ProduceSync(ctx, recordPerPartition(steadyTopic)...).FirstErr(); err != nil {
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
