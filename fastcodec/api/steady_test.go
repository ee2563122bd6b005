// A reused struct allocates nothing in steady traffic, and no series of messages adds up in it.

package api_test

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupheartbeat"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// checkSettles fails unless one of the first calls of f allocates nothing. Unlike in
// testenv.Allocations, the collector stays on: a struct must not keep setting it off.
func checkSettles(t *testing.T, f func()) {
	t.Helper()
	if !testenv.Plain {
		f()
		return
	}
	var before, after runtime.MemStats
	for range 10 {
		runtime.ReadMemStats(&before)
		f()
		runtime.ReadMemStats(&after)
		if after.Mallocs == before.Mallocs {
			return
		}
	}
	t.Errorf("the last call allocates %d KiB", (after.TotalAlloc-before.TotalAlloc)>>10)
}

// refills has the ways to fill a reused struct with the partitions of a view.
var refills = map[string]func(*metadata.Response, *metadata.ResponseData){
	"BorrowTo": (*metadata.Response).BorrowTo,
	"AddPartition": func(view *metadata.Response, d *metadata.ResponseData) {
		d.Reset()
		for p := range view.Partitions() {
			d.AddPartition(p.Topic(), p.TopicID(), p.Partition())
		}
	},
}

// clusterViews returns a parsed response for each number of partitions.
func clusterViews(t *testing.T, partitions []int, perTopic int) (views []*metadata.Response) {
	for i, n := range partitions {
		if first := slices.Index(partitions, n); first < i {
			views = append(views, views[first])
			continue
		}
		views = append(views, new(metadata.Response))
		parseData(t, views[i], clusterOf(max(n/perTopic, 1), min(n, perTopic)), 12)
	}
	return views
}

func TestLargeAndSmallMessagesInTurnAllocateNothing(t *testing.T) {
	skipManyTopicsInDebug(t)
	large := testenv.Scale(50_000, 300_000)
	r, tenfold := rand.New(rand.NewPCG(1, 2)), make([]int, 16)
	for i := range tenfold {
		tenfold[i] = testenv.Scale(4000, 15_000) * testenv.Pick(r, 1, 2, 5, 10)
	}
	for name, c := range map[string]struct {
		partitions []int
		perTopic   int
	}{
		"small topics":         {[]int{large, 5, large, 5, 5, 5}, 10},
		"one topic":            {[]int{50_000, 5, 50_000, 5, 5, 5}, 50_000},
		"one among a thousand": {append([]int{50_000}, slices.Repeat([]int{5}, 999)...), 1},
		"sizes vary tenfold":   {tenfold, 50},
	} {
		views := clusterViews(t, c.partitions, c.perTopic)
		for way, refill := range refills {
			t.Run(name+"/"+way, func(t *testing.T) {
				var d metadata.ResponseData
				checkSettles(t, func() {
					for _, view := range views {
						refill(view, &d)
					}
				})
			})
		}
	}
}

// A chunk may be new, taken back, outgrown or collected. The message must be the same in each case.
func TestRefillsOfAnySizeWriteWhatANewStructWrites(t *testing.T) {
	views := clusterViews(t, []int{3, 6000, 12_000, 40_000}, 30)
	for way, refill := range refills {
		var want [][]byte
		for _, view := range views {
			var d metadata.ResponseData
			refill(view, &d)
			want = append(want, bodyAt12(t, &d))
		}
		r := rand.New(rand.NewPCG(5, 6))
		var d metadata.ResponseData
		for step := range 30 {
			i := r.IntN(len(views))
			refill(views[i], &d)
			if r.IntN(3) == 0 {
				runtime.GC()
			}
			if !bytes.Equal(bodyAt12(t, &d), want[i]) {
				t.Fatalf("%s: message %d differs at step %d", way, i, step)
			}
		}
	}
}

func bodyAt12(t *testing.T, d *metadata.ResponseData) []byte {
	body, err := d.AppendTo(nil, 12)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestArrayTakenOutOfALargeCopyOutlivesTheNext(t *testing.T) {
	views := clusterViews(t, []int{30_000, 29_000}, 30_000)
	var d metadata.ResponseData
	for range 3 {
		views[0].CopyTo(&d)
	}
	kept := d.Topics[0].Partitions
	kept[0].LeaderID = 77
	d.Topics[0].Partitions = nil
	if views[1].CopyTo(&d); kept[0].LeaderID != 77 {
		t.Error("the next copy has overwritten the array")
	}
}

// checkKept fails if fill leaves more than the given number of mebibytes in a new T.
func checkKept[T any](t *testing.T, limit int64, fill func(*T)) {
	t.Helper()
	value := new(T)
	before := testenv.LiveHeap()
	fill(value)
	if kept := (testenv.LiveHeap() - before) / mebibyte; kept > limit {
		t.Errorf("%d MiB stay, want at most %d", kept, limit)
	}
	runtime.KeepAlive(value)
	runtime.KeepAlive(fill) // freeing its input would lower the result
}

func TestReusedStructForgetsALargeMessage(t *testing.T) {
	var large, small offsetfetch.Request
	if large.Parse(emptyTopicsBody(350_000), 8) != nil || small.Parse(emptyTopicsBody(94), 8) != nil {
		t.Fatal("the requests are refused")
	}
	checkKept(t, 2, func(d *offsetfetch.RequestData) {
		large.BorrowTo(d)
		small.BorrowTo(d)
	})
}

// A topic that has only an id refers to no frame, but to the chunk of its partitions.
func TestOldTopicKeepsNoChunkAlive(t *testing.T) {
	checkKept(t, 4, func(d *sharefetch.ResponseData) {
		d.Reset()
		for index := range int32(100_000) {
			d.AddPartition(fastcodec.UUID{Lo: 2}, index)
		}
		d.Reset()
	})
}

func TestReusedStructForgetsALargeTopLevelArray(t *testing.T) {
	checkKept(t, 1, func(d *listgroups.ResponseData) {
		d.Groups = make([]listgroups.ResponseGroupData, 200_000)
		for range 300 {
			d.Reset()
		}
	})
}

func TestReusedStructForgetsVeryManyTags(t *testing.T) {
	var view listgroups.Request
	parseData(t, &view, &listgroups.RequestData{UnknownTags: make([]fastcodec.Tag, 600_000)}, 3)
	checkKept(t, 1, func(d *listgroups.RequestData) {
		view.BorrowTo(d)
		d.Reset()
	})
}

// Each request is full of another type of element, and has just enough of all others to use their chunks.
func TestSeriesThatKeepsEveryArrayInUseDoesNotAddUp(t *testing.T) {
	testenv.Load(t)
	needLargeHeap(t)
	type data = streamsgroupheartbeat.RequestData
	fills := []func(*data, int){
		func(d *data, n int) { d.ActiveTasks = make([]streamsgroupheartbeat.RequestTaskIDData, n) },
		func(d *data, n int) { d.TaskOffsets = make([]streamsgroupheartbeat.RequestTaskOffsetData, n) },
		func(d *data, n int) { d.ClientTags = make([]streamsgroupheartbeat.RequestKeyValueData, n) },
		func(d *data, n int) {
			d.Topology = &streamsgroupheartbeat.RequestTopologyData{Subtopologies: make([]streamsgroupheartbeat.RequestSubtopologyData, n/2)}
		},
	}
	checkKept(t, 96, func(reused *data) {
		for full := range len(fills) + 2 {
			var d data
			for _, fill := range fills {
				fill(&d, 25_000)
			}
			if full < len(fills) {
				fills[full](&d, 800_000)
			}
			var view streamsgroupheartbeat.Request
			parseData(t, &view, &d, 0)
			view.BorrowTo(reused)
		}
	})
}
