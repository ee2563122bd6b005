// RefusePartition: requests and responses of Produce and Fetch, partition by partition.

package proxy

import (
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// refusal is a partition that a Handler refused.
type refusal struct {
	partitionKey
	code fastcodec.ErrorCode
}

// partitionKey is the key of a map: a partition in a request or response, or a topic. Clients
// choose how many there are, and with maps the time is proportional to that.
type partitionKey struct {
	topic     string
	id        fastcodec.UUID // at versions that have ids in place of names
	partition int32
}

// topicKey returns the key of a topic in a response.
func topicKey(name []byte, id fastcodec.UUID) partitionKey {
	if len(name) > 0 {
		return partitionKey{topic: string(name)}
	}
	return partitionKey{id: id}
}

// matchRefused prepares for refuse, which then notes the refused partitions that the request has.
func (r *Request) matchRefused() {
	r.codes, r.found = make(map[partitionKey]fastcodec.ErrorCode), make(map[partitionKey]bool)
	for _, x := range r.refused {
		r.codes[x.partitionKey] = x.code
	}
	r.refused = nil
}

// refuse reports whether a partition of the request is refused.
func (r *Request) refuse(name []byte, id fastcodec.UUID, partition int32) bool {
	at := partitionKey{topic: r.TopicName(name, id), partition: partition}
	code, ok := r.codes[at]
	if at.id = id; ok && !r.found[at] {
		r.found[at] = true
		r.refused = append(r.refused, refusal{at, code})
	}
	return ok
}

// answerRefused changes the Handler's answer for the partitions that it refused as well.
func (r *Request) answerRefused() {
	r.matchRefused()
	if r.Key() == fastcodec.Produce {
		var view produce.Request
		if r.Parse(&view) != nil {
			return
		}
		for p := range view.Partitions() {
			r.refuse(p.Topic(), p.TopicID(), p.Partition())
		}
	} else {
		var view fetch.Request
		if r.Parse(&view) != nil {
			return
		}
		for p := range view.Partitions() {
			r.refuse(p.Topic(), p.TopicID(), p.Partition())
		}
	}
	if r.silent && len(r.refused) > 0 {
		r.Close(r.refusedError())
		return
	}
	frame, err := withRefused(r.frame, r.Key(), r.Version(), r.refused)
	r.decide(answered, frame, err)
}

// refusedError is why a connection ends whose client asked for no response.
func (r *Request) refusedError() error {
	x := r.refused[0]
	return fmt.Errorf("%w: %s-%d: %v", ErrRefused, x.topic, x.partition, x.code)
}

// withoutRefused replaces the request by one without the refused partitions, or answers
// it if none are left.
func (r *Request) withoutRefused() {
	r.current()
	if r.Key() == fastcodec.Fetch && (len(r.refused)+len(r.parts) > 0 || r.session.proxy.handler.names(fastcodec.Fetch)) {
		r.withoutSession()
	}
	if len(r.refused) == 0 || r.verdict == answered {
		return
	}
	r.matchRefused()
	left := 0
	if r.Key() == fastcodec.Produce {
		var view produce.Request
		data := produce.NewRequestData()
		if r.Parse(&view) != nil {
			return
		}
		view.CopyTo(&data)
		for i := range data.Topics {
			t := &data.Topics[i]
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p produce.RequestPartitionData) bool {
				return r.refuse(t.Topic, t.TopicID, p.Partition)
			})
			left += len(t.Partitions)
		}
		data.Topics = slices.DeleteFunc(data.Topics, func(t produce.RequestTopicData) bool { return len(t.Partitions) == 0 })
		r.Replace(&data)
	} else {
		var view fetch.Request
		data := fetch.NewRequestData()
		if r.Parse(&view) != nil {
			return
		}
		view.CopyTo(&data)
		for i := range data.Topics {
			t := &data.Topics[i]
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p fetch.RequestPartitionData) bool {
				return r.refuse(t.Topic, t.TopicID, p.Partition)
			})
			left += len(t.Partitions)
		}
		data.Topics = slices.DeleteFunc(data.Topics, func(t fetch.RequestTopicData) bool { return len(t.Partitions) == 0 })
		r.Replace(&data)
	}
	if r.silent && len(r.refused) > 0 {
		if err := r.refusedError(); left == 0 {
			r.Close(err)
		} else {
			r.last = err
		}
	} else if left == 0 && len(r.refused) > 0 {
		if r.Key() == fastcodec.Produce {
			r.Answer(produceRefused(produce.NewResponseData(), r.refused))
		} else {
			r.Answer(fetchRefused(fetch.NewResponseData(), r.refused))
		}
	}
}

// withRefused returns a response with the partitions that were refused.
func withRefused(frame []byte, key fastcodec.APIKey, version int16, refused []refusal) ([]byte, error) {
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], key, version)
	if err != nil {
		return nil, err
	}
	if key == fastcodec.Produce {
		var view produce.Response
		if err := view.Parse(body, version); err != nil {
			return nil, err
		}
		data := produce.NewResponseData()
		view.CopyTo(&data)
		return appendFrame(nil, header.Bytes(), produceRefused(data, refused), version)
	}
	var view fetch.Response
	if err := view.Parse(body, version); err != nil {
		return nil, err
	}
	data := fetch.NewResponseData()
	view.CopyTo(&data)
	return appendFrame(nil, header.Bytes(), fetchRefused(data, refused), version)
}

// merge finds the topics of a response in which partitions were refused.
type merge struct {
	refused map[partitionKey]bool
	topics  map[partitionKey]int // their indexes
}

func newMerge(refused []refusal) merge {
	m := merge{make(map[partitionKey]bool), make(map[partitionKey]int)}
	for _, x := range refused {
		m.refused[partitionKey{topic: x.topic, partition: x.partition}] = x.topic != ""
		m.refused[partitionKey{id: x.id, partition: x.partition}] = true
	}
	return m
}

// has reports whether a partition of a topic was refused.
func (m *merge) has(topic partitionKey, partition int32) bool {
	topic.partition = partition
	return m.refused[topic]
}

// topic returns the index of the topic of x. It is next if the response lacks the topic.
func (m *merge) topic(x refusal, next int) int {
	for _, at := range []partitionKey{{topic: x.topic}, {id: x.id}} {
		if i, ok := m.topics[at]; ok {
			return i
		}
	}
	m.topics[topicKey([]byte(x.topic), x.id)] = next
	return next
}

func produceRefused(r produce.ResponseData, refused []refusal) fastcodec.Appender {
	m := newMerge(refused)
	for i := range r.Topics {
		t := &r.Topics[i]
		at := topicKey(t.Topic, t.TopicID)
		m.topics[at] = i
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p produce.ResponsePartitionData) bool { return m.has(at, p.Partition) })
	}
	for _, x := range refused {
		i := m.topic(x, len(r.Topics))
		if i == len(r.Topics) {
			r.Topics = append(r.Topics, produce.ResponseTopicData{Topic: []byte(x.topic), TopicID: x.id})
		}
		p := produce.NewResponsePartitionData()
		p.Partition, p.ErrorCode, p.BaseOffset = x.partition, x.code, -1
		r.Topics[i].Partitions = append(r.Topics[i].Partitions, p)
	}
	return &r
}

func fetchRefused(r fetch.ResponseData, refused []refusal) fastcodec.Appender {
	m := newMerge(refused)
	for i := range r.Topics {
		t := &r.Topics[i]
		at := topicKey(t.Topic, t.TopicID)
		m.topics[at] = i
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p fetch.ResponsePartitionData) bool { return m.has(at, p.Partition) })
	}
	for _, x := range refused {
		i := m.topic(x, len(r.Topics))
		if i == len(r.Topics) {
			r.Topics = append(r.Topics, fetch.ResponseTopicData{Topic: []byte(x.topic), TopicID: x.id})
		}
		p := fetch.NewResponsePartitionData()
		p.Partition, p.ErrorCode, p.HighWatermark = x.partition, x.code, -1
		p.Records = []byte{} // clients take null for a malformed response
		r.Topics[i].Partitions = append(r.Topics[i].Partitions, p)
	}
	return &r
}
