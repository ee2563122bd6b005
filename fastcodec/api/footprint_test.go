package api_test

import (
	"reflect"
	"runtime"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/listpartitionreassignments"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

var twoTopics = [][]byte{{}, []byte("a")}

func TestTopicsOfEqualSizeReserveNoSparePartitions(t *testing.T) {
	for _, partitions := range []int32{1, 3, 10, 20} {
		var d fetch.ResponseData
		for range 2 { // the first message makes the slabs grow
			d.Reset()
			for topic := range 50 {
				for p := range partitions {
					d.AddPartition(twoTopics[topic%2], noID, p)
				}
			}
		}
		for i, topic := range d.Topics[1:] {
			if cap(topic.Partitions) != int(partitions) {
				t.Fatalf("topic %d has room for %d partitions, want %d", i+1, cap(topic.Partitions), partitions)
			}
		}
	}
}

// SECURITY.md names this factor. Of the APIs whose requests name their partitions, this one has the highest.
func TestResponseNeedsAtMost280TimesItsRequest(t *testing.T) {
	for _, sizes := range [][]int32{{1}, {1, 33}, {33, 33, 1}, {1 << 30}} {
		before := testenv.LiveHeap()
		var d listpartitionreassignments.ResponseData
		d.Reset()
		request, nextCheck := 0, 30_000 // in bytes
		for topic := 0; request < 50_000; topic++ {
			request += 3 + topic%2
			for p := int32(0); p < sizes[topic%len(sizes)] && request < 50_000; p++ {
				d.AddPartition(twoTopics[topic%2], p)
				request += 4
				if request < nextCheck {
					continue
				}
				nextCheck += 2000
				if factor := (testenv.LiveHeap() - before) / int64(request); factor > 280 {
					t.Errorf("topics of %v partitions, a request of %d bytes: factor %d", sizes, request, factor)
				}
			}
		}
		runtime.KeepAlive(&d)
	}
}

// A struct that is emptied without Reset lets go of its old arrays now and then, however many
// partitions its topics have.
func TestRefillWithoutResetKeepsFewMessages(t *testing.T) {
	const partitions = 700
	size := partitions * int64(reflect.TypeFor[fetch.ResponsePartitionData]().Size())
	for _, perTopic := range []int{1, 10, 20, 30} {
		before, d := testenv.LiveHeap(), new(fetch.ResponseData)
		d.Reset()
		for round := 1; round <= 200; round++ {
			d.Topics = d.Topics[:0]
			for i := range partitions {
				d.AddPartition(nil, fastcodec.UUID{Lo: uint64(1 + i/perTopic)}, int32(i))
			}
			if round%20 != 0 {
				continue
			}
			if messages := (testenv.LiveHeap() - before) / size; messages > 80 {
				t.Fatalf("%d partitions per topic: round %d keeps the memory of %d messages", perTopic, round, messages)
			}
		}
		runtime.KeepAlive(d)
	}
}
