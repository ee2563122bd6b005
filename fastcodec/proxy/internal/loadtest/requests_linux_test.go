// The frames of the loads.

package loadtest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumerprotocol"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func frame(version int16, m fastcodec.Appender) []byte {
	return must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: m.APIKey(), Version: version, CorrelationID: 1}, m))
}

var beat = frame(4, &heartbeat.RequestData{GroupID: []byte("g")})

// frozen returns a request that the broker doesn't read.
func frozen(request []byte) []byte {
	return append(frame(0, &heartbeat.RequestData{GroupID: []byte("g")}), request...)
}

// newTopics returns a Metadata v1 request, which creates the n topics that it names.
func newTopics(n int) []byte {
	body := binary.BigEndian.AppendUint32(nil, uint32(n))
	for i := range n {
		name := fmt.Sprintf("%x", i)
		body = append(binary.BigEndian.AppendUint16(body, uint16(len(name))), name...)
	}
	return must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: 1}, (*fastcodec.Raw)(&body)))
}

// deniedGroups returns a FindCoordinator request in which each of n groups takes one byte.
func deniedGroups(n int) []byte {
	return frame(4, &findcoordinator.RequestData{CoordinatorKeys: slices.Repeat([][]byte{{}}, n)})
}

func deniedTopics(n int) []byte {
	req := produce.RequestData{Acks: 1}
	for i := range n {
		req.Topics = append(req.Topics, produce.RequestTopicData{Topic: fmt.Appendf(nil, "!%x", i), Partitions: make([]produce.RequestPartitionData, 1)})
	}
	return frame(9, &req)
}

func produceOf(size int) []byte {
	req := produce.RequestData{Acks: 1}
	req.AddPartition([]byte("t"), topicID, 0).Records = make([]byte, size)
	return frame(9, &req)
}

func unfinished(size int) []byte { return produceOf(size)[:size] }

func fetchOf(partitions int32) []byte {
	req := fetch.NewRequestData()
	for i := range partitions {
		req.AddPartition([]byte("t"), topicID, i)
	}
	return frame(12, &req)
}

func shareSession(partitions int32) []byte {
	req := sharefetch.NewRequestData()
	req.GroupID, req.MemberID = []byte("g"), []byte("m")
	for i := range partitions {
		req.AddPartition(topicID, i)
	}
	return frame(1, &req)
}

// unanswered returns n requests at which the broker stalls.
func unanswered(n int) []byte { return bytes.Repeat(frame(0, new(listgroups.RequestData)), n) }

// subscription returns a JoinGroup request with n topics, each of which gets the prefix.
func subscription(n int) []byte {
	topics := consumerprotocol.SubscriptionData{Topics: slices.Repeat([][]byte{[]byte("t")}, n)}
	protocol := joingroup.RequestProtocolData{Name: []byte("range"), Metadata: must(topics.AppendTo([]byte{0, 0}, 0))}
	return frame(5, &joingroup.RequestData{GroupID: []byte("g"), ProtocolType: []byte("consumer"), Protocols: []joingroup.RequestProtocolData{protocol}})
}

// longNames returns a request whose client id and group are nearly as long as a string can be.
func longNames() []byte {
	name := bytes.Repeat([]byte("n"), 32_000)
	h := fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, Version: 4, ClientID: name}
	return must(fastcodec.AppendRequest(nil, &h, &heartbeat.RequestData{GroupID: name}))
}

// repetitiveBatch returns a batch of n equal records, whose values have the given size.
func repetitiveBatch(codec records.Codec, n, size int) []byte {
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(codec)
	b.Begin(h)
	value := bytes.Repeat([]byte(`{"card":"none","note":"is paid"}`), size/32+1)[:size]
	for range n {
		b.Append(1, []byte("key"), value)
	}
	return bytes.Clone(must(b.Finish()))
}
