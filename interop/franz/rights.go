// franz-go with the least rights. ../leastrights.go describes the roles.

package main

import (
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

func rights(name, producer, copier, consumer string) {
	p, err := kgo.NewClient(kgo.SeedBrokers(producer))
	expect(nil, err)
	for _, value := range []string{"a", "b", "c"} {
		expect(nil, sendOne(p, name+".in", value))
	}
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(copier), kgo.TransactionalID(name+".txn"), kgo.ConsumerGroup(name+".copier"), kgo.ConsumeTopics(name+".in"))
	expect(nil, err)
	expect(nil, s.Begin())
	for copied := 0; copied < 3; {
		fetches := s.PollFetches(ctx)
		expect(nil, fetches.Err())
		for r := range fetches.RecordsAll() {
			expect(nil, sendOne(s.Client(), name+".out", string(r.Value)))
			copied++
		}
	}
	if committed, err := s.End(ctx, kgo.TryCommit); !committed {
		log.Panicf("not committed: %v", err)
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(consumer), kgo.ConsumerGroup(name+".consumer"), kgo.ConsumeTopics(name+".out"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.GreedyAutoCommit())
	expect(nil, err)
	expect(nil, readValues(c, "a", "b", "c"))
}
