// The messages of the benchmarks. They vary in version, shape and size, so that the processor can't predict every branch.

package kafkawire_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/examples/writer"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// A kind describes the messages of one benchmark.
type kind struct {
	name     string
	key      fastcodec.APIKey
	request  bool
	versions []int16
	view     fastcodec.Message
	build    func(r random, version int16) fastcodec.Appender
}

var messageKinds = []kind{
	{"DescribeQuorumResponse", fastcodec.DescribeQuorum, false, []int16{1, 2}, new(describequorum.Response), quorumResponse},
	{"ProduceRequest", fastcodec.Produce, true, []int16{7, 9, 12, 13}, new(produce.Request), produceRequest},
	{"FetchResponse", fastcodec.Fetch, false, []int16{11, 12, 16, 17}, new(fetch.Response), fetchResponse},
	{"MetadataResponse", fastcodec.Metadata, false, []int16{8, 12, 13}, new(metadata.Response), metadataResponse},
}

var generatedKinds = []kind{
	{name: "DescribeQuorumResponse", key: fastcodec.DescribeQuorum, versions: []int16{1, 2}, build: taggedQuorumResponse},
}

// lengthKinds are requests of up to 16 names, whose lengths all have one form.
var lengthKinds = []kind{
	{"length=1B", fastcodec.DeleteGroups, true, []int16{2}, new(deletegroups.Request), names(1, 126)},
	{"length=2B", fastcodec.DeleteGroups, true, []int16{2}, new(deletegroups.Request), names(127, 500)},
	{"length=3B", fastcodec.DeleteGroups, true, []int16{2}, new(deletegroups.Request), names(16_383, 17_000)},
	{"length=int16", fastcodec.DeleteGroups, true, []int16{1}, new(deletegroups.Request), names(1, 126)},
}

var (
	quorumRequests    = kind{versions: []int16{0, 1, 2}, build: quorumRequest}
	heartbeatRequests = kind{versions: []int16{3, 4}, build: heartbeatRequest}
	fetchRequests     = kind{versions: []int16{12, 16, 17}, build: fetchRequest}
)

const sampleCount = 512

type sample struct {
	version int16
	data    fastcodec.Appender
	body    []byte
}

type samples [sampleCount]sample

// samples returns the same messages in every run.
func (k kind) samples(t testing.TB) *samples {
	r, all := random{rand.New(rand.NewPCG(1, 2))}, new(samples)
	for i := range all {
		version := k.versions[r.IntN(len(k.versions))]
		data := k.build(r, version)
		body, err := data.AppendTo(nil, version)
		if err != nil {
			t.Fatal(err)
		}
		all[i] = sample{version, data, body}
	}
	return all
}

func (all *samples) meanSize() int64 {
	var sum int64
	for i := range all {
		sum += int64(len(all[i].body))
	}
	return sum / sampleCount
}

type random struct{ *rand.Rand }

var letters = bytes.Repeat([]byte("abcdefghij"), 2000)

func (r random) between(least, most int) int { return least + r.IntN(most-least+1) }
func (r random) text(least, most int) []byte { return letters[:r.between(least, most)] }
func (r random) id() fastcodec.UUID          { return fastcodec.UUID{Hi: r.Uint64(), Lo: r.Uint64()} }
func (r random) oneIn(n int) bool            { return r.IntN(n) == 0 }

// records returns bytes whose compact length takes one, two or, seldom, three bytes.
func (r random) records() []byte {
	switch {
	case r.oneIn(32):
		return r.text(16_383, 20_000)
	case r.oneIn(4):
		return r.text(70, 126)
	}
	return r.text(127, 1000)
}

func names(least, most int) func(random, int16) fastcodec.Appender {
	return func(r random, _ int16) fastcodec.Appender {
		d := new(deletegroups.RequestData)
		for range r.between(0, 16) {
			d.GroupsNames = append(d.GroupsNames, r.text(least, most))
		}
		return d
	}
}

var quorumTopic = []byte("__cluster_metadata")

func quorumRequest(r random, _ int16) fastcodec.Appender {
	d := new(describequorum.RequestData)
	d.Reset()
	for p := range r.between(1, 2) {
		d.AddPartition(quorumTopic, int32(p))
	}
	return d
}

// quorumResponse has three or five voters, and up to six observers.
func quorumResponse(r random, version int16) fastcodec.Appender {
	d := new(describequorum.ResponseData)
	d.Reset()
	p := d.AddPartition(quorumTopic, 0)
	voters := 3 + 2*r.IntN(2)
	for i := range voters + r.IntN(7) {
		replica := describequorum.ResponseReplicaStateData{ReplicaID: int32(i), LogEndOffset: r.Int64()}
		if version >= 2 {
			replica.ReplicaDirectoryID = r.id()
		}
		if i >= voters {
			p.Observers = append(p.Observers, replica)
			continue
		}
		p.CurrentVoters = append(p.CurrentVoters, replica)
		if version >= 2 {
			listener := describequorum.ResponseListenerData{Name: r.text(10, 10), Host: r.text(8, 50), Port: 9093}
			d.Nodes = append(d.Nodes, describequorum.ResponseNodeData{NodeID: int32(i), Listeners: []describequorum.ResponseListenerData{listener}})
		}
	}
	return d
}

// taggedQuorumResponse has the values of quorumResponse in the structs of examples/writer.
func taggedQuorumResponse(r random, version int16) fastcodec.Appender {
	d := quorumResponse(r, version).(*describequorum.ResponseData)
	p := &d.Topics[0].Partitions[0]
	q := &writer.Quorum{Voters: taggedReplicas(p.CurrentVoters), Observers: taggedReplicas(p.Observers)}
	for i, node := range d.Nodes {
		l := node.Listeners[0]
		q.Voters[i].Listeners = []writer.Listener{{Name: string(l.Name), Host: string(l.Host), Port: l.Port}}
	}
	topic := writer.Topic{Name: quorumTopic, Partitions: []writer.Partition{{Quorum: q}}}
	return &writer.Answer{Topics: []writer.Topic{topic}, Nodes: q.Voters}
}

func taggedReplicas(states []describequorum.ResponseReplicaStateData) []writer.Replica {
	all := make([]writer.Replica, len(states))
	for i, s := range states {
		all[i] = writer.Replica{ID: s.ReplicaID, Directory: s.ReplicaDirectoryID.Bytes(), End: s.LogEndOffset}
	}
	return all
}

func TestGeneratedWriterIsTimedOnTheSameResponses(t *testing.T) {
	want := messageKinds[0].samples(t)
	for i, got := range generatedKinds[0].samples(t) {
		if !bytes.Equal(got.body, want[i].body) {
			t.Fatalf("response %d is\n%x, want\n%x", i, got.body, want[i].body)
		}
	}
}

// produceRequest has one or two topics of up to four partitions.
func produceRequest(r random, _ int16) fastcodec.Appender {
	d := new(produce.RequestData)
	d.Reset()
	d.Acks = -1
	if r.oneIn(4) {
		d.TransactionalID = r.text(2, 80)
	}
	for range r.between(1, 2) {
		topic, id := r.text(2, 60), r.id()
		for p := range r.between(1, 4) {
			d.AddPartition(topic, id, int32(p)).Records = r.records()
		}
	}
	return d
}

func heartbeatRequest(r random, _ int16) fastcodec.Appender {
	return &heartbeat.RequestData{GroupID: r.text(2, 40), GenerationID: r.Int32N(100), MemberID: r.text(40, 60)}
}

const (
	clusterTopics = 1000
	topicPrefix   = "orders."
)

// clusterTopic returns the name and the id of one of the topics that fetchRequest asks for.
func clusterTopic(i int) ([]byte, fastcodec.UUID) {
	r := random{rand.New(rand.NewPCG(3, uint64(i)))}
	return fmt.Appendf(nil, "%s%s-%d", topicPrefix, r.text(2, 40), i), r.id()
}

// fetchRequest has up to 100 topics of one partition.
func fetchRequest(r random, _ int16) fastcodec.Appender {
	d := new(fetch.RequestData)
	d.Reset()
	for _, i := range r.Perm(clusterTopics)[:r.between(1, 100)] {
		topic, id := clusterTopic(i)
		d.AddPartition(topic, id, 0)
	}
	return d
}

// fetchResponse has up to three topics of up to eight partitions, half of them with records.
// Some partitions have an aborted transaction, or tagged fields for a new leader.
func fetchResponse(r random, version int16) fastcodec.Appender {
	d := new(fetch.ResponseData)
	d.Reset()
	committed := r.oneIn(2)
	for range r.between(0, 3) {
		topic, id := r.text(2, 60), r.id()
		for i := range r.between(1, 8) {
			p := d.AddPartition(topic, id, int32(i))
			p.HighWatermark = r.Int64()
			if r.oneIn(2) {
				p.Records = r.records()
			}
			if !committed {
				p.AbortedTransactions = nil
			} else if r.oneIn(8) {
				p.AbortedTransactions = []fetch.ResponseAbortedTransactionData{{ProducerID: r.Int64()}}
			}
			if version >= 12 && r.oneIn(32) {
				p.CurrentLeader = fetch.ResponseCurrentLeaderData{LeaderID: 2, LeaderEpoch: 7}
				d.NodeEndpoints = endpoints(r, version)
			}
		}
	}
	return d
}

// endpoints returns a tagged field whose size takes one or two bytes.
func endpoints(r random, version int16) (all []fetch.ResponseNodeEndpointData) {
	if version < 16 {
		return nil
	}
	for i := range r.between(1, 5) {
		all = append(all, fetch.ResponseNodeEndpointData{NodeID: int32(i), Host: r.text(8, 50), Port: 9092})
	}
	return all
}

// metadataResponse has three to six brokers, and up to ten topics. Most have up to twelve partitions.
func metadataResponse(r random, version int16) fastcodec.Appender {
	d := new(metadata.ResponseData)
	d.Reset()
	d.ClusterID = r.text(22, 22)
	for i := range r.between(3, 6) {
		d.Brokers = append(d.Brokers, metadata.ResponseBrokerData{NodeID: int32(i), Host: r.text(8, 50), Port: 9092})
	}
	replicas := []int32{0, 1, 2}
	for range r.between(0, 10) {
		topic, id, partitions := r.text(2, 60), r.id(), r.between(1, 12)
		if r.oneIn(64) {
			partitions = 128
		}
		for i := range partitions {
			p := d.AddPartition(topic, id, int32(i))
			p.ReplicaNodes, p.IsrNodes = replicas, replicas
			if r.oneIn(16) {
				p.IsrNodes, p.OfflineReplicas = replicas[:2], replicas[2:]
			}
		}
	}
	if version >= 9 && r.oneIn(32) {
		d.UnknownTags = []fastcodec.Tag{{Number: 100, Data: r.text(1, 20)}}
	}
	return d
}
