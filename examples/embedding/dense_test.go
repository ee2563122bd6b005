package embedding

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A dense describes a Produce request of tiny elements.
type dense struct {
	version                 int16
	headerTags, requestTags int
	topics, topicTags       int // tags per topic
	partitions              int // per topic
	partitionTags           int // per partition
}

func emptyTags(n int) []fastcodec.Tag {
	tags := make([]fastcodec.Tag, n)
	for i := range tags {
		tags[i].Number = uint32(i)
	}
	return tags
}

func (x dense) frame(acks int16) []byte {
	partition := produce.RequestPartitionData{Records: []byte("r"), UnknownTags: emptyTags(x.partitionTags)}
	topic := produce.RequestTopicData{UnknownTags: emptyTags(x.topicTags)}
	topic.Partitions = slices.Repeat([]produce.RequestPartitionData{partition}, x.partitions)
	d := produce.RequestData{Acks: acks, UnknownTags: emptyTags(x.requestTags)}
	d.Topics = slices.Repeat([]produce.RequestTopicData{topic}, x.topics)
	h := fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: x.version, ClientID: []byte("shop"), UnknownTags: emptyTags(x.headerTags)}
	return must(fastcodec.AppendRequest(nil, &h, &d))
}

// denseRequests has requests of exactly 250,000 topics, partitions and tags.
var denseRequests = map[string]dense{
	"topics":             {version: 9, topics: 250_000},
	"topics at v3":       {version: 3, topics: 250_000},
	"partitions":         {version: 9, topics: 1, partitions: 249_999},
	"tags of the header": {version: 9, headerTags: 250_000},
	"tags of the body":   {version: 9, requestTags: 250_000},
	"tags of topics":     {version: 9, topics: 2000, topicTags: 124},
	"tags of partitions": {version: 9, topics: 1, partitions: 2049, partitionTags: 121, requestTags: 21},
	"some of each":       {version: 13, headerTags: 50_000, requestTags: 50_000, topics: 30_000, topicTags: 2, partitions: 1, partitionTags: 1},
}

func TestForwardRequestsCopiesAtMost250000Elements(t *testing.T) {
	good := produceWithAcks(t, 9, 0, 9)
	for name, x := range denseRequests {
		t.Run(name, func(t *testing.T) {
			wantForwarded(t, x.frame(1), x.frame(-1), io.EOF)
			if x.version >= 9 {
				x.requestTags++
			} else {
				x.topics++
			}
			var got bytes.Buffer
			err := ForwardRequests(&got, bytes.NewReader(slices.Concat(good, x.frame(1), good)))
			if !strings.Contains(fmt.Sprint(err), "over 250,000 topics, partitions and tags") || !bytes.Equal(got.Bytes(), good) {
				t.Errorf("with one more: forwards %d bytes with error %v, want %d bytes and the limit", got.Len(), err, len(good))
			}
		})
	}
}

func TestForwardRequestsRefusesBeforeItCopies(t *testing.T) {
	for _, x := range []dense{{version: 9, topics: 2000, topicTags: 127}, {version: 9, headerTags: 254_000}} {
		allocations := func(acks int16) int {
			frame := x.frame(acks)
			return testenv.Allocations(1, func() { ForwardRequests(io.Discard, bytes.NewReader(frame)) })
		}
		const ofError = 1
		if uncopied, refused := allocations(0), allocations(1); refused > uncopied+ofError && testenv.Plain {
			t.Errorf("%+v: %d allocations, and %d with acks 0", x, refused, uncopied)
		}
	}
}

func TestForwardRequestsPassesDenseRequestsThatItDoesNotCopy(t *testing.T) {
	x := dense{version: 9, headerTags: 250_001, topics: 250_001}
	in := slices.Concat(x.frame(0), x.frame(-1))
	wantForwarded(t, in, in, io.EOF)
}

func TestForwardRequestsCopiesManyLongNames(t *testing.T) {
	frame := func(acks int16) []byte {
		d := produce.RequestData{Acks: acks}
		for i := range 5000 {
			d.AddPartition(fmt.Appendf(nil, "%0249d", i), fastcodec.UUID{}, 0).Records = bytes.Repeat([]byte("r"), 70)
		}
		return must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 12}, &d))
	}
	wantForwarded(t, frame(1), frame(-1), io.EOF)
}
