// What is sent only once: the partitions that a consumer owns, acquired records, and the endpoints of a streams group.

package proxy

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// dropOwned removes the refused topics from the assignment that a consumer reports. Refusing its
// heartbeats would cost the member its other topics.
func (r *Request) dropOwned() {
	if r.Key() != fastcodec.ConsumerGroupHeartbeat || !r.forwards() || !r.refused.HasNames() {
		return
	}
	var view consumergroupheartbeat.Request
	r.current()
	if r.Parse(&view) == nil {
		var data consumergroupheartbeat.RequestData
		view.CopyTo(&data)
		data.Topics = slices.DeleteFunc(data.Topics, func(t consumergroupheartbeat.RequestTopicData) bool {
			return r.refused.Has(layout.Name{Entity: layout.EntityTopic, ID: t.TopicID})
		})
		r.Replace(&data)
		r.current()
	}
}

// checkWithheld compares the broker's response with the edited one, and returns what to send.
func (s *Session) checkWithheld(e *entry, frame, edited []byte) []byte {
	if e.key() != fastcodec.ShareFetch && e.key() != fastcodec.StreamsGroupHeartbeat {
		return edited
	}
	_, before, _ := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], e.key(), e.version())
	header, after, _ := fastcodec.ParseResponse(edited[fastcodec.SizePrefix:], e.key(), e.version())
	if e.key() == fastcodec.ShareFetch {
		moreFailed := s.shares.compare(before, after, e.version(), s.noteWithheld)
		s.handlerRecords.watcher.Withheld = 0
		if moreFailed {
			return s.responses.errorsFirst(edited, e.version())
		}
		return edited
	}
	if m, _ := layout.For(e.key(), true, e.version()); countNames(m, after) >= countNames(m, before) {
		return edited
	}
	// The broker sends the partitions by endpoint again as long as the member reports another epoch.
	var view streamsgroupheartbeat.Response
	var data streamsgroupheartbeat.ResponseData
	if view.Parse(after, e.version()) == nil {
		view.BorrowTo(&data)
		data.EndpointInformationEpoch--
		if out, err := writeFrame(nil, header.Bytes(), &data, e.version()); err == nil {
			return out
		}
	}
	return edited
}

// withholdAll notes that a broker's ShareFetch response ends the connection. The client reconnects at
// once, and would use up the delivery attempts of its records. The cause may pass, so the code is retriable.
func (s *Session) withholdAll(frame []byte, version int16) {
	if s.Context().Err() != nil { // the connection had ended for another reason
		return
	}
	var sent, none sharefetch.Response
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], fastcodec.ShareFetch, version)
	if err != nil || sent.Parse(body, version) != nil {
		return
	}
	eachWithheld(&sent, &none, func(w withheldShare) {
		w.code = fastcodec.CodeKafkaStorageError
		s.noteWithheld(w)
	})
}

// noteWithheld logs records that a share group has been kept from. If they have been delivered before, it
// stops the group.
func (s *Session) noteWithheld(w withheldShare) {
	topic, _ := s.lookups.name(s.proxy, w.topic)
	topic = cmp.Or(topic, w.topic.String())
	text, outlook := "records withheld from a share group", "the broker offers them again when their locks expire"
	// A topic that is denied or has no name is refused in the next request anyway.
	code, session := cmp.Or(w.code, fastcodec.ErrorCode(s.handlerRecords.watcher.Withheld)), s.shares.latest
	if w.delivery > 1 && code != 0 && code != fastcodec.CodeUnknownTopicID && session != nil && session.isForwarded(w.topic, w.partition) {
		pause := sharePause(code, w.delivery)
		s.proxy.stopped.add(groupTopic{session.group, w.topic}, code, pause)
		text, outlook = "share group stopped", fmt.Sprintf("so that the broker keeps them, the group gets %v for this topic until the proxy restarts", code)
		if pause > 0 {
			outlook = fmt.Sprintf("so that the broker keeps them, the group gets %v for this topic for %v", code, pause)
		}
	}
	s.warnOfTopic(topic, text, fmt.Errorf("topic %s, partition %d: %d records from offset %d count as delivered: %s", topic, w.partition, w.count, w.offset, outlook))
}

func countNames(m *layout.Message, body []byte) (n int) {
	for range m.Names(body) {
		n++
	}
	return n
}
