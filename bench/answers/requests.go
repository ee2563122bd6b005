package answers

import (
	"fmt"
	"math/rand/v2"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

func quorumRequest(*rand.Rand) fastcodec.Appender {
	d := describequorum.NewRequestData()
	d.AddPartition([]byte("__cluster_metadata"), 0)
	return &d
}

// metadataRequest asks for 1 to 4 topics.
func metadataRequest(r *rand.Rand) fastcodec.Appender {
	d := metadata.NewRequestData()
	for _, t := range some(r, 4, topicCount) {
		d.Topics = append(d.Topics, metadata.RequestTopicData{Topic: []byte(topicName(t))})
	}
	return &d
}

// produceRequest writes to 1 to 3 topics, and to 1 to 8 partitions of each.
func (m *model) produceRequest(r *rand.Rand) fastcodec.Appender {
	d := produce.NewRequestData()
	d.Acks, d.TimeoutMs = -1, 30000
	for _, t := range some(r, 3, topicCount) {
		name := topicName(t)
		for _, i := range some(r, 8, len(m.topics[name])) {
			d.AddPartition([]byte(name), fastcodec.UUID{}, int32(i)).Records = make([]byte, 80+r.IntN(120))
		}
	}
	return &d
}

// fetchRequest reads 1 to 3 topics, and 1 to 16 partitions of each. A quarter of those have new records.
func (m *model) fetchRequest(r *rand.Rand) fastcodec.Appender {
	d := fetch.NewRequestData()
	for _, t := range some(r, 3, topicCount) {
		name := topicName(t)
		for _, i := range some(r, 16, len(m.topics[name])) {
			p := d.AddPartition([]byte(name), fastcodec.UUID{}, int32(i))
			p.FetchOffset = m.topics[name][i].End
			if r.IntN(4) == 0 {
				p.FetchOffset--
			}
		}
	}
	return &d
}

func listRequest(*rand.Rand) fastcodec.Appender { return new(listgroups.RequestData) }

// heartbeatRequest names any group. One request in 20 has an old generation.
func (m *model) heartbeatRequest(r *rand.Rand) fastcodec.Appender {
	g := m.groups[groupName(r.IntN(groupCount))]
	client := oneOf(r, "rdkafka", "kgo", "consumer-"+g.ID+"-1")
	d := heartbeat.NewRequestData()
	d.GroupID, d.GenerationID = []byte(g.ID), g.Generation
	d.MemberID = fmt.Appendf(nil, "%s-%036x", client, r.Uint64())
	if r.IntN(20) == 0 {
		d.GenerationID--
	}
	return &d
}
