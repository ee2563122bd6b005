package requests

import (
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Settings that all clients share.
const (
	allReplicas, timeoutMs        = -1, 30000
	maxWaitMs, minBytes, maxBytes = 500, 1, 50 << 20
)

// A Client is the state from which requests are built. Only the generated writers need the tags of its types.
type Client struct {
	index               int // among the clients of its API
	formatter           *kmsg.RequestFormatter
	id                  []byte
	correlationID       int32
	group, member, rack string
	generation          int32
	session, epoch      int32
	quorums             []topic[partition]
	batches             []topic[batch]
	positions           []topic[position]
}

type topic[P partition | batch | position] struct {
	Name       string   `kafka:"Topic"`
	ID         [16]byte `kafka:"TopicID"`
	Partitions []P      `kafka:"Partitions"`
}

type partition struct {
	ID int32 `kafka:"Partition"`
}

type batch struct {
	Partition int32  `kafka:"Partition"`
	Records   []byte `kafka:"Records"`
}

type position struct {
	_         struct{} `kafka:"LastFetchedEpoch LogStartOffset ReplicaDirectoryID HighWatermark"`
	Partition int32    `kafka:"Partition"`
	Epoch     int32    `kafka:"CurrentLeaderEpoch,keepzero"`
	Offset    int64    `kafka:"FetchOffset"`
	MaxBytes  int32    `kafka:"PartitionMaxBytes"`
}

// setQuorums names other topics in a quarter of the requests. Real ones never vary, but a branch
// predictor would learn that.
func (c *Client) setQuorums(r *rand.Rand) {
	c.quorums = []topic[partition]{{Name: "__cluster_metadata", Partitions: []partition{{0}}}}
	if r.IntN(4) == 0 {
		c.quorums = topics(r, 2, func(id int32) partition { return partition{id} })
	}
}

func (c *Client) setBatch(r *rand.Rand) {
	c.batches = topics(r, 1, func(id int32) batch { return batch{id, []byte(text(r, 70, 500))} })
}

func (c *Client) setPositions(r *rand.Rand) {
	c.session, c.epoch = r.Int32(), r.Int32N(1000)
	if r.IntN(2) == 0 {
		c.rack = text(r, 4, 12)
	}
	c.positions = topics(r, 200, func(id int32) position {
		return position{Partition: id, Epoch: r.Int32N(50), Offset: r.Int64N(1 << 40), MaxBytes: 1 << 20}
	})
}

func (c *Client) setGroup(r *rand.Rand) {
	c.group, c.member, c.generation = text(r, 5, 40), text(r, 40, 70), r.Int32N(1000)
}

// topics spreads 1 to most partitions over topics of up to 32. Small topics are more common.
func topics[P partition | batch | position](r *rand.Rand, most int, newPartition func(id int32) P) (all []topic[P]) {
	for left := 1 + r.IntN(most); left > 0; {
		t := topic[P]{Name: text(r, 5, 40), ID: [16]byte([]byte(text(r, 16, 16)))}
		for id := range min(left, 1+r.IntN(1<<r.IntN(6))) {
			t.Partitions = append(t.Partitions, newPartition(int32(id)))
		}
		all = append(all, t)
		left -= len(t.Partitions)
	}
	return all
}

// text returns least to most random letters.
func text(r *rand.Rand, least, most int) string {
	b := make([]byte, least+r.IntN(most-least+1))
	for i := range b {
		b[i] = byte('a' + r.IntN(26))
	}
	return string(b)
}
