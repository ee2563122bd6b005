//go:build linux

// A broker that crashes and a proxy that restarts, as franz-go sees them.

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kafkawire/kafkawire/interop/certs"
)

const outagePort = 29640 // of the first proxy; each has ten ports

// A front is a proxy and its client.
type front struct {
	name    string
	brokers int // the port of node 1
	flags   []string
	options []kgo.Opt

	proxy  *process
	client *kgo.Client
}

// outage restarts proxies with -sasl, and then kills a broker. No call may fail that would
// succeed without a proxy.
func (x *interop) outage() error {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(x.ctx, 4*time.Minute)
	defer cancel()
	config, err := certs.Config(x.certs, "client")
	if err != nil {
		return err
	}
	pem, login := filepath.Join(x.certs, "proxy.pem"), []kgo.Opt{kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())}
	known := []string{"-sasl", "-cluster-id", "shown", "-broker-offset", "100"}
	for n, address := range x.cluster.addresses(securePort) {
		known = append(known, "-broker", fmt.Sprintf("%d=%s", n+1, address))
	}
	fronts := []*front{
		{name: "plain", brokers: brokerPort},
		{name: "tls", brokers: brokerPort, flags: []string{"-tls-cert", pem, "-tls-key", pem, "-advertise", clientName},
			options: []kgo.Opt{kgo.Dialer(certs.Local{}.DialTLS(config)), kgo.SeedBrokers(fmt.Sprintf("%s:%d", clientName, outagePort+10))}},
		{name: "sasl", brokers: securePort, flags: []string{"-sasl"}, options: login},
		{name: "sasl-shifted", brokers: securePort, flags: known, options: login},
	}
	a, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer a.Close()
	if err := createTopics(ctx, a, nodes, nodes, "outage"); err != nil {
		return err
	}
	for i, f := range fronts {
		defer f.close()
		port := outagePort + 10*i
		if err := x.startFront(f, port); err != nil {
			return err
		}
		err := f.produce(ctx)
		if err == nil && f.brokers == securePort {
			err = errors.Join(x.startFront(f, port), f.greet(ctx), f.produce(ctx))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}

	x.cluster.procs[0].end(0)
	results := make(chan error)
	for _, f := range fronts {
		go func() { results <- f.survive(ctx) }()
	}
	for range fronts {
		err = errors.Join(err, <-results)
	}
	if err := errors.Join(err, x.cluster.start(x.here, 0), x.cluster.await(ctx, nodes), inSync(ctx, a)); err != nil {
		return err
	}
	fmt.Printf("outage: franz-go went on after restarts with -sasl, and with a killed broker, %.0f s\n", time.Since(begun).Seconds())
	return nil
}

// startFront starts a proxy and its client, or restarts the proxy.
func (x *interop) startFront(f *front, port int) (err error) {
	first := fmt.Sprintf("%s:%d", clientHost, port)
	if f.proxy != nil {
		f.proxy.end(30 * time.Second)
	} else if f.client, err = kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(first), kgo.RecordPartitioner(kgo.ManualPartitioner())}, f.options...)...); err != nil {
		return err
	}
	args := []string{"proxy", "-listen", first, "-ports", fmt.Sprintf("%d-%d", port+1, port+9), "-bootstrap", strings.Join(x.cluster.addresses(f.brokers), ",")}
	f.proxy, err = launch(exec.Command(filepath.Join(x.dir, "kafkawire"), append(args, f.flags...)...), filepath.Join(x.dir, "outage-"+f.name+".log"))
	if err != nil {
		return err
	}
	return listens(x.ctx, fmt.Sprintf("%s:%d", clientHost, port+9))
}

func (f *front) close() {
	if f.client != nil {
		f.client.Close()
	}
	if f.proxy != nil {
		f.proxy.end(0)
	}
}

// produce writes a record to each partition, and so to each broker.
func (f *front) produce(ctx context.Context) error {
	var records []*kgo.Record
	for n := range int32(nodes) {
		records = append(records, &kgo.Record{Topic: "outage", Partition: n, Value: []byte(f.name)})
	}
	return f.client.ProduceSync(ctx, records...).FirstErr()
}

// greet returns to each broker's port. franz-go names the cluster and node that it expects there.
func (f *front) greet(ctx context.Context) error {
	for _, b := range f.client.DiscoveredBrokers() {
		if _, err := b.RetriableRequest(ctx, kmsg.NewPtrListGroupsRequest()); err != nil {
			return fmt.Errorf("after a restart: %w", err)
		}
	}
	return nil
}

// survive asks all brokers, of which one is dead, and then produces.
func (f *front) survive(ctx context.Context) error {
	failed := 0
	for _, b := range f.client.DiscoveredBrokers() {
		b.Request(ctx, kmsg.NewPtrListGroupsRequest()) // uses up a connection from before the crash
		_, err := b.Request(ctx, kmsg.NewPtrListGroupsRequest())
		if _, final := errors.AsType[*kgo.ErrFirstReadEOF](err); final || errors.Is(err, kerr.InvalidRequest) {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		if err != nil {
			failed++
		}
	}
	if err := f.produce(ctx); err != nil || failed != 1 {
		return errors.Join(fmt.Errorf("%s: %d brokers didn't answer after one was killed", f.name, failed), err)
	}
	return nil
}
