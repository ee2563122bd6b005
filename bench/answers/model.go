package answers

import (
	"bytes"
	"fmt"
	"math/rand/v2"

	"github.com/kafkawire/kafkawire/examples/basics"
	"github.com/kafkawire/kafkawire/examples/writer"
	"github.com/kafkawire/kafkawire/fastcodec"
)

const topicCount, groupCount = 40, 300

// A model is the state of a broker. Only the generated writers need the tags of its types.
type model struct {
	clusterID  string
	controller int32
	brokers    []broker
	topics     map[string][]partition
	groups     map[string]*group

	// Requests for these never vary, so each client sees another state.
	visibleGroups [][]*group
	quorums       []basics.Quorum
	taggedQuorums []writer.Quorum // the same values, for the manual's other handler
}

type broker struct {
	_    struct{} `kafka:"Rack"`
	ID   int32    `kafka:"NodeID"`
	Port int32    `kafka:"Port"`
	Host string   `kafka:"Host"`
}

type partition struct {
	_          struct{}            `kafka:"OfflineReplicas"`
	Code       fastcodec.ErrorCode `kafka:"ErrorCode"`
	ID         int32               `kafka:"Partition"`
	Leader     int32               `kafka:"LeaderID"`
	Epoch      int32               `kafka:"LeaderEpoch,keepzero"`
	Replicas   []int32             `kafka:"ReplicaNodes"`
	ISR        []int32             `kafka:"IsrNodes"`
	Start, End int64
	LastBatch  []byte
}

// read returns the records for a consumer at offset.
func (p *partition) read(offset int64) []byte {
	if offset < p.End {
		return p.LastBatch
	}
	return []byte{}
}

// offsetFor stands in for appending to a log. Its result depends on the records, so that each
// server has to find them.
func (p *partition) offsetFor(records []byte) int64 { return p.End + int64(len(records)) }

type group struct {
	ID           string `kafka:"GroupID"`
	ProtocolType string `kafka:"ProtocolType"`
	State        string `kafka:"GroupState"`
	Type         string `kafka:"GroupType"`
	Generation   int32
}

func (g *group) check(generation int32) fastcodec.ErrorCode {
	if generation != g.Generation {
		return fastcodec.CodeIllegalGeneration
	}
	return 0
}

var words = []string{"etl", "orders", "billing", "search-indexer", "fraud-detection", "connect-warehouse-sink"}

func topicName(i int) string { return fmt.Sprintf("%s.region-%d", words[i%len(words)], i) }

func groupName(i int) string {
	return fmt.Sprintf("%s-%s-%d", words[i%len(words)], words[i/len(words)%3], i)
}

func controllerHost(r *rand.Rand) string {
	return fmt.Sprintf("controller-%d.kafka.svc.cluster.local", r.IntN(1000))
}

func oneOf(r *rand.Rand, all ...string) string { return all[r.IntN(len(all))] }

// some returns 1 to most different numbers below n.
func some(r *rand.Rand, most, n int) []int { return r.Perm(n)[:min(n, 1+r.IntN(most))] }

func newModel(r *rand.Rand, clients int) *model {
	m := &model{clusterID: "MkU3OEVBNTcwNTJENDM2Qg", controller: 1, topics: map[string][]partition{}, groups: map[string]*group{}}
	for id := range int32(3) {
		m.brokers = append(m.brokers, broker{ID: id, Port: 9092, Host: fmt.Sprintf("broker-%d.kafka.svc.cluster.local", id)})
	}
	for i := range topicCount {
		m.topics[topicName(i)] = newPartitions(r)
	}
	groups := make([]group, groupCount)
	for i := range groups {
		groups[i] = group{
			ID:           groupName(i),
			ProtocolType: oneOf(r, "consumer", "consumer", "consumer", "connect"),
			State:        oneOf(r, "Stable", "Stable", "Stable", "Empty", "PreparingRebalance"),
			Type:         oneOf(r, "classic", "classic", "consumer"),
			Generation:   1 + r.Int32N(100),
		}
		m.groups[groups[i].ID] = &groups[i]
	}
	for range clients {
		var visible []*group
		for _, i := range some(r, 40, groupCount) {
			visible = append(visible, &groups[i])
		}
		m.visibleGroups = append(m.visibleGroups, visible)
	}
	// Separate loops keep the memory of each kind of quorum together.
	for range clients {
		m.quorums = append(m.quorums, newQuorum(r))
	}
	m.tagQuorums()
	return m
}

// newSmallModel returns a model with nothing but quorums. Each has three voters with one listener, and no observers.
func newSmallModel(clients int) *model {
	r := rand.New(rand.NewPCG(3, 4))
	m := new(model)
	for range clients {
		voters := newReplicas(r, 3)
		for i := range voters {
			voters[i].Listeners = []basics.Listener{{Name: "CONTROLLER", Host: controllerHost(r), Port: 9093}}
		}
		m.quorums = append(m.quorums, basics.Quorum{Leader: voters[0].ID, Epoch: 2, HighWatermark: r.Int64(), Voters: voters})
	}
	m.tagQuorums()
	return m
}

func (m *model) tagQuorums() {
	for _, q := range m.quorums {
		m.taggedQuorums = append(m.taggedQuorums, writer.Quorum{
			Leader: q.Leader, Epoch: q.Epoch, HighWatermark: q.HighWatermark,
			Voters: taggedReplicas(q.Voters), Observers: taggedReplicas(q.Observers),
		})
	}
}

// newPartitions returns 1 to 48 partitions, of which a few have a replica that lags.
func newPartitions(r *rand.Rand) []partition {
	all := make([]partition, 1+r.IntN(48))
	for i := range all {
		id := int32(i)
		replicas := []int32{id % 3, (id + 1) % 3, (id + 2) % 3}
		all[i] = partition{
			ID: id, Leader: replicas[0], Epoch: r.Int32N(10), Replicas: replicas, ISR: replicas,
			Start: r.Int64N(100), End: 100 + r.Int64N(1e9), LastBatch: bytes.Repeat([]byte{byte(i)}, 100+r.IntN(500)),
		}
		if r.IntN(20) == 0 {
			all[i].ISR = replicas[:2]
		}
	}
	return all
}

// newQuorum returns a quorum of 3 or 5 voters with one or two listeners each, and up to 20 observers.
func newQuorum(r *rand.Rand) basics.Quorum {
	voters := newReplicas(r, 3+2*r.IntN(2))
	for i := range voters {
		host := controllerHost(r)
		voters[i].Listeners = []basics.Listener{{Name: "CONTROLLER", Host: host, Port: 9093}}
		if r.IntN(2) == 0 {
			voters[i].Listeners = append(voters[i].Listeners, basics.Listener{Name: "CONTROLLER_SSL", Host: host, Port: 9094})
		}
	}
	return basics.Quorum{Leader: voters[0].ID, Epoch: 2, HighWatermark: r.Int64(), Voters: voters, Observers: newReplicas(r, r.IntN(21))}
}

func newReplicas(r *rand.Rand, n int) []basics.Replica {
	all := make([]basics.Replica, n)
	for i := range all {
		all[i] = basics.Replica{ID: r.Int32(), Directory: [16]byte{byte(i), 1}, End: r.Int64(), LastFetchMs: r.Int64(), CaughtUpMs: r.Int64()}
	}
	return all
}

func taggedReplicas(replicas []basics.Replica) []writer.Replica {
	all := make([]writer.Replica, len(replicas))
	for i, r := range replicas {
		all[i] = writer.Replica{ID: r.ID, Directory: r.Directory, End: r.End, LastFetchMs: r.LastFetchMs, CaughtUpMs: r.CaughtUpMs}
		for _, l := range r.Listeners {
			all[i].Listeners = append(all[i].Listeners, writer.Listener(l))
		}
	}
	return all
}
