package embedding

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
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

func TestDurableLinkEditsDenseRequests(t *testing.T) {
	for name, x := range map[string]dense{
		"topics":             {version: 9, topics: 300_000},
		"topics at v3":       {version: 3, topics: 300_000},
		"partitions":         {version: 9, topics: 1, partitions: 300_000},
		"tags of the header": {version: 9, headerTags: 10_000},
		"tags of the body":   {version: 9, requestTags: 300_000},
		"some of each":       {version: 13, headerTags: 5000, requestTags: 50_000, topics: 30_000, topicTags: 2, partitions: 1, partitionTags: 1},
	} {
		t.Run(name, func(t *testing.T) { wantForwarded(t, x.frame(1), x.frame(-1), nil) })
	}
}

func TestDurableLinkEndsAtTooManyElements(t *testing.T) {
	for _, x := range []dense{{version: 9, topics: 10_000, topicTags: 127}, {version: 9, headerTags: 10_001}} {
		wantForwarded(t, x.frame(1), nil, fastcodec.ErrIndexLimit)
	}
}

func TestIdleForwardKeepsNoMemoryOfADenseRequest(t *testing.T) {
	if !testenv.Plain {
		t.Skip("checked builds keep more")
	}
	x := dense{version: 9, topics: testenv.Scale(200_000, 1_000_000)}
	request, want, exchange := x.frame(1), x.frame(-1), startForward(t)
	before := testenv.LiveHeap()
	exchange(request, want)
	small := produceWithAcks(t, 9, -1, 9)
	exchange(small, small) // after this, the dense request has certainly been released
	if kept := testenv.LiveHeap() - before; kept > 256<<10 {
		t.Errorf("%d KiB stay", kept>>10)
	}
	runtime.KeepAlive(request)
	runtime.KeepAlive(want)
}

func TestDurableLinkCopiesManyLongNames(t *testing.T) {
	frame := func(acks int16) []byte {
		d := produce.RequestData{Acks: acks}
		for i := range 5000 {
			d.AddPartition(fmt.Appendf(nil, "%0249d", i), fastcodec.UUID{}, 0).Records = bytes.Repeat([]byte("r"), 70)
		}
		return must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 12}, &d))
	}
	wantForwarded(t, frame(1), frame(-1), nil)
}
