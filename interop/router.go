// The part "router": examples/router between real clients and three brokers.

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	routerAddress = clientHost + ":29702"
	openTopic     = "router-open"
)

func (x *interop) router() error {
	ctx, cancel := context.WithTimeout(x.ctx, 10*time.Minute)
	defer cancel()
	if err := x.buildRouter(); err != nil {
		return err
	}
	bootstrap := x.cluster.addresses(brokerPort)[0] // the broker that is killed
	logFile := filepath.Join(x.dir, "router.log")
	p, err := launch(exec.Command(filepath.Join(x.dir, "router"), "-listen", routerAddress, "-bootstrap", bootstrap), logFile)
	if err != nil {
		return err
	}
	defer p.end(0)
	if err := listens(ctx, routerAddress); err != nil {
		return err
	}
	admin, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer admin.Close()
	if err := createRouted(ctx, admin, 1, openTopic, steadyTopic); err != nil {
		return err
	}
	err = errors.Join(checkAllocations(ctx, p, logFile), checkOpenTransaction(ctx))
	_, deleteErr := admin.DeleteTopics(ctx, openTopic, steadyTopic)
	if err := errors.Join(err, deleteErr, x.routedClients(ctx, admin)); err != nil {
		return fmt.Errorf("%w\nend of the router's log:\n%s", err, tail(logFile, 2000))
	}
	return nil
}

// createRouted creates topics through the router, and waits until each has a leader at every broker.
func createRouted(ctx context.Context, direct *kadm.Client, replicas int16, topics ...string) error {
	routed, err := kadm.NewOptClient(kgo.SeedBrokers(routerAddress))
	if err != nil {
		return err
	}
	defer routed.Close()
	created, err := routed.CreateTopics(ctx, nodes, replicas, nil, topics...)
	if err := errors.Join(err, created.Error()); err != nil {
		return err
	}
	return until(ctx, "the topics have a leader at every broker", func(ctx context.Context) (bool, error) {
		ends, listErr := direct.ListEndOffsets(ctx, topics...)
		described, err := direct.ListTopics(ctx, topics...)
		err = errors.Join(listErr, ends.Error(), err, described.Error())
		for _, t := range described {
			leaders := map[int32]bool{}
			for _, p := range t.Partitions {
				leaders[p.Leader] = true
			}
			if len(leaders) != nodes {
				err = errors.Join(err, fmt.Errorf("%s has the leaders %v", t.Topic, leaders))
			}
		}
		return err == nil, err
	})
}

// checkOpenTransaction checks that read_committed ends before an open transaction.
func checkOpenTransaction(ctx context.Context) error {
	p, err := kgo.NewClient(kgo.SeedBrokers(routerAddress), kgo.TransactionalID(openTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer p.Close()
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	if err := p.ProduceSync(ctx, recordPerPartition(openTopic)...).FirstErr(); err != nil {
		return err
	}
	committed, committedErr := kadm.NewClient(p).ListCommittedOffsets(ctx, openTopic)
	ends, err := kadm.NewClient(p).ListEndOffsets(ctx, openTopic)
	err = errors.Join(committedErr, committed.Error(), err, ends.Error(), p.EndTransaction(ctx, kgo.TryAbort))
	for n := range int32(nodes) {
		if stable, end := committed[openTopic][n].Offset, ends[openTopic][n].Offset; stable != 0 || end != 1 {
			err = errors.Join(err, fmt.Errorf("with a transaction open, partition %d ends at %d, and at %d for read_committed; want 1 and 0", n, end, stable))
		}
	}
	return err
}

func recordPerPartition(topic string) (all []*kgo.Record) {
	for n := range int32(nodes) {
		all = append(all, &kgo.Record{Topic: topic, Partition: n, Value: []byte("record")})
	}
	return all
}

// routedClients runs the clients while leaders and coordinators move, and a broker is killed.
func (x *interop) routedClients(ctx context.Context, admin *kadm.Client) error {
	var clients []*routedClient
	for _, name := range x.clients {
		command, err := x.routedCommand(name)
		if err != nil {
			return err
		}
		if command == nil {
			continue
		}
		c := newRoutedClient(name)
		if err := createRouted(ctx, admin, nodes, c.topic, c.transactionalTopic); err != nil {
			return err
		}
		if err := c.start(ctx, command, x.dir); err != nil {
			return err
		}
		clients = append(clients, c)
	}
	if len(clients) == 0 {
		return nil
	}
	forAll := func(f func(*routedClient, context.Context) error) error {
		var all sync.WaitGroup
		errs := make([]error, len(clients))
		for i, c := range clients {
			all.Go(func() { errs[i] = f(c, ctx) })
		}
		all.Wait()
		return errors.Join(errs...)
	}

	for _, s := range []step{
		{"clients started", func() error { return nil }},
		{"leaders moved", func() error { return moveLeaders(ctx, admin) }},
		{"broker killed", func() error {
			err := inSync(ctx, admin)
			x.cluster.procs[0].end(0)
			return err
		}},
	} {
		begun := time.Now()
		if err := s.do(); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		err := forAll(func(c *routedClient, ctx context.Context) error {
			err := c.awaitProgress(ctx)
			if err == nil {
				fmt.Printf("router: %s: %s went on, %.0f s\n", s.name, c.name, time.Since(begun).Seconds())
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if err := forAll((*routedClient).finish); err != nil {
		return err
	}
	if err := errors.Join(x.cluster.start(x.here, 0), x.cluster.await(ctx, nodes), inSync(ctx, admin)); err != nil {
		return err
	}
	for _, c := range clients {
		size, err := sizes(ctx, admin, []string{c.topic})
		if err != nil {
			return err
		}
		if err := c.compareWithLog(ctx, x.cluster.addresses(brokerPort), size[c.topic]); err != nil {
			return err
		}
		fmt.Printf("router: %s: %d records acknowledged, stored once and read in both group protocols; %d committed, and no others read\n",
			c.name, len(c.printed["acknowledged"]), len(c.printed["committed"]))
	}
	return nil
}
