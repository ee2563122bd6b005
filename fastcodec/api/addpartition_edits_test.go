// AddPartition in a struct whose topics the program edits between the calls.

package api_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// editedCounts are numbers of topics, on both sides of the one from which a struct has a table.
var editedCounts = []int{6, 31, 34, 70, 300}

func addToEach(d *produce.ResponseData, topics [][]byte, partition int32) {
	for _, topic := range topics {
		d.AddPartition(topic, noID, partition)
	}
}

// eachFilledStruct runs f on structs of each size and origin, whose topics have the partition 0.
func eachFilledStruct(t *testing.T, f func(t *testing.T, d *produce.ResponseData, topics [][]byte)) {
	for _, n := range editedCounts {
		var fresh, reused, borrowed, copied produce.ResponseData
		var view produce.Response
		topics := topicNames(n)
		addToEach(&fresh, topics, 0)
		for range 2 {
			reused.Reset()
			addToEach(&reused, topics, 0)
		}
		parseData(t, &view, &fresh, 9)
		view.BorrowTo(&borrowed)
		view.CopyTo(&copied)
		for origin, d := range map[string]*produce.ResponseData{"new": &fresh, "reused": &reused, "borrowed": &borrowed, "copied": &copied} {
			t.Run(fmt.Sprint(origin, n), func(t *testing.T) { f(t, d, topics) })
		}
	}
}

func compareNames(a, b produce.ResponseTopicData) int { return bytes.Compare(a.Topic, b.Topic) }

func TestTopicsAreFoundAfterPermittedEdits(t *testing.T) {
	type topics = []produce.ResponseTopicData
	added := produce.ResponseTopicData{Topic: topicA}
	for name, edit := range map[string]func(topics) topics{
		"delete": func(s topics) topics { return slices.Delete(s, 1, 3) },
		"front":  func(s topics) topics { return s[2:] },
		"clone":  func(s topics) topics { return slices.Clone(s[1:]) },
		"insert": func(s topics) topics { return slices.Insert(s, 1, added) },
		"filter": func(s topics) topics {
			return slices.DeleteFunc(s, func(x produce.ResponseTopicData) bool { return x.Topic[len(x.Topic)-1]%3 == 0 })
		},
		"reverse": func(s topics) topics {
			slices.Reverse(s)
			return s
		},
		"append and sort": func(s topics) topics {
			s = append(s, added)
			slices.SortFunc(s, compareNames)
			return s
		},
	} {
		eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, names [][]byte) {
			d.AddPartition(topicB, noID, 0)
			d.Topics = edit(d.Topics)
			d.AddPartition(topicA, noID, 1)
			addToEach(d, names, 1)
			d.AddPartition(topicB, noID, 1)
			if len(d.Topics) != len(names)+2 {
				t.Errorf("%s: %d topics, want %d", name, len(d.Topics), len(names)+2)
			}
		})
	}
}

func TestTopicsCanBeKeptSorted(t *testing.T) {
	const n = 200
	var d produce.ResponseData
	for i := range 2 * n {
		topic := produce.ResponseTopicData{Topic: topicName(i * 7 % n)}
		if at, found := slices.BinarySearchFunc(d.Topics, topic, compareNames); !found {
			d.Topics = slices.Insert(d.Topics, at, topic)
		}
		d.AddPartition(topic.Topic, noID, int32(i/n))
	}
	if len(d.Topics) != n || !slices.IsSortedFunc(d.Topics, compareNames) {
		t.Errorf("%d topics, want %d in order", len(d.Topics), n)
	}
}

func TestTopicsAreFoundAfterManyDropsAndASort(t *testing.T) {
	eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, names [][]byte) {
		for range 3000 {
			d.AddPartition(topicB, noID, 0)
			d.Topics = d.Topics[:len(names)]
		}
		slices.Reverse(d.Topics[:len(names)-2])
		addToEach(d, names, 1)
		if len(d.Topics) != len(names) {
			t.Errorf("%d topics, want %d", len(d.Topics), len(names))
		}
	})
}

func TestTopicListedTwiceOnPurposeIsWrittenTwice(t *testing.T) {
	eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, names [][]byte) {
		d.AddPartition(topicA, noID, 0)
		d.AddPartition(topicB, noID, 0)
		d.Topics = append(d.Topics, produce.ResponseTopicData{Topic: topicA})
		d.AddPartition(topicA, noID, 1)
		var view produce.Response
		var again produce.ResponseData
		parseData(t, &view, d, 9)
		view.BorrowTo(&again)
		again.AddPartition([]byte("c"), noID, 2)
		wantOutline(t, again.Topics, uniformOutline(len(names), "0")+" a:0 b:0 a:1 c:2")
	})
}

func TestEndOfAnArrayHandedToANewTopicIsKept(t *testing.T) {
	eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, names [][]byte) {
		for p := range int32(3) {
			d.AddPartition(topicA, noID, p)
		}
		for i, name := range []string{"x", "y"} {
			all := d.Topics[len(names)].Partitions
			d.Topics[len(names)].Partitions = all[:2]
			d.Topics = append(d.Topics, produce.ResponseTopicData{Topic: []byte(name), Partitions: all[2:]})
			d.AddPartition(topicA, noID, int32(3+i))
		}
		wantOutline(t, d.Topics[len(names):], "a:0,1,4 x:2 y:3")
	})
}

func TestCopyOfABorrowedStructLeavesItAlone(t *testing.T) {
	for _, n := range editedCounts {
		var sent, first produce.ResponseData
		var view produce.Response
		names := topicNames(n)
		addToEach(&sent, names, 0)
		parseData(t, &view, &sent, 9)
		view.BorrowTo(&first)
		second := first
		addToEach(&second, names, 1)
		third := second
		third.AddPartition(topicA, noID, 0)
		third.Reset()
		addToEach(&third, names, 7)
		wantOutline(t, first.Topics, uniformOutline(n, "0"))
		wantOutline(t, second.Topics, uniformOutline(n, "0,1"))
	}
}

func TestGoroutinesWriteAStructWithARenamedTopic(t *testing.T) {
	if life.Debug {
		t.Skip("AddPartition panics at this mistake with the build tag kafkawiredebug")
	}
	eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, _ [][]byte) {
		d.AddPartition(topicB, noID, 0)
		d.Topics[2].Topic = topicA
		d.AddPartition(topicA, noID, 1)
		before := outline(d.Topics)
		var writers sync.WaitGroup
		for range 3 {
			writers.Go(func() { d.AppendTo(nil, 9) })
		}
		writers.Wait()
		wantOutline(t, d.Topics, before)
	})
}

func TestWritingAnEditedStructAllocatesNothing(t *testing.T) {
	buf := make([]byte, 0, 1<<20)
	for _, n := range editedCounts {
		var d produce.ResponseData
		names := topicNames(n)
		write := func() {
			d.Reset()
			addToEach(&d, names, 0)
			slices.Reverse(d.Topics)
			d.Topics = append(d.Topics, produce.ResponseTopicData{Topic: names[n-1]})
			d.AddPartition(names[n-1], noID, 1)
			d.AppendTo(buf, 9)
		}
		write()
		write()
		if got := testenv.Allocations(3, write); got > 0 && !life.Debug {
			t.Errorf("%d topics: %d allocations", n, got)
		}
	}
}

func wantOverlookedPanic(t *testing.T, add func()) {
	t.Helper()
	defer func() {
		t.Helper()
		if p := recover(); !strings.Contains(fmt.Sprint(p), "renamed or replaced") {
			t.Errorf("panic %v, want one about the topic", p)
		}
	}()
	add()
}

func TestOverlookingATopicPanics(t *testing.T) {
	if !life.Debug {
		t.Skip("found with the build tag kafkawiredebug only")
	}
	for _, change := range []func(*produce.ResponseTopicData){
		func(topic *produce.ResponseTopicData) { topic.Topic = topicA },
		func(topic *produce.ResponseTopicData) { *topic = produce.ResponseTopicData{Topic: topicA} },
	} {
		eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, _ [][]byte) {
			d.AddPartition(topicB, noID, 0)
			change(&d.Topics[2])
			wantOverlookedPanic(t, func() { d.AddPartition(topicA, noID, 1) })
		})
	}
	for n := 2; n < 70; n++ {
		var d, merged produce.ResponseData
		addToEach(&d, topicNames(n), 0)
		d.Topics[0].Topic = topicA
		wantOverlookedPanic(t, func() { d.AddPartition(topicA, noID, 1) })

		var view produce.Response
		d.Topics[0].Topic = topicB
		d.Topics = append(d.Topics, produce.ResponseTopicData{Topic: topicA, Partitions: d.Topics[0].Partitions})
		parseData(t, &view, &d, 9)
		for i := range n {
			merged.AddPartitionOf(view.Topics().At(i).Partitions().At(0))
		}
		merged.Topics[0].Topic = topicA
		wantOverlookedPanic(t, func() { merged.AddPartitionOf(view.Topics().At(n).Partitions().At(0)) })

		var group offsetfetch.ResponseGroupData
		for _, topic := range topicNames(n) {
			group.AddPartition(topic, noID, 0)
		}
		group.Topics[0].Topic = topicA
		wantOverlookedPanic(t, func() { group.AddPartition(topicA, noID, 1) })
	}
}

func TestParsedPartitionIsAddedAfterAllTopicsWereTakenOut(t *testing.T) {
	eachFilledStruct(t, func(t *testing.T, d *produce.ResponseData, _ [][]byte) {
		var view produce.Response
		parseData(t, &view, d, 9)
		d.Topics = nil
		d.AddPartitionOf(view.Topics().At(1).Partitions().At(0))
		wantOutline(t, d.Topics, "topic-1:0")
	})
}
