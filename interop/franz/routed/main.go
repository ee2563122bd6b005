// The franz-go client of the part "router". interop/routed.go describes what it does and prints.
// Arguments: BOOTSTRAP TOPIC TRANSACTIONAL_TOPIC
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	topic, transactionalTopic := os.Args[2], os.Args[3]
	producing, stopProducing := context.WithCancel(context.Background())
	consuming, stopConsuming := context.WithCancel(context.Background())
	var producers, consumers sync.WaitGroup
	producers.Go(func() { produce(producing, topic) })
	producers.Go(func() { transact(producing, transactionalTopic) })
	consumers.Go(func() { consume(consuming, topic, "classic") })
	consumers.Go(func() { consume(consuming, topic, "consumer", kgo.ServerSideBalancer()) })
	consumers.Go(func() {
		consume(consuming, transactionalTopic, "isolated", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	})
	os.Stdin.Read(make([]byte, 1))
	stopProducing()
	producers.Wait()
	fmt.Println("stopped 0")
	io.Copy(io.Discard, os.Stdin)
	stopConsuming()
	consumers.Wait()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(os.Args[1]))...)
	check(err)
	return c
}

func record(topic string, n int) *kgo.Record {
	value := fmt.Append(nil, n)
	return &kgo.Record{Topic: topic, Key: value, Value: value}
}

func produce(running context.Context, topic string) {
	p, ctx := connect(), context.Background()
	defer p.Close()
	for n := 0; running.Err() == nil; n++ {
		p.Produce(ctx, record(topic, n), func(_ *kgo.Record, err error) {
			check(err)
			fmt.Println("acknowledged", n)
		})
		time.Sleep(5 * time.Millisecond)
	}
	check(p.Flush(ctx))
}

func transact(running context.Context, topic string) {
	p, ctx := connect(kgo.TransactionalID(topic)), context.Background()
	defer p.Close()
	for first := 0; running.Err() == nil; first += 10 {
		var batch []*kgo.Record
		for n := first; n < first+10; n++ {
			batch = append(batch, record(topic, n))
		}
		commit := first%30 != 0
		check(p.BeginTransaction())
		check(p.ProduceSync(ctx, batch...).FirstErr())
		check(p.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
		for n := first; commit && n < first+10; n++ {
			fmt.Println("committed", n)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func consume(running context.Context, topic, name string, options ...kgo.Opt) {
	c := connect(append(options, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic+"-"+name))...)
	defer c.Close()
	for running.Err() == nil {
		fetches := c.PollFetches(running)
		if err := fetches.Err(); err != nil && running.Err() == nil {
			log.Println(name, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { fmt.Println(name, string(r.Value)) })
	}
}
