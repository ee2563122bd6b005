package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

const exchangeVersion, brokerCount = 12, 3

// An exchange has the bodies of messages about 1 to 4 topics of 1 to 12 partitions each.
type exchange struct {
	produce, fetch    []byte              // requests
	produced, fetched [brokerCount][]byte // responses
	stored            [][][]byte          // batches, by fetch offset
}

func leaderOf(partition int32) int { return int(partition % brokerCount) }

func bodyOf(d fastcodec.Appender) []byte {
	body, err := d.AppendTo(nil, exchangeVersion)
	must(err)
	return body
}

// newExchanges returns n exchanges with about size bytes of records per partition, in four batches.
func newExchanges(n, size int) []exchange {
	r := rand.New(rand.NewPCG(1, 2))
	names := make([]string, 40)
	for i := range names {
		names[i] = fmt.Sprint("orders.region-", i)
	}
	all := make([]exchange, n)
	for i := range all {
		r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		all[i] = newExchange(r, names[:1+r.IntN(4)], size)
	}
	return all
}

func newExchange(r *rand.Rand, topics []string, size int) (x exchange) {
	write, read := produce.RequestData{Acks: 1, TimeoutMs: 3000}, fetch.NewRequestData()
	var produced [brokerCount]produce.ResponseData
	var fetched [brokerCount]fetch.ResponseData
	for _, topic := range topics {
		name, id := []byte(topic), fastcodec.UUID{}
		for _, p := range r.Perm(24)[:1+r.IntN(12)] {
			p, batches := int32(p), make([][]byte, 4)
			for i := range batches {
				batches[i] = slices.Repeat([]byte{byte(r.IntN(128))}, size/8+r.IntN(size/4))
			}
			read.AddPartition(name, id, p).FetchOffset = int64(len(x.stored))
			x.stored = append(x.stored, batches)
			a, b := produced[leaderOf(p)].AddPartition(name, id, p), fetched[leaderOf(p)].AddPartition(name, id, p)
			a.BaseOffset, b.HighWatermark, b.Records, b.AbortedTransactions = r.Int64(), r.Int64(), slices.Concat(batches...), nil
			write.AddPartition(name, id, p).Records = b.Records
			if r.IntN(50) == 0 {
				a.ErrorCode, a.CurrentLeader.LeaderID = fastcodec.CodeNotLeaderOrFollower, 2
				b.AbortedTransactions = []fetch.ResponseAbortedTransactionData{{ProducerID: 4, FirstOffset: 5}}
			}
		}
	}
	x.produce, x.fetch = bodyOf(&write), bodyOf(&read)
	for b := range brokerCount {
		x.produced[b], x.fetched[b] = bodyOf(&produced[b]), bodyOf(&fetched[b])
	}
	return x
}
