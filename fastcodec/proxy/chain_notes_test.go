package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// produceEdits returns the two ways to edit a Produce request, both of which note its sizes. Each is for one goroutine.
func produceEdits() map[string]Options {
	var view produce.Request
	var data produce.RequestData
	raiseAcks := func(r *Request) {
		if r.Parse(&view) == nil {
			view.BorrowTo(&data)
			data.Acks = -1
			r.Replace(&data)
		}
	}
	value := []byte("longer than before")
	enlarge := func(_ records.Record, e *records.Edit) { e.ReplaceValue(value) }
	choose := func(rewrite.Topic) func(records.Record, *records.Edit) { return enlarge }
	return map[string]Options{
		"Replace": {Handler: handle(fastcodec.Produce, raiseAcks)},
		"Records": {Edits: rewrite.Edits{Records: rewrite.Records{Request: choose}}},
	}
}

// producePartitions returns a request with one record for each of n partitions, and a response without errors.
func producePartitions(t testing.TB, n int) (request, response []byte) {
	req, resp := produce.RequestData{Acks: 1}, produce.NewResponseData()
	for i := range int32(n) {
		req.AddPartition([]byte(ownTopic), ownID, i).Records = batchOf(t, fmt.Sprint(i))
		resp.AddPartition([]byte(ownTopic), ownID, i).ErrorMessage = nil
	}
	request, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 12}, &req)
	if err != nil {
		t.Fatal(err)
	}
	response, err = fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Produce, Version: 12}, &resp)
	if err != nil {
		t.Fatal(err)
	}
	return request, response
}

// editedProduces returns a function that passes one request for each number of partitions, and then their responses.
func editedProduces(t testing.TB, p *Proxy, partitions ...int) func() {
	var requests, responses [][]byte
	for _, n := range partitions {
		request, response := producePartitions(t, n)
		requests = append(requests, request)
		responses = append(responses, response)
	}
	s := newWire(p, nil).s
	return func() {
		for _, in := range requests {
			if step := s.fromClient(in); step.taken != len(in) || bytes.Equal(step.send, in) {
				t.Fatalf("a request isn't edited: %v", step.err)
			}
			s.requests.Trim()
		}
		for _, in := range responses {
			if step := s.fromBroker(in); step.taken != len(in) {
				t.Fatalf("a response doesn't pass: %v", step.err)
			}
		}
	}
}

var steadyPartitions = [][]int{{1}, {100}, {1000}, {1, 1000, 100, 1, 7, 300}}

func TestSteadyEditedProducesAllocateNothing(t *testing.T) {
	if !testenv.Plain {
		t.Skip("these builds allocate on purpose")
	}
	for way, o := range produceEdits() {
		for _, partitions := range steadyPartitions {
			if n := testenv.Allocations(10, editedProduces(t, newProxy(t, o), partitions...)); n > 0 {
				t.Errorf("%s, %v partitions: %d allocations", way, partitions, n)
			}
		}
	}
}

// BenchmarkEditedProduces measures requests and their responses in a Session, without sockets.
func BenchmarkEditedProduces(b *testing.B) {
	for _, way := range []string{"Replace", "Records"} {
		for _, partitions := range steadyPartitions {
			b.Run(fmt.Sprintf("%s/%v", way, partitions), func(b *testing.B) {
				exchange := editedProduces(b, newProxy(b, produceEdits()[way]), partitions...)
				b.ReportAllocs()
				for b.Loop() {
					exchange()
				}
			})
		}
	}
}

func TestSmallProducesInFlightDoNotKeepTheNotesOfLargeOnes(t *testing.T) {
	const requests = 20
	small, _ := producePartitions(t, 1)
	large, response := producePartitions(t, 1000)
	for way, o := range produceEdits() {
		p := newProxy(t, o)
		busy, waiting := newWire(p, nil), newWire(p, nil)
		for range requests {
			busy.fromClient(large)
			busy.fromBroker(response)
			waiting.fromClient(small)
		}
		if n := waiting.s.inflight.len(); n != requests || busy.err != nil {
			t.Fatalf("%s: %d requests wait: %v, %v", way, n, waiting.err, busy.err)
		}
		if size := sessionSize(waiting.s); size > requests*keptMost {
			t.Errorf("%s: %d small requests keep %d bytes", way, requests, size)
		}
	}
}

func TestNotesKeepAllSizesWhileTheyGrow(t *testing.T) {
	r := &Request{session: newWire(newProxy(t, Options{}), nil).s}
	for _, n := range []int32{100, 3, 129} {
		var want []batchSize
		for i := range n {
			want = append(want, batchSize{topic: ownTopic, partition: i, bytes: n})
			r.noteSize(want[i])
		}
		if got := r.entry.notes.sizes; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		r.entry.dropNotes()
	}
}

func TestLargeNotesAreAtLeastHalfFull(t *testing.T) {
	r := &Request{session: newWire(newProxy(t, Options{}), nil).s}
	for i := range int32(50_000) {
		r.noteSize(batchSize{topic: ownTopic, partition: i, bytes: 1})
		if sizes := r.entry.notes.sizes; cap(sizes) > max(2*len(sizes), 5000) {
			t.Fatalf("%d sizes have room for %d", len(sizes), cap(sizes))
		}
	}
}
