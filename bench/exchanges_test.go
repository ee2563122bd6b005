package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/kafkawire/kafkawire/examples/basics"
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
	describeQuorum           []byte              // a request
	cluster                  *basics.Cluster
	quorum                   basics.Quorum
}

const quorumVersion, quorumTopic = 2, "__cluster_metadata"

// newQuorum returns a quorum of 3 or 5 voters with one or two listeners each, and up to 20 observers.
func newQuorum(seed int) basics.Quorum {
	r := rand.New(rand.NewPCG(3, uint64(seed)))
	replicas := func(n int) (all []basics.Replica) {
		for i := range n {
			all = append(all, basics.Replica{ID: r.Int32(), Directory: [16]byte{byte(i), 1}, End: r.Int64(), LastFetchMs: r.Int64(), CaughtUpMs: r.Int64()})
		}
		return all
	}
	q := basics.Quorum{Epoch: 2, HighWatermark: r.Int64(), Voters: replicas(3 + 2*r.IntN(2)), Observers: replicas(r.IntN(21))}
	q.Leader = q.Voters[0].ID
	for i := range q.Voters {
		host := fmt.Sprintf("controller-%d.kafka.svc.cluster.local", r.IntN(1000))
		q.Voters[i].Listeners = []basics.Listener{{Name: "CONTROLLER", Host: host, Port: 9093}, {Name: "CONTROLLER_SSL", Host: host, Port: 9094}}[:1+r.IntN(2)]
	}
	return q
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
	cluster := &basics.Cluster{ID: "MkU3OEVBNTcwNTJENDM2Qg", Topics: map[string]*basics.Topic{}}
	for id := range int32(brokerCount) {
		cluster.Brokers = append(cluster.Brokers, basics.Broker{ID: id, Host: fmt.Sprintf("broker-%d.kafka.svc.cluster.local", id), Port: 9092})
	}
	names := make([]string, 40)
	for i := range names {
		names[i] = fmt.Sprint("orders.region-", i)
		topic := new(basics.Topic)
		cluster.Topics[names[i]] = topic
		for p := range 1 + r.Int32N(48) {
			replicas := []int32{p % 3, (p + 1) % 3, (p + 2) % 3}
			topic.Partitions = append(topic.Partitions, basics.Partition{Leader: p % 3, Epoch: 3, Replicas: replicas, ISR: replicas})
		}
	}
	all := make([]exchange, n)
	for i := range all {
		r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		all[i] = newExchange(r, names[:1+r.IntN(4)], size)
		all[i].cluster, all[i].quorum = cluster, newQuorum(i)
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
	var ask describequorum.RequestData
	ask.AddPartition([]byte(quorumTopic), 0)
	body, err := ask.AppendTo(nil, quorumVersion)
	must(err)
	x.describeQuorum = body
	for b := range brokerCount {
		x.produced[b], x.fetched[b] = bodyOf(&produced[b]), bodyOf(&fetched[b])
	}
	return x
}
