package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/api/consumeroffsets"
)

// BenchmarkStored does what a lag exporter does with each record of __consumer_offsets.
func BenchmarkStored(b *testing.B) {
	commits, size := variedCommits(10_000)
	compare(b, input{name: "read commits", bytes: size, item: "record", items: len(commits)}, commitSides(commits))
}

// A storedRecord is a record of __consumer_offsets.
type storedRecord struct{ key, value []byte }

// variedCommits returns n commits of 200 groups, and their size. A group commits 1 to 12 partitions
// of a topic at a time. Half of these runs have version 3, and half version 4 with a topic id. One in 8 has
// metadata, and one in 50 consists of tombstones. The records lie in one buffer, as in a batch.
func variedCommits(n int) (commits []storedRecord, size int) {
	random := rand.New(rand.NewPCG(1, 2))
	words := []string{"billing", "search-indexer", "etl", "connect-warehouse-sink", "orders", "clickstream.enriched", "audit"}
	name := func(i int) string { return fmt.Sprint(words[i%len(words)], "-", i) }
	log := make([]byte, 0, 200*n)
	for len(commits) < n {
		key := kmsg.OffsetCommitKey{Version: 1, Group: name(random.IntN(200)), Topic: name(random.IntN(50))}
		value := kmsg.OffsetCommitValue{Version: 3 + int16(random.IntN(2)), CommitTimestamp: 1790000000000 + int64(len(commits))}
		binary.BigEndian.PutUint64(value.TopicID[:], random.Uint64())
		if random.IntN(8) == 0 {
			value.Metadata = name(random.IntN(1_000_000))
		}
		deleted := random.IntN(50) == 0
		for range min(1+random.IntN(12), n-len(commits)) {
			key.Partition += 1 + random.Int32N(4)
			value.Offset, value.LeaderEpoch = random.Int64N(1<<40), random.Int32N(100)
			start := len(log)
			log = key.AppendTo(log)
			r := storedRecord{key: log[start:]}
			if !deleted {
				log = value.AppendTo(log)
				r.value = log[start+len(r.key):]
			}
			commits = append(commits, r)
		}
	}
	return commits, len(log)
}

// commitSides finds the type of each record, and reads group, topic, partition, offset and time.
func commitSides(commits []storedRecord) []side {
	var record consumeroffsets.Record
	var key kmsg.OffsetCommitKey
	var value kmsg.OffsetCommitValue
	return withKmsg(func() { sink = readCommits(&record, commits) }, func() { sink = kmsgReadCommits(&key, &value, commits) })
}

func readCommits(record *consumeroffsets.Record, commits []storedRecord) uint64 {
	sum := int64(0)
	for _, r := range commits {
		must(record.Parse(r.key, r.value))
		key, value := record.OffsetCommit()
		if key == nil {
			continue
		}
		sum += int64(len(key.Group())+len(key.Topic())) + int64(key.Partition())
		if value != nil {
			sum += value.Offset() + value.CommitTimestamp()
		}
	}
	return uint64(sum)
}

func kmsgReadCommits(key *kmsg.OffsetCommitKey, value *kmsg.OffsetCommitValue, commits []storedRecord) uint64 {
	sum := int64(0)
	for _, r := range commits {
		if len(r.key) < 2 || binary.BigEndian.Uint16(r.key) > 1 {
			continue
		}
		must(key.UnsafeReadFrom(r.key))
		sum += int64(len(key.Group)+len(key.Topic)) + int64(key.Partition)
		if r.value != nil {
			must(value.UnsafeReadFrom(r.value))
			sum += value.Offset + value.CommitTimestamp
		}
	}
	return uint64(sum)
}
