// franz-go behind each policy. ../recovery.go describes the arguments and the output.

package main

import (
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

func recovery(args []string) {
	for pair := range slices.Chunk(args, 2) {
		name, seed := pair[0], kgo.SeedBrokers(pair[1])
		producer, err := kgo.NewClient(seed)
		expect(nil, err)
		expect(nil, producer.ProduceSync(ctx, &kgo.Record{Topic: name + "-open", Key: []byte("franz"), Value: []byte("plain")}).FirstErr())
		producer.Close()
		group, topics := name+"-franz-", kgo.ConsumeTopics(name+"-open", name+"-secret")
		go report(group+"classic", seed, topics, kgo.ConsumerGroup(group+"classic"))
		go report(group+"consumer", seed, topics, kgo.ConsumerGroup(group+"consumer"), kgo.ServerSideBalancer())
		go report(group+"share", seed, topics, kgo.ShareGroup(group+"share"))
	}
	io.Copy(io.Discard, os.Stdin)
}

// report prints what a consumer gets.
func report(group string, options ...kgo.Opt) {
	c, err := kgo.NewClient(options...)
	expect(nil, err)
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		fetches.EachError(func(topic string, _ int32, err error) { fmt.Println("error", group, topic, err) })
		for r := range fetches.RecordsAll() {
			fmt.Printf("got %s %s %s %s\n", group, r.Topic, r.Key, r.Value)
		}
	}
}
