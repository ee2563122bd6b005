// The part "embedded": real clients through the two relays that docs/embedding.md teaches.

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A tripFunc makes one round trip with a client's producer and consumer, which outlive the call.
// If denied isn't empty, a record for that topic must fail first, and so must Java's commit for it.
// Then the producer sends 100 records each to the topics NAME-orders and NAME-clicks. The consumer reads
// them in the group NAME, and commits. All settings are defaults, except that a new group starts at offset 0.
type tripFunc func(denied string) error

// An embeddedRun is a set of clients whose names have one prefix on the brokers.
type embeddedRun struct {
	prefix  string
	direct  *kadm.Client
	clients map[string]tripFunc
	trips   int64
}

func (x *interop) embedded() error {
	direct, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer direct.Close()
	if err := x.exampleRelay(direct); err != nil {
		return fmt.Errorf("examples/serveconn: %w", err)
	}
	if err := x.eventLoop(direct); err != nil {
		return fmt.Errorf("event loop: %w", err)
	}
	return nil
}

// exampleRelay runs examples/serveconn twice, with the same clients.
func (x *interop) exampleRelay(direct *kadm.Client) error {
	if err := x.build(filepath.Dir(x.here), "relay", "./examples/serveconn"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(x.ctx, 5*time.Minute)
	defer cancel()
	run, logFile := embeddedRun{prefix: "shop.", direct: direct}, filepath.Join(x.dir, "relay.log")
	for n := range 2 {
		cmd := exec.Command(filepath.Join(x.dir, "relay"), "-port", fmt.Sprint(relayPort), "-bootstrap", x.cluster.addresses(brokerPort)[0])
		p, err := launch(cmd, logFile)
		if err != nil {
			return err
		}
		if err = listens(ctx, relayRound.bootstrap()); err == nil && n == 0 {
			err = run.start(ctx, x)
		}
		if err == nil {
			err = run.trip(ctx, "ledger")
		}
		if !p.end(10*time.Second) || !cmd.ProcessState.Success() {
			err = errors.Join(err, fmt.Errorf("no clean stop: %v", cmd.ProcessState))
		}
		if err != nil {
			return fmt.Errorf("run %d: %w\nend of its log:\n%s", n+1, err, tail(logFile, 2000))
		}
	}
	fmt.Printf("embedded: through examples/serveconn, only the denied topic failed for %v, also after a restart\n", slices.Sorted(maps.Keys(run.clients)))
	return nil
}

// eventLoop runs the clients through the Link of examples/embedding.
func (x *interop) eventLoop(direct *kadm.Client) (err error) {
	ctx, cancel := context.WithTimeout(x.ctx, 5*time.Minute)
	defer cancel()
	run := embeddedRun{prefix: "loop.", direct: direct}
	r, err := startEventLoop(ctx, x.cluster.addresses(brokerPort)[0], run.prefix)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.stop()) }()
	if err := run.start(ctx, x); err != nil {
		return err
	}
	if err := run.trip(ctx, ""); err != nil {
		return err
	}
	fmt.Printf("embedded: through the event loop, %v wrote, read and committed under the prefix\n", slices.Sorted(maps.Keys(run.clients)))
	return nil
}

// start creates the topics, and starts clients that end with ctx.
func (r *embeddedRun) start(ctx context.Context, x *interop) error {
	if err := createTopics(ctx, r.direct, 3, 1, r.prefix+"ledger"); err != nil {
		return err
	}
	r.clients = map[string]tripFunc{}
	for _, name := range []string{"java", "librdkafka", "franz"} {
		if !slices.Contains(x.clients, name) {
			continue
		}
		err := createTopics(ctx, r.direct, 3, 1, r.prefix+name+"-orders", r.prefix+name+"-clicks")
		if err != nil {
			return err
		}
		switch bootstrap := relayRound.bootstrap(); name {
		case "java":
			r.clients[name], err = programTrips(ctx, java(ctx, x.here, x.classpath, "-Xmx128m", "Embedded", bootstrap, name))
		case "librdkafka":
			r.clients[name], err = programTrips(ctx, exec.CommandContext(ctx, x.python, filepath.Join(x.here, "python", "embedded.py"), bootstrap, name))
		case "franz":
			r.clients[name], err = franzTrips(ctx, bootstrap, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// trip has all clients make a round trip, and checks what the brokers have stored.
func (r *embeddedRun) trip(ctx context.Context, denied string) (err error) {
	r.trips++
	results := make(chan error)
	for name, trip := range r.clients {
		go func() {
			err := trip(denied)
			if err == nil {
				err = r.checkStored(ctx, r.prefix+name)
			}
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			}
			results <- err
		}()
	}
	for range r.clients {
		err = errors.Join(err, <-results)
	}
	return err
}

// checkStored checks the records and the committed offsets of one client. name has the prefix.
func (r *embeddedRun) checkStored(ctx context.Context, name string) error {
	want := map[string]int64{name + "-orders": 100 * r.trips, name + "-clicks": 100 * r.trips}
	offsets, err := r.direct.FetchOffsets(ctx, name)
	if err != nil {
		return err
	}
	committed := map[string]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { committed[o.Topic] += max(o.At, 0) })
	if !maps.Equal(committed, want) {
		return fmt.Errorf("committed %v, want %v", committed, want)
	}
	want[r.prefix+"ledger"] = 0
	stored, err := sizes(ctx, r.direct, slices.Collect(maps.Keys(want)))
	if err == nil && !maps.Equal(stored, want) {
		err = fmt.Errorf("stored %v, want %v", stored, want)
	}
	return err
}

// programTrips starts a program that reads a line with the denied topic for each trip, and then prints "done".
func programTrips(ctx context.Context, cmd *exec.Cmd) (tripFunc, error) {
	var log bytes.Buffer
	cmd.Stderr = &log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	wait := sync.OnceValue(cmd.Wait)
	context.AfterFunc(ctx, func() { wait() })
	lines := bufio.NewScanner(out)
	return func(denied string) error {
		io.WriteString(in, denied+"\n") // if it fails, no line follows
		for lines.Scan() {
			if lines.Text() == "done" {
				return nil
			}
		}
		err := errors.Join(wait(), ctx.Err())
		return fmt.Errorf("the client has ended: %w\n%s", err, log.Bytes()[max(0, log.Len()-2000):])
	}, nil
}

func franzTrips(ctx context.Context, bootstrap, name string) (tripFunc, error) {
	topics := []string{name + "-orders", name + "-clicks"}
	c, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ConsumerGroup(name), kgo.ConsumeTopics(topics...))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	seen, sent := map[string]bool{}, 0
	return func(denied string) error {
		if denied != "" {
			if err := c.ProduceSync(ctx, &kgo.Record{Topic: denied}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
				return fmt.Errorf("a record for %s: got %v, want TOPIC_AUTHORIZATION_FAILED", denied, err)
			}
		}
		var all []*kgo.Record
		for i := range 200 {
			sent++
			all = append(all, &kgo.Record{Topic: topics[i%2], Key: fmt.Append(nil, sent), Value: []byte(strings.Repeat("v", i*i))})
		}
		if err := c.ProduceSync(ctx, all...).FirstErr(); err != nil {
			return err
		}
		for len(seen) < sent {
			fetches := c.PollFetches(ctx)
			if ctx.Err() != nil { // other errors pass, as after a restart of the relay
				return fmt.Errorf("read %d of %d records: %w", len(seen), sent, ctx.Err())
			}
			fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Key)] = true })
		}
		return c.CommitUncommittedOffsets(ctx)
	}, nil
}
