// franz-go at examples/gateway. ../gateway.go describes the scenarios.

package main

import (
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func scenario(name string, run func()) {
	begun := time.Now()
	run()
	fmt.Println("ok", name, time.Since(begun).Seconds())
}

// expect ends the program unless got is the wanted error, which may be nil.
func expect(want, got error) {
	if !errors.Is(got, want) {
		log.Panicf("error %v, want %v", got, want)
	}
}

func sendOne(c *kgo.Client, topic, value string) error {
	return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

// readValues wants exactly the given values, in any order, and closes c.
func readValues(c *kgo.Client, want ...string) error {
	defer c.Close()
	var got []string
	for len(got) < len(want) {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		return fmt.Errorf("read %q, want %q", got, want)
	}
	return nil
}

func gateway(bootstrap string) {
	const own, secret, denied = "alice.franz", "alice.franz.secret", "bob.private"
	connect := func(options ...kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(bootstrap), kgo.SASL(plain.Auth{User: "alice", Pass: "alice-secret"}.AsMechanism()))...)
		expect(nil, err)
		return c
	}
	c := connect()
	expect(nil, sendOne(c, own, "first"))
	scenario("slow-key", func() {
		sent := make(chan error, 1)
		c.Produce(ctx, &kgo.Record{Topic: secret, Value: []byte("secret")}, func(_ *kgo.Record, err error) { sent <- err })
		time.Sleep(200 * time.Millisecond) // lets the first record go ahead
		expect(nil, sendOne(c, own, "plain"))
		if len(sent) > 0 {
			log.Panic("the other topic has waited for the key")
		}
		expect(nil, <-sent)
	})
	scenario("decrypt", func() {
		expect(nil, readValues(connect(kgo.ConsumerGroup(own), kgo.ConsumeTopics(own, secret)), "first", "plain", "secret"))
	})
	scenario("bad-record", func() {
		expect(kerr.ResourceNotFound, readValues(connect(kgo.ConsumeTopics(own+".bad.secret")), "x"))
	})
	scenario("bulk", func() {
		for _, p := range []*kgo.Client{c, connect(kgo.ProducerBatchCompression(kgo.NoCompression()))} {
			for size, count := range map[int]int{1: 100_000, 1000: 3000} {
				for range count {
					p.Produce(ctx, &kgo.Record{Topic: own + ".bulk.secret", Value: make([]byte, size)}, func(_ *kgo.Record, err error) { expect(nil, err) })
				}
				expect(nil, p.Flush(ctx))
			}
		}
	})
	scenario("produce", func() { expect(kerr.TopicAuthorizationFailed, sendOne(c, denied, "x")) })
	scenario("consume", func() {
		expect(kerr.TopicAuthorizationFailed, readValues(connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{denied: {0: kgo.NewOffset()}})), "x"))
		expect(kerr.GroupAuthorizationFailed, readValues(connect(kgo.ConsumerGroup(denied), kgo.ConsumeTopics(own)), "x"))
	})
	scenario("txn", func() {
		expect(kerr.TransactionalIDAuthorizationFailed, connect(kgo.TransactionalID(denied)).BeginTransaction())
		p := connect(kgo.TransactionalID(own))
		expect(nil, errors.Join(p.BeginTransaction(), sendOne(p, secret, "secret"), p.EndTransaction(ctx, kgo.TryCommit), p.BeginTransaction()))
		expect(kerr.TopicAuthorizationFailed, sendOne(p, denied, "x"))
		expect(nil, p.EndTransaction(ctx, kgo.TryAbort))
	})
	scenario("admin", func() {
		a := kadm.NewClient(c)
		created, err := a.CreateTopics(ctx, 1, 1, nil, own+".new", "bob.new")
		expect(nil, errors.Join(err, created[own+".new"].Err))
		expect(kerr.TopicAuthorizationFailed, created["bob.new"].Err)
		_, err = a.DeleteTopic(ctx, denied)
		expect(kerr.TopicAuthorizationFailed, err)
		if topics, err := a.ListTopics(ctx); !topics.Has(own) || topics.Has(denied) {
			log.Panicf("topics %v, %v", topics.Names(), err)
		}
	})
}
