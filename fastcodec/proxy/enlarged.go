// Batches that edits make too large for the broker. The producer can't tell why its batch is
// refused, since it was within the limit.

package proxy

import (
	"fmt"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// batchSizes has the sizes of the records in a Produce request, before and after all edits.
type batchSizes struct{ received, sent []batchSize }

type batchSize struct {
	topic           uint64 // see topicHash
	partition, size int32
}

var (
	topicSeed    = maphash.MakeSeed()
	produceViews = sync.Pool{New: func() any { return new(produce.Request) }}
)

func topicHash(name []byte, id fastcodec.UUID) uint64 {
	if id.IsZero() {
		return maphash.Bytes(topicSeed, name)
	}
	return maphash.Comparable(topicSeed, id)
}

// noteSizes keeps the sizes of a Produce request whose records may have changed.
func (r *Request) noteSizes() {
	view := produceViews.Get().(*produce.Request)
	defer produceViews.Put(view)
	list := func(sizes []batchSize, frame []byte) []batchSize {
		if view.Parse(frame[fastcodec.SizePrefix+len(r.header.Bytes()):], r.Version()) == nil {
			for p := range view.Partitions() {
				sizes = append(sizes, batchSize{topicHash(p.Topic(), p.TopicID()), p.Partition(), int32(len(p.Records()))})
			}
		}
		return sizes
	}
	n := r.notes()
	n.received, n.sent = list(n.received, r.received), list(n.sent, r.forwarded)
}

// checkSizes logs the first enlarged batch that the body of the broker's response refuses for its size.
func (s *Session) checkSizes(sizes *batchSizes, body []byte, version int16) {
	m, _ := layout.For(fastcodec.Produce, true, version) // only known versions are served
	searches := 100                                      // each takes linear time
	for result := range m.ErrorCodes(body) {
		setting := "max.message.bytes, or the brokers' message.max.bytes"
		if result.Code == fastcodec.CodeRecordListTooLarge {
			setting = "segment.bytes"
		} else if result.Code != fastcodec.CodeMessageTooLarge {
			continue
		}
		find := func(list []batchSize, name []byte) int32 {
			topic := topicHash(name, result.Name.ID)
			if i := slices.IndexFunc(list, func(b batchSize) bool { return b.topic == topic && b.partition == result.Partition }); i >= 0 {
				return list[i].size
			}
			return 0
		}
		topic := s.proxy.topics.Name(result.Name.Text, result.Name.ID)
		if received, sent := find(sizes.received, s.shown(topic)), find(sizes.sent, result.Name.Text); 0 < received && received < sent {
			s.warn("broker refused a batch that an edit enlarged", fmt.Errorf("topic %s, partition %d: %d bytes became %d: raise the topic's %s", topic, result.Partition, received, sent, setting))
			return
		}
		if searches--; searches == 0 {
			return
		}
	}
}
