// The part "recovery": clients with default settings behind each policy, before, during and after a denial.
//
// A client's arguments are pairs of a policy's name and its proxy's address. Through each, it writes a record
// with its own name as the key to NAME-open. It reads NAME-open and NAME-secret in a group for each
// protocol, NAME-CLIENT-PROTOCOL, and goes on after errors. It prints "got GROUP TOPIC KEY VALUE" for each
// record, and ends with its standard input.

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

var groupProtocols = []string{"classic", "consumer", "share"}

// A gate is a proxy with one policy.
type gate struct {
	name    string
	options proxy.Options
	ban     *ban   // nil if the policy doesn't change
	prefix  string // of names at the broker
	value   string // what clients see of the value "plain"
}

func newGates() ([]gate, error) {
	tenant, err := rewrite.Tenant("tenant")
	mask := func(_ records.Record, e *records.Edit) { e.ReplaceValue([]byte("****")) }
	var masks rewrite.Edits
	masks.Records.Response = func(rewrite.Topic) func(records.Record, *records.Edit) { return mask }
	gates := []gate{
		{name: "DenyTopics", options: proxy.Options{Handler: proxy.DenyTopics("payroll")}, value: "plain"},
		{name: "Tenant", options: proxy.Options{Edits: tenant}, prefix: "tenant.", value: "plain"},
		{name: "mask", options: proxy.Options{Edits: masks}, value: "****"},
	}
	for _, d := range advisedDeniers {
		b := &ban{topic: d.name + "-secret"}
		gates = append(gates, gate{name: d.name, options: d.options(b), ban: b, value: "plain"})
	}
	return gates, err
}

// A delivery is a record that a group has got.
type delivery struct{ group, topic, key, value string }

// A recoveryRun has the clients of the part, and what they have read.
type recoveryRun struct {
	gates   []gate
	readers []string // the clients
	direct  *kgo.Client

	mu  sync.Mutex
	got map[delivery]bool
}

func (x *interop) recovery() (err error) {
	commands := map[string][]string{
		"java":       java(x.ctx, x.here, x.classpath, "-Xmx256m", "Recovery").Args,
		"librdkafka": {x.python, filepath.Join(x.here, "python", "recovery.py")},
		"franz":      {filepath.Join(x.dir, "franz"), "recovery"},
	}
	r := recoveryRun{got: map[delivery]bool{}}
	r.readers = slices.DeleteFunc(slices.Clone(x.clients), func(c string) bool { return commands[c] == nil })
	if r.gates, err = newGates(); err != nil {
		return err
	}
	if r.direct, err = kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.MetadataMinAge(100*time.Millisecond)); err != nil {
		return err
	}
	defer r.direct.Close()
	var args []string
	for _, g := range r.gates {
		if err := r.prepare(x.ctx, g); err != nil {
			return err
		}
		s, err := x.startServer(g.options)
		if err != nil {
			return err
		}
		defer s.Close()
		args = append(args, g.name, s.Addr().String())
	}
	for _, name := range r.readers {
		stop, err := r.start(x.ctx, append(commands[name], args...), filepath.Join(x.dir, "recovery-"+name+".log"))
		if err != nil {
			return err
		}
		defer stop()
	}
	return r.denyAndAllow(x.ctx)
}

// prepare creates a gate's topics, and lets its share groups begin with the first record.
func (r *recoveryRun) prepare(ctx context.Context, g gate) error {
	var groups []string
	for _, client := range r.readers {
		groups = append(groups, g.prefix+g.name+"-"+client+"-share")
	}
	if err := shareFromStart(ctx, r.direct, groups...); err != nil {
		return err
	}
	return createTopics(ctx, kadm.NewClient(r.direct), 1, 1, g.prefix+g.name+"-open", g.prefix+g.name+"-secret")
}

// shareFromStart lets share groups begin with the first record.
func shareFromStart(ctx context.Context, direct *kgo.Client, groups ...string) error {
	req := kmsg.NewIncrementalAlterConfigsRequest()
	for _, group := range groups {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig,
			ResourceName: group,
			Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
		})
	}
	_, err := req.RequestWith(ctx, direct)
	return err
}

// start starts a client, and notes its deliveries. The log gets all else that it prints.
func (r *recoveryRun) start(ctx context.Context, command []string, logFile string) (stop func(), err error) {
	log, err := os.Create(logFile)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stderr = log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	var reading sync.WaitGroup
	reading.Go(func() { r.note(out, log) })
	return func() {
		in.Close()
		reading.Wait()
		cmd.Wait()
		log.Close()
	}, nil
}

func (r *recoveryRun) note(out io.Reader, log io.Writer) {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var d delivery
		if _, err := fmt.Sscanf(lines.Text(), "got %s %s %s %s", &d.group, &d.topic, &d.key, &d.value); err != nil {
			fmt.Fprintln(log, lines.Text())
			continue
		}
		r.mu.Lock()
		r.got[d] = true
		r.mu.Unlock()
	}
}

// write writes a record to all topics.
func (r *recoveryRun) write(ctx context.Context, key string) error {
	var all []*kgo.Record
	for _, g := range r.gates {
		for _, topic := range []string{"-open", "-secret"} {
			all = append(all, &kgo.Record{Topic: g.prefix + g.name + topic, Key: []byte(key), Value: []byte("plain")})
		}
	}
	return r.direct.ProduceSync(ctx, all...).FirstErr()
}

// groups returns the groups of some gates that have, and those that lack, a record with each key in the topic.
func (r *recoveryRun) groups(gates []gate, topic string, keys ...string) (having, lacking []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range gates {
		for _, client := range r.readers {
			for _, protocol := range groupProtocols {
				group := g.name + "-" + client + "-" + protocol
				if slices.ContainsFunc(keys, func(key string) bool { return !r.got[delivery{group, g.name + topic, key, g.value}] }) {
					lacking = append(lacking, group)
				} else {
					having = append(having, group)
				}
			}
		}
	}
	return having, lacking
}

// await waits until all groups have the records, except the exempt ones.
func (r *recoveryRun) await(ctx context.Context, exempt []string, topic string, keys ...string) error {
	return until(ctx, fmt.Sprintf("records %v of NAME%s", keys, topic), func(context.Context) (bool, error) {
		_, lacking := r.groups(r.gates, topic, keys...)
		lacking = slices.DeleteFunc(lacking, func(group string) bool { return slices.Contains(exempt, group) })
		return len(lacking) == 0, fmt.Errorf("missing in %s", strings.Join(lacking, ", "))
	})
}

// mayNotRecover has the group that Hide keeps from rejoining, as docs/edits.md and docs/clients.md say. It finds the hidden topic
// only after metadata.max.age.ms. And if a Metadata error interrupts the start of its rebalance, Java leaves its
// partitions "pending for revocation", and fetches them no more.
var mayNotRecover = []string{"Hide-java-classic"}

// denyAndAllow writes a record to each topic before, during and after a denial, and checks who gets it.
func (r *recoveryRun) denyAndAllow(ctx context.Context) error {
	if err := r.write(ctx, "before"); err != nil {
		return err
	}
	if err := errors.Join(r.await(ctx, nil, "-open", append([]string{"before"}, r.readers...)...), r.await(ctx, nil, "-secret", "before")); err != nil {
		return err
	}
	banning := slices.DeleteFunc(slices.Clone(r.gates), func(g gate) bool { return g.ban == nil })
	for _, g := range banning {
		g.ban.on.Store(true)
	}
	time.Sleep(7 * time.Second) // until no Fetch from before waits at the broker; franz-go's wait for 5 s
	if err := r.write(ctx, "during"); err != nil {
		return err
	}
	time.Sleep(12 * time.Second) // two heartbeats
	if having, _ := r.groups(banning, "-secret", "during"); len(having) > 0 {
		return fmt.Errorf("a denied record has reached %v", having)
	}
	_, paused := r.groups(r.gates, "-open", "during")
	for _, g := range banning {
		g.ban.on.Store(false)
	}
	begun := time.Now()
	if err := r.write(ctx, "after"); err != nil {
		return err
	}
	if err := errors.Join(r.await(ctx, mayNotRecover, "-secret", "during", "after"), r.await(ctx, mayNotRecover, "-open", "during", "after")); err != nil {
		return fmt.Errorf("%w\nduring the denial, the other topic paused in %v", err, paused)
	}
	recovered, stuck := r.groups(r.gates, "-secret", "during", "after")
	fmt.Printf("recovery: %d groups of %s read behind %d policies, and none got a denied record; the other topic paused in %v\n",
		len(recovered)+len(stuck), strings.Join(r.readers, ", "), len(r.gates), paused)
	fmt.Printf("recovery: %.0f s after the denial, %d had all records; still waiting: %v\n", time.Since(begun).Seconds(), len(recovered), stuck)
	return nil
}
