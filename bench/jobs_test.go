package main

import (
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkJob measures what programs do, from the first byte to the last.
func BenchmarkJob(b *testing.B) {
	frames := recorded(b)
	audit := framesInput("audit", frames)
	audit.cpu = true // with what garbage collection costs on other CPUs
	compare(b, audit, auditSides(frames))

	cluster, hide := sample.Metadata10x12(), sample.Rewritings()[0]
	compare(b, input{name: "hide", bytes: len(hide.Frame)}, rewriteSides(&hide))
	compare(b, input{name: "find", bytes: len(cluster.Body)}, findSides(&cluster))

	segment := slices.Concat(encodedBatches(records.None)...)
	compare(b, input{name: "produce", bytes: len(segment), item: "record", items: recordCount}, produceSides())
	compare(b, input{name: "segment", bytes: len(segment), item: "record", items: recordCount}, segmentSides(segment))

	benchmarkEmbedding(b)
}

func benchmarkEmbedding(b *testing.B) {
	for _, job := range embeddingJobs {
		b.Run("input="+job.name, func(b *testing.B) {
			// A branch predictor learns a few hundred exchanges. Large ones spend their time copying.
			count, size, to := 4096, 200, io.Discard
			if job.large {
				count, size, to = 24, 64<<10, drainedSocket(b)
			}
			all, out := newExchanges(count, size), new(output)
			ours, theirs := job.handlers(out)
			var spent time.Duration
			in := input{item: "message", items: len(all), bytes: sameFrames(b, all, out, ours, theirs), spent: &spent}
			out.to = to
			pass := func(handle handler) func() {
				return func() {
					for at := 0; at < len(all); at += 128 {
						group := all[at:min(at+128, len(all))]
						warmBodies(group, job.name)
						start := time.Now()
						for i := range group {
							handle(&group[i])
						}
						spent += time.Since(start)
					}
				}
			}
			timeSides(b, in, withKmsg(pass(ours), pass(theirs)))
		})
	}
}

// warmBodies brings the input of split, merge or change into the cache, as reading it from a socket
// would. The bodies of all exchanges don't fit there, so these jobs would otherwise time cache misses.
func warmBodies(group []exchange, job string) {
	read := func(bodies ...[]byte) {
		for _, body := range bodies {
			for i := 0; i < len(body); i += 32 {
				sink += uint64(body[i])
			}
		}
	}
	for i := range group {
		switch x := &group[i]; job {
		case "split":
			read(x.produce)
		case "merge":
			read(x.produced[:]...)
		case "change":
			read(x.fetch)
		}
	}
}

// findSides looks up the leader of the last partition of a topic in the middle.
func findSides(cluster *sample.Frame) []side {
	var m metadata.Response
	must(m.Parse(cluster.Body, cluster.Version))
	name, n := "", 0
	for t := range m.Topics().All() {
		n++
		if n == m.Topics().Len()/2 {
			name = string(t.Topic())
		}
	}
	const partition = 11
	k := kmsg.MetadataResponse{Version: cluster.Version}
	return withKmsg(func() {
		must(m.Parse(cluster.Body, cluster.Version))
		for p := range m.Partitions() {
			if p.Partition() == partition && string(p.Topic()) == name {
				sink = uint64(p.LeaderID())
				return
			}
		}
		panic("not found")
	}, func() {
		must(k.UnsafeReadFrom(cluster.Body))
		for i := range k.Topics {
			if t := &k.Topics[i]; *t.Topic == name {
				for _, p := range t.Partitions {
					if p.Partition == partition {
						sink = uint64(p.Leader)
						return
					}
				}
			}
		}
		panic("not found")
	})
}

// produceSides builds each batch of the sample and writes the request that carries it.
func produceSides() []side {
	ours, theirs := builders()
	const topic, client, version = "orders", "checkout", 9
	req, header := produce.NewRequestData(), fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: version, ClientID: []byte(client)}
	req.Acks, req.TimeoutMs = -1, 30000
	partition := req.AddPartition([]byte(topic), fastcodec.UUID{}, 3)
	k := kmsg.NewPtrProduceRequest()
	k.Version, k.Acks, k.TimeoutMillis = version, -1, 30000
	k.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 3}}}}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(client))
	a, b := make([]byte, 0, 1<<16), make([]byte, 0, 1<<16)
	return withKmsg(sumOf(ours, func(build func() []byte) uint64 {
		partition.Records = build()
		var err error
		a, err = fastcodec.AppendRequest(a[:0], &header, &req)
		must(err)
		written = a
		return crcOf(partition.Records)
	}), sumOf(theirs, func(build func() []byte) uint64 {
		batch := build()
		k.Topics[0].Partitions[0].Records = batch
		b = formatter.AppendRequest(b[:0], k, 0)
		written = b
		return crcOf(batch)
	}))
}

// segmentSides reads the records of a log segment, without verifying checksums.
func segmentSides(segment []byte) []side {
	r := records.Reader{IgnoreCRC: true}
	return withKmsg(func() {
		r.Open(segment)
		sink = iterate(&r)
	}, func() {
		sum := uint64(0)
		for rest := segment; len(rest) > 0; {
			size := 12 + binary.BigEndian.Uint32(rest[8:])
			sum += kmsgIterate(rest[:size])
			rest = rest[size:]
		}
		sink = sum
	})
}
