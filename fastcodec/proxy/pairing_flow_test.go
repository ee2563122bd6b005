// Which frames share a write. The clock of a synctest bubble moves only in slow calls, so no result depends on the machine's load.

package proxy

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// queuedProduces returns a Produce request for each size of records. edit, unless nil, changes request i.
func queuedProduces(t *testing.T, sizes []int, edit func(i int, d *produce.RequestData)) (frames []byte) {
	for i, size := range sizes {
		d := produce.RequestData{Acks: -1}
		d.AddPartition([]byte("orders"), fastcodec.UUID{}, int32(i)).Records = bytes.Repeat([]byte{byte(i)}, size)
		if edit != nil {
			edit(i, &d)
		}
		frames = append(frames, parcel{t, fastcodec.Produce, 12, false, encoded(t, &d, 12)}.frame(int32(i))...)
	}
	return frames
}

// queuedAssignments is like queuedProduces, for responses to SyncGroup. A policy has only one Fetch in flight.
func queuedAssignments(t *testing.T, sizes []int, throttle int32) (frames []byte) {
	for i, size := range sizes {
		d := syncgroup.ResponseData{ThrottleTimeMs: throttle, Assignment: bytes.Repeat([]byte{byte(i)}, size)}
		frames = append(frames, parcel{t, fastcodec.SyncGroup, 3, true, encoded(t, &d, 3)}.frame(int32(i))...)
	}
	return frames
}

// wantWrites gives one side of a session frames that have all arrived. It checks the output, and the number of frames in each write.
func wantWrites(t *testing.T, from func([]byte) step, in, want []byte, wantCounts ...int) {
	t.Helper()
	var got []byte
	var counts []int
	for len(in) > 0 {
		st := from(in)
		if st.err != nil || st.taken == 0 {
			t.Fatalf("%d bytes are left; error %v", len(in), st.err)
		}
		for _, write := range [][]byte{st.send, st.then} {
			got = append(got, write...)
			n := 0
			for takeFrame(&write) != nil {
				n++
			}
			if n > 0 {
				counts = append(counts, n)
			}
		}
		in = in[st.taken:]
	}
	if !bytes.Equal(got, want) {
		t.Error("the other side gets other bytes")
	}
	if !slices.Equal(counts, wantCounts) {
		t.Errorf("the writes have %v frames, want %v", counts, wantCounts)
	}
}

// aroundJavaBatch has sizes on both sides of 16 KiB, which is the default batch size of Java's producer.
var aroundJavaBatch = []int{13000, 19000, 15000, 17000, 16000}

func TestQueuedRequestsShareAWrite(t *testing.T) {
	type testCase struct {
		options Options
		edit    func(i int, d *produce.RequestData) // does what the proxy should
	}
	editing := func(chosen func(i int) bool) testCase {
		h := handle(fastcodec.Produce, func(r *Request) {
			req, _ := r.View[produce.Request]()
			for p := range req.Partitions() {
				if chosen(int(p.Partition())) {
					r.Edit[produce.Request](func(d *produce.RequestData) { d.TimeoutMs = 7 })
				}
			}
		})
		return testCase{Options{Handler: h}, func(i int, d *produce.RequestData) {
			if chosen(i) {
				d.TimeoutMs = 7
			}
		}}
	}
	for name, x := range map[string]testCase{
		"no Handler":        {},
		"View":              editing(func(int) bool { return false }),
		"Edit":              editing(func(int) bool { return true }),
		"Edit of the first": editing(func(i int) bool { return i == 0 }),
		"Edit of the last":  editing(func(i int) bool { return i == 4 }),
		"denial":            {options: Options{Handler: DenyTopics("secrets")}},
		"prefix": {Options{Edits: rewrite.Edits{Topics: rewrite.Prefix("a.")}}, func(_ int, d *produce.RequestData) {
			d.Topics[0].Topic = []byte("a.orders")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newWire(newProxy(t, x.options), nil).s
				wantWrites(t, s.fromClient, queuedProduces(t, aroundJavaBatch, nil), queuedProduces(t, aroundJavaBatch, x.edit), 5)
			})
		})
	}
}

func TestSlowCallsHoldBackFewRequests(t *testing.T) {
	for name, x := range map[string]struct {
		size, n int
		call    time.Duration
		edits   bool
		want    []int
	}{
		"quick calls, up to 128 KiB": {size: 20000, n: 10, want: []int{7, 3}},
		"quick edits, up to 128 KiB": {size: 20000, n: 10, edits: true, want: []int{7, 3}},
		"large frames":               {size: 70000, n: 3, want: []int{2, 1}},
		"large edits aren't copied":  {size: 70000, n: 3, edits: true, want: []int{1, 1, 1}},
		"calls that add up to 1 ms":  {size: 20000, n: 5, call: 400 * time.Microsecond, want: []int{3, 2}},
		"edits that add up to 1 ms":  {size: 20000, n: 5, call: 400 * time.Microsecond, edits: true, want: []int{3, 2}},
		"slow calls":                 {size: 20000, n: 3, call: time.Second, want: []int{1, 1, 1}},
		"slow calls, up to 16 KiB":   {size: 5000, n: 6, call: time.Second, want: []int{4, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := handle(fastcodec.Produce, func(r *Request) {
					time.Sleep(x.call)
					if x.edits {
						r.Edit[produce.Request](func(*produce.RequestData) {})
					}
				})
				frames := queuedProduces(t, slices.Repeat([]int{x.size}, x.n), nil)
				wantWrites(t, newWire(newProxy(t, Options{Handler: h}), nil).s.fromClient, frames, frames, x.want...)
			})
		})
	}
}

func TestQueuedResponsesShareAWriteUnlessCallsAreSlow(t *testing.T) {
	for name, x := range map[string]struct {
		call     time.Duration
		throttle int32
		want     []int
	}{
		"View":       {want: []int{5}},
		"Edit":       {throttle: 5, want: []int{5}},
		"slow calls": {call: time.Second, want: []int{2, 2, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := new(Handler)
				h.HandleResponse(fastcodec.SyncGroup, func(r *Response) {
					time.Sleep(x.call)
					if _, ok := r.View[syncgroup.Response](); ok && x.throttle > 0 {
						r.Edit[syncgroup.Response](func(d *syncgroup.ResponseData) { d.ThrottleTimeMs = x.throttle })
					}
				})
				w := newWire(newProxy(t, Options{Handler: h}), nil)
				for i := range aroundJavaBatch {
					w.fromClient(parcel{t, fastcodec.SyncGroup, 3, false, encoded(t, new(syncgroup.RequestData), 3)}.frame(int32(i)))
				}
				wantWrites(t, w.s.fromBroker, queuedAssignments(t, aroundJavaBatch, 0), queuedAssignments(t, aroundJavaBatch, x.throttle), x.want...)
			})
		})
	}
}
