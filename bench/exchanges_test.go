package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/kafkawire/kafkawire/examples/embedding"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

const exchangeVersion, brokerCount = 12, 3

// An exchange has the bodies of messages about 1 to 4 topics of 1 to 12 partitions each.
type exchange struct {
	produce, fetch, metadata []byte              // requests
	produced, fetched        [brokerCount][]byte // responses
	stored                   [][][]byte          // batches, by fetch offset
	model                    map[string][]embedding.Partition
	quorum                   quorum
}

const quorumVersion, quorumTopic = 2, "__cluster_metadata"

// A quorum has 3 or 5 voters and up to 20 observers.
type quorum struct {
	number            int // of its exchange
	request           []byte
	voters, observers []describequorum.ResponseReplicaStateData
}

func newQuorum(number int) quorum {
	r := rand.New(rand.NewPCG(3, uint64(number)))
	replicas := func(n int) (all []describequorum.ResponseReplicaStateData) {
		for range n {
			all = append(all, describequorum.ResponseReplicaStateData{
				ReplicaID: r.Int32(), ReplicaDirectoryID: fastcodec.UUID{Hi: r.Uint64(), Lo: r.Uint64()},
				LogEndOffset: r.Int64(), LastFetchTimestamp: r.Int64(), LastCaughtUpTimestamp: r.Int64(),
			})
		}
		return all
	}
	var ask describequorum.RequestData
	ask.AddPartition([]byte(quorumTopic), 0)
	request, err := ask.AppendTo(nil, quorumVersion)
	must(err)
	return quorum{number, request, replicas(3 + 2*r.IntN(2)), replicas(r.IntN(21))}
}

func (q *quorum) response() *describequorum.ResponseData {
	d := describequorum.NewResponseData()
	p := d.AddPartition([]byte(quorumTopic), 0)
	p.LeaderID, p.LeaderEpoch, p.CurrentVoters, p.Observers = q.voters[0].ReplicaID, 2, slices.Clone(q.voters), slices.Clone(q.observers)
	return &d
}

func leaderOf(partition int32) int { return int(partition % brokerCount) }

func bodyOf(d fastcodec.Appender) []byte {
	body, err := d.AppendTo(nil, exchangeVersion)
	must(err)
	return body
}

// newExchanges returns n exchanges with about size bytes of records per partition, in four batches.
func newExchanges(n, size int) []exchange {
	r, model := rand.New(rand.NewPCG(1, 2)), map[string][]embedding.Partition{}
	names := make([]string, 40)
	for i := range names {
		names[i] = fmt.Sprint("orders.region-", i)
		for p := range 1 + r.Int32N(48) {
			replicas := []int32{p % 3, (p + 1) % 3, (p + 2) % 3}
			model[names[i]] = append(model[names[i]], embedding.Partition{Leader: p % 3, Epoch: 3, Replicas: replicas, ISR: replicas})
		}
	}
	all := make([]exchange, n)
	for i := range all {
		r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		all[i] = newExchange(r, names[:1+r.IntN(4)], size)
		all[i].model, all[i].quorum = model, newQuorum(i)
	}
	return all
}

func newExchange(r *rand.Rand, topics []string, size int) (x exchange) {
	write, read, describe := produce.RequestData{Acks: 1, TimeoutMs: 3000}, fetch.NewRequestData(), metadata.NewRequestData()
	var produced [brokerCount]produce.ResponseData
	var fetched [brokerCount]fetch.ResponseData
	for _, topic := range topics {
		name, id := []byte(topic), fastcodec.UUID{}
		describe.Topics = append(describe.Topics, metadata.RequestTopicData{Topic: name})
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
	x.produce, x.fetch, x.metadata = bodyOf(&write), bodyOf(&read), bodyOf(&describe)
	for b := range brokerCount {
		x.produced[b], x.fetched[b] = bodyOf(&produced[b]), bodyOf(&fetched[b])
	}
	return x
}
