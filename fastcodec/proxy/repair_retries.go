// The order of an idempotent producer's batches after a refusal with a retriable code. A broker
// accepts any sequence number from a producer that it doesn't know yet. If a later batch reached it
// first, it would never accept the refused one. The proxy can't tell which producers a broker
// has forgotten, so it keeps the order for all.

package proxy

import (
	"hash/maphash"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// retry is the last batch of a partition that was refused with a retriable code.
type retry struct {
	producer int64
	epoch    int16
	code     fastcodec.ErrorCode
	sequence int32
}

func (x retry) sameProducer(b records.Batch) bool {
	return x.code != 0 && x.producer == b.ProducerID() && x.epoch == b.ProducerEpoch()
}

// precedes reports whether b follows the refused batch. Sequence numbers wrap from MaxInt32 to 0.
func (x retry) precedes(b records.Batch) bool {
	distance := (b.BaseSequence() - x.sequence) & math.MaxInt32
	return distance > 0 && distance < 1<<30
}

// partitionHash identifies a partition of a topic, without memory for the name.
type partitionHash uint64

var topicSeed = maphash.MakeSeed()

func hashOf(topic []byte, id fastcodec.UUID, partition int32) partitionHash {
	return partitionHash(maphash.Bytes(topicSeed, topic) + maphash.Comparable(topicSeed, id) + uint64(partition))
}

// retriesMost limits the memory for the retries of a connection. A request adds at most that many,
// and first forgets all earlier ones if there are more. Their batches may then be overtaken.
const retriesMost = 10_000

// expectRetries notes the batches of a request that the body of a response refuses with a retriable code.
func (r *Request) expectRetries(response []byte) {
	s := r.session
	if r.Key() != fastcodec.Produce || s.proxy.alone {
		return
	}
	m, _ := layout.For(r.Key(), true, r.Version()) // only known versions are served
	codes := make(map[partitionHash]fastcodec.ErrorCode)
	for result := range m.ErrorCodes(response) {
		if result.Code.Retriable() && len(codes) < retriesMost {
			codes[hashOf(result.Name.Text, result.Name.ID, result.Partition)] = result.Code
		}
	}
	if len(codes) == 0 {
		return
	}
	if s.retries == nil || len(s.retries) > retriesMost {
		s.retries = make(map[partitionHash]retry)
	}
	r.eachPartition(r.body(), func(p produce.RequestPartition) {
		key := hashOf(p.Topic(), p.TopicID(), p.Partition())
		b, err := records.ParseBatch(p.Records())
		if err == nil && codes[key] != 0 && b.ProducerID() >= 0 {
			s.retries[key] = retry{b.ProducerID(), b.ProducerEpoch(), codes[key], b.BaseSequence()}
		}
	})
}

// keepOrder refuses the batches that would overtake a retry, until the producer repeats one.
func (r *Request) keepOrder() {
	var early partial.Selection
	retries := r.session.retries
	r.eachPartition(r.body(), func(p produce.RequestPartition) {
		key := hashOf(p.Topic(), p.TopicID(), p.Partition())
		last := retries[key]
		switch b, err := records.ParseBatch(p.Records()); {
		case err != nil || !last.sameProducer(b):
		case last.precedes(b):
			early.AddPartition(r.session.topicName(p.Topic(), p.TopicID()), p.Partition(), partial.Cause{Code: last.code, Message: "an earlier batch was refused"})
		default:
			delete(retries, key)
		}
	})
	if early.HasPartitions() {
		r.without(early.Partitions(r.message(), r.body(), r.session.topicName))
	}
}
