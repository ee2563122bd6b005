// The part "restarts": producers with acks 0 and 1, while the program before their broker is restarted.

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	restartsPort      = 25100 // each way has ten ports
	recordsPerRestart = 30_000
	recordsPerSecond  = 5_000

	// With acks 0, franz-go reads only for the first 40 s of a connection. After that it doesn't notice a stop,
	// which resets it 10 s later, and fails with the message stillSending.
	deafStopLeast = (40 + 10) * time.Second
	stillSending  = "their producer went on sending"
)

// A restartRun is one program with one version of TLS, and its producers.
type restartRun struct {
	way      way
	tls      uint16 // the version, or 0 for plaintext
	base     int    // of its ports
	restarts int

	feeds   []*feed
	topics  []string // by feed
	results []tally  // by feed
	stops   []time.Duration
	unclean []error // of stops; the run goes on, to show what they have lost

	started time.Time  // when the program was last started; no connection is older
	deaf    []keyRange // what franz-go with acks 0 had under way during each stop that it couldn't notice
}

// A keyRange has the keys from first up to, but not including, end.
type keyRange struct{ first, end int64 }

// A tally compares a topic with the records that were sent to it.
type tally struct {
	lost     []int // keys
	repeated []int
}

// restarts runs the three ways at once, each with another version of TLS. With -full, it
// does so for all combinations, and with more restarts.
func (x *interop) restarts() error {
	if err := x.build(x.here, "sidecar", "./sidecar"); err != nil {
		return err
	}
	ways := []way{byLink, byServeConn, byCommand}
	versions := []uint16{0, tls.VersionTLS13, tls.VersionTLS12}
	rounds, restarts := 1, 3
	if x.full {
		rounds, restarts = len(versions), 10
	}
	for round := range rounds {
		runs := make([]restartRun, len(ways))
		errs := make([]error, len(ways))
		var all sync.WaitGroup
		for i, w := range ways {
			runs[i] = restartRun{way: w, tls: versions[(i+round)%len(versions)], base: restartsPort + 10*i, restarts: restarts}
			all.Go(func() {
				if err := runs[i].run(x); err != nil {
					errs[i] = fmt.Errorf("%s: %w", runs[i].name(), err)
				}
			})
		}
		all.Wait()
		for i, r := range runs {
			if errs[i] == nil && !r.print() {
				x.failed = true
			}
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

// name returns a name such as link-plain or proxy-tls1.2.
func (r *restartRun) name() string {
	if r.tls == 0 {
		return string(r.way) + "-plain"
	}
	return string(r.way) + "-" + strings.Replace(tls.VersionName(r.tls), "TLS ", "tls", 1)
}

// run sends the records, restarts the program meanwhile, and then reads the topics.
func (r *restartRun) run(x *interop) error {
	direct, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer direct.Close()
	program := x.newForwarder(r.way, r.tls, r.base, 1, x.cluster.addresses(brokerPort)[0])
	for _, client := range []string{"kcat", "franz", "java"} {
		if client != "kcat" && !slices.Contains(x.clients, client) {
			continue
		}
		for acks := range 2 {
			topic := fmt.Sprintf("restarts-%s-%s-%d", r.name(), client, acks)
			r.topics = append(r.topics, topic)
			r.feeds = append(r.feeds, &feed{client: client, acks: acks, tls: r.tls, bootstrap: program.address, topic: topic, perSecond: recordsPerSecond})
		}
	}
	if err := createTopics(x.ctx, direct, 1, 1, r.topics...); err != nil {
		return err
	}
	r.started = time.Now()
	if err := program.start(filepath.Join(x.dir, "restarts-"+r.name()+".log")); err != nil {
		return err
	}
	defer program.kill()
	if err := listens(x.ctx, program.address); err != nil {
		return err
	}
	for _, f := range r.feeds {
		if err := x.startFeed(f); err != nil {
			return err
		}
		defer f.stop()
		defer f.kill()
	}
	for n := 1; n <= r.restarts; n++ {
		if err := r.restart(x.ctx, direct, program, int64(n*recordsPerRestart)); err != nil {
			return fmt.Errorf("restart %d: %w\nend of the log:\n%s", n, err, program.logged())
		}
	}
	if err := r.awaitFlow(x.ctx, direct, 4*calmEvery, 0); err != nil {
		return fmt.Errorf("after the last restart: %w\nend of the log:\n%s", err, program.logged())
	}
	if err := stopFeeds(r.feeds); err != nil {
		return err
	}
	if _, err := program.stop(); err != nil {
		return fmt.Errorf("%w\nend of the log:\n%s", err, program.logged())
	}
	for _, f := range r.feeds {
		t, err := x.tally(direct, f)
		if err != nil {
			return fmt.Errorf("reading %s: %w", f.topic, err)
		}
		r.results = append(r.results, t)
	}
	return nil
}

// restart restarts the program once each topic has least records, and all producers are busy.
// A restart at any other moment proves little, since a client can pause for seconds after the previous one.
func (r *restartRun) restart(ctx context.Context, direct *kadm.Client, program *forwarder, least int64) error {
	if err := r.awaitFlow(ctx, direct, 4*calmEvery, least); err != nil {
		return err
	}
	r.setBusy(true)
	defer r.setBusy(false)
	time.Sleep(calmEvery) // until all feeds have noticed
	stored, err := sizes(ctx, direct, r.topics)
	if err != nil {
		return err
	}
	if err := r.awaitFlow(ctx, direct, 50*time.Millisecond, least); err != nil {
		return err
	}
	took, err := program.stop()
	switch f := r.deafFeed(program); {
	case err != nil && f != nil:
		r.deaf = append(r.deaf, keyRange{stored[f.topic], f.sent.Load()})
	case err != nil:
		r.unclean = append(r.unclean, fmt.Errorf("stop %d: %w\nend of the log:\n%s", len(r.stops)+1, err, program.logged()))
	}
	r.stops = append(r.stops, took)
	r.started = time.Now()
	return program.start(program.log)
}

func (f *feed) goesDeaf() bool { return f.client == "franz" && f.acks == 0 }

// deafFeed returns the feed whose old connection explains the last words of a program that has just stopped, or nil.
func (r *restartRun) deafFeed(program *forwarder) *feed {
	i := slices.IndexFunc(r.feeds, (*feed).goesDeaf)
	lines := strings.Split(strings.TrimSpace(program.logged()), "\n")
	if i < 0 || time.Since(r.started) < deafStopLeast || !strings.Contains(lines[len(lines)-1], stillSending) {
		return nil
	}
	return r.feeds[i]
}

// mustStore reports whether the record with a key must not be lost. That holds unless a stop has reported its loss.
func (r *restartRun) mustStore(f *feed, key int) bool {
	return !f.goesDeaf() || !slices.ContainsFunc(r.deaf, func(k keyRange) bool { return k.first <= int64(key) && int64(key) < k.end })
}

func (r *restartRun) setBusy(busy bool) {
	for _, f := range r.feeds {
		f.busy.Store(busy)
	}
}

// awaitFlow returns at the end of a period in which each topic has grown, from least records or more.
func (r *restartRun) awaitFlow(ctx context.Context, direct *kadm.Client, period time.Duration, least int64) error {
	return until(ctx, "records flow", func(ctx context.Context) (bool, error) {
		before, err := sizes(ctx, direct, r.topics)
		if err != nil {
			return false, err
		}
		time.Sleep(period)
		now, err := sizes(ctx, direct, r.topics)
		if err != nil {
			return false, err
		}
		for _, t := range r.topics {
			if before[t] < least || now[t] <= before[t] {
				return false, fmt.Errorf("%s went from %d to %d records; want growth from %d or more", t, before[t], now[t], least)
			}
		}
		return true, nil
	})
}

// tally reads the topic of a feed that has stopped, directly from the broker.
func (x *interop) tally(direct *kadm.Client, f *feed) (t tally, err error) {
	ctx, cancel := context.WithTimeout(x.ctx, 2*time.Minute)
	defer cancel()
	stored, err := sizes(ctx, direct, []string{f.topic})
	if err != nil {
		return t, err
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.ConsumeTopics(f.topic), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return t, err
	}
	defer c.Close()
	seen := make([]bool, f.sent.Load())
	for read := int64(0); read < stored[f.topic]; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return t, err
		}
		for record := range fetches.RecordsAll() {
			key, err := strconv.Atoi(string(record.Key))
			if err != nil || key < 0 || key >= len(seen) {
				return t, fmt.Errorf("the key %q at offset %d was never sent", record.Key, record.Offset)
			}
			if seen[key] {
				t.repeated = append(t.repeated, key)
			}
			seen[key] = true
			read++
		}
	}
	for key, ok := range seen {
		if !ok {
			t.lost = append(t.lost, key)
		}
	}
	return t, nil
}

// print prints the results, and reports whether each record was stored once and each stop was clean.
// The one exception is franz-go with acks 0 on an old connection.
func (r *restartRun) print() (passed bool) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer w.Flush()
	passed = true
	stops := slices.Sorted(slices.Values(r.stops))
	fmt.Fprintf(w, "restarts: %s, %d stops of %.2f to %.2f s, median %.2f s\n", r.name(), len(stops),
		stops[0].Seconds(), stops[len(stops)-1].Seconds(), stops[len(stops)/2].Seconds())
	for i, f := range r.feeds {
		t := r.results[i]
		fmt.Fprintf(w, "\t%s\tacks %d\tsent %d\tlost %s\trepeated %s", f.client, f.acks, f.sent.Load(), describeKeys(t.lost), describeKeys(t.repeated))
		if slices.ContainsFunc(t.lost, func(key int) bool { return r.mustStore(f, key) }) || len(t.repeated) > 0 {
			fmt.Fprint(w, " FAIL")
			passed = false
		}
		fmt.Fprintln(w)
	}
	for _, k := range r.deaf {
		fmt.Fprintf(w, "as expected, a stop has reported franz-go's old connection with acks 0, between the keys %d and %d\n", k.first, k.end)
	}
	for _, err := range r.unclean {
		fmt.Fprintln(w, "FAIL", err)
		passed = false
	}
	return passed
}

// describeKeys returns the number of keys, with the first and the last.
func describeKeys(keys []int) string {
	if len(keys) == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%d to %d)", len(keys), keys[0], keys[len(keys)-1])
}
