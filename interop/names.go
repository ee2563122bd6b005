// The part "names": a relay before each broker counts by topic, and is restarted while its clients stay.
//
// Clients keep the ids of topics when they reconnect, and send Metadata to only one broker. So most
// relays get ids whose names they have never seen. The consumers are those of the part "recovery",
// and those in unlisted.go. No relay may need a list of all topics for their names.

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	namesPort = 25200 // broker n has namesPort+n
	namesRuns = 3     // of each relay
)

// namesTopics has the topic that each client produces to. Each client's consumers read both.
var namesTopics = map[string]string{"java": "names-open", "franz": "names-secret"}

// allNamesTopics returns the topics of all clients.
func allNamesTopics() []string {
	return append(slices.Collect(maps.Values(namesTopics)), pausedTopic, offsetsTopic)
}

// A countKey says what a relay has counted. sidecar/count.go describes the kinds.
type countKey struct {
	client string // java, franz, pausedClient or offsetsClient
	kind   string
	topic  string
	byID   bool
}

func (x *interop) names() error {
	clients := slices.DeleteFunc(slices.Clone(x.clients), func(c string) bool { return namesTopics[c] == "" })
	if len(clients) == 0 {
		return nil
	}
	if err := x.build(x.here, "sidecar", "./sidecar"); err != nil {
		return err
	}
	direct, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer direct.Close()
	// Each broker leads one partition of each topic.
	if err := createTopics(x.ctx, direct, nodes, 1, allNamesTopics()...); err != nil {
		return err
	}
	if err := commitOffset(x.ctx, direct); err != nil {
		return err
	}
	logOf := func(run, n int) string { return filepath.Join(x.dir, fmt.Sprintf("names-run%d-node%d.log", run, n+1)) }
	relays := make([]*forwarder, nodes)
	var lookups lookupCounter
	for n, broker := range x.cluster.addresses(brokerPort) {
		counted, err := lookups.listen(broker)
		if err != nil {
			return err
		}
		defer counted.Close()
		relays[n] = x.newForwarder(byLink, 0, namesPort, n+1, counted.Addr().String())
		defer relays[n].kill()
		if err := relays[n].start(logOf(1, n)); err != nil {
			return err
		}
		if err := listens(x.ctx, relays[n].address); err != nil {
			return err
		}
	}
	stopClients, err := x.startNamesClients(clients, relays[0].address)
	if err != nil {
		return errors.Join(err, stopClients())
	}
	defer stopClients()
	relayed, err := kadm.NewOptClient(kgo.SeedBrokers(relays[0].address), kgo.ClientID(offsetsClient))
	if err != nil {
		return err
	}
	defer relayed.Close()
	var paused *pausedConsumer
	if slices.Contains(clients, "java") {
		if paused, err = x.startPausedConsumer(relays[0].address); err != nil {
			return err
		}
		defer paused.stop()
	}

	total := map[countKey]int{}
	for run := 1; run <= namesRuns; run++ {
		if paused != nil {
			if err := paused.readOnce(x.ctx); err != nil {
				return fmt.Errorf("run %d: %w", run, err)
			}
		}
		if err := fetchOffsets(x.ctx, relayed); err != nil {
			return fmt.Errorf("run %d: %w", run, err)
		}
		if err := awaitCounts(x.ctx, relays, clients); err != nil {
			return fmt.Errorf("run %d: %w", run, err)
		}
		if run == namesRuns {
			if err := stopClients(); err != nil {
				return err
			}
		}
		for n, r := range relays {
			if _, err := r.stop(); err != nil {
				return fmt.Errorf("%w\nend of the log:\n%s", err, r.logged())
			}
			if err := addCounts(total, r.log); err != nil {
				return err
			}
			if run == namesRuns {
				continue
			}
			if err := r.start(logOf(run+1, n)); err != nil {
				return err
			}
			if err := listens(x.ctx, r.address); err != nil { // a Fetch that fails would end the paused consumer's session
				return err
			}
		}
	}
	return errors.Join(judgeCounts(total), lookups.judge(paused != nil))
}

// startNamesClients starts each client's producer, and its consumers in a classic, a consumer and a share group.
// Call stop also after an error.
func (x *interop) startNamesClients(clients []string, bootstrap string) (stop func() error, err error) {
	var feeds []*feed
	var consumers []*process
	stop = func() error {
		for _, p := range consumers {
			p.end(0)
		}
		return stopFeeds(feeds)
	}
	for _, client := range clients {
		f := &feed{client: client, acks: -1, bootstrap: bootstrap, topic: namesTopics[client], perSecond: 200}
		if err := x.startFeed(f); err != nil {
			return stop, err
		}
		feeds = append(feeds, f)
		cmd := exec.Command(filepath.Join(x.dir, "franz"), "recovery", "names", bootstrap)
		if client == "java" {
			cmd = java(x.ctx, x.here, x.classpath, "-Xmx256m", "Recovery", "names", bootstrap)
		}
		if _, err := cmd.StdinPipe(); err != nil { // the consumers end with their input
			return stop, err
		}
		p, err := launch(cmd, filepath.Join(x.dir, "names-"+client+"-consumers.log"))
		if err != nil {
			return stop, err
		}
		consumers = append(consumers, p)
	}
	return stop, nil
}

// awaitCounts waits until each client has sent each kind of message with ids through the running relays.
// Records and acknowledgements must pass every relay. Commits go only to a group's coordinator.
func awaitCounts(ctx context.Context, relays []*forwarder, clients []string) error {
	return until(ctx, "traffic with topic ids", func(context.Context) (bool, error) {
		all := map[countKey]int{}
		for _, r := range relays {
			counts := map[countKey]int{}
			if err := addCounts(counts, r.log); err != nil {
				return false, err
			}
			if err := usedIDs(counts, clients, "produced", "fetched", "share-fetched", "acknowledged"); err != nil {
				return false, fmt.Errorf("at %s, %w", r.address, err)
			}
			maps.Copy(all, counts)
		}
		err := usedIDs(all, clients, "committed")
		return err == nil, err
	})
}

// usedIDs returns an error unless each client has a count of each kind from a message with ids.
func usedIDs(counts map[countKey]int, clients []string, kinds ...string) error {
	keys := slices.Collect(maps.Keys(counts))
	for _, client := range clients {
		for _, kind := range kinds {
			if !slices.ContainsFunc(keys, func(k countKey) bool { return k.client == client && k.kind == kind && k.byID }) {
				return fmt.Errorf("%s has %s nothing by id", client, kind)
			}
		}
	}
	return nil
}

// addCounts adds the counts in a relay's log to counts.
func addCounts(counts map[countKey]int, log string) error {
	text, err := os.ReadFile(log)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		if !isCount(line) || !strings.HasSuffix(line, "\n") {
			continue
		}
		k := countKey{client: "java"}
		var clientID string
		var n int
		if _, err := fmt.Sscanf(line, "count %s %s %s %t %d", &clientID, &k.kind, &k.topic, &k.byID, &n); err != nil {
			return fmt.Errorf("%s: %q: %w", log, line, err)
		}
		switch clientID {
		case "kgo":
			k.client = "franz"
		case pausedClient, offsetsClient:
			k.client = clientID
		}
		counts[k] += n
	}
	return nil
}

// judgeCounts prints the counts, and returns an error if any has no topic's name, or if kadm's offsets weren't counted.
func judgeCounts(counts map[countKey]int) error {
	topics := allNamesTopics()
	type sum struct{ all, byID, nameless int }
	sums := map[string]sum{}
	var err error
	for k, n := range counts {
		row := k.client + " " + k.kind
		s := sums[row]
		s.all += n
		if k.byID {
			s.byID += n
		}
		if !slices.Contains(topics, k.topic) {
			s.nameless += n
			err = fmt.Errorf("a relay has counted under the id %s", k.topic)
		}
		sums[row] = s
	}
	if n := sums[offsetsClient+" offset-fetched"].all; n < namesRuns {
		err = errors.Join(err, fmt.Errorf("the relays have counted %d offsets for kadm, want %d", n, namesRuns))
	}
	fmt.Printf("names: %d relays, each restarted %d times\n", nodes, namesRuns-1)
	for _, row := range slices.Sorted(maps.Keys(sums)) {
		s := sums[row]
		fmt.Printf("  %-20s %6d, sent with an id %6d, counted under an id %d\n", row, s.all, s.byID, s.nameless)
	}
	return err
}
