package tap

import (
	"bytes"
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestIdleTapsHoldNoFrames(t *testing.T) {
	produced, asked, fetched := produce.NewRequestData(), fetch.NewRequestData(), fetch.NewResponseData()
	produced.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, 5<<20)
	fetched.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, 5<<20)
	var bodies [3][]byte
	var errs [3]error
	bodies[0], errs[0] = produced.AppendTo(nil, 7)
	bodies[1], errs[1] = asked.AppendTo(nil, 7)
	bodies[2], errs[2] = fetched.AppendTo(nil, 7)
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	produceRequest := request(fastcodec.Produce, 7, 1, "c", bodies[0]...)
	fetchRequest, fetchResponse := request(fastcodec.Fetch, 7, 1, "c", bodies[1]...), response(1, bodies[2]...)

	taps := make([]Tap, 50)
	before := testenv.LiveHeap()
	for i := range taps {
		parts := [][]part{
			{{b: produceRequest}}, // shown in the caller's memory
			{{b: produceRequest[:100]}, {b: produceRequest[100:]}},
			{{b: fetchRequest}, {b: fetchResponse[:100], broker: true}, {b: fetchResponse[100:], broker: true}},
			{{b: fetchResponse, broker: true}, {b: fetchRequest}},
		}[i%4]
		taps[i].Begin()
		unshown := 0
		for _, p := range parts {
			from := taps[i].FromClient
			if p.broker {
				from = taps[i].FromBroker
			}
			unshown += len(p.b)
			for m := range from(slices.Clone(p.b)) {
				unshown -= m.Size
			}
		}
		if unshown != 0 {
			t.Fatalf("Tap %d hasn't shown %d bytes", i, unshown)
		}
	}
	if held := testenv.LiveHeap() - before; held > 10e6 {
		t.Errorf("%d idle Taps hold %d bytes", len(taps), held)
	}
	runtime.KeepAlive(taps)
	runtime.KeepAlive([][]byte{produceRequest, fetchResponse})
}

func TestLastMessageOutlivesItsLoop(t *testing.T) {
	for _, size := range []int{10, 5 << 20} {
		for _, leave := range []bool{false, true} {
			produced := produce.NewRequestData()
			produced.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, size)
			body, err := produced.AppendTo(nil, 7)
			if err != nil {
				t.Fatal(err)
			}
			segment := request(fastcodec.Produce, 7, 1, "c", body...)
			var conn Tap
			conn.Begin()
			var last *Message
			for last = range conn.FromClient(segment) {
				if leave {
					break
				}
			}
			runtime.GC()
			if !bytes.Equal(last.Body, body) || !bytes.Equal(last.Payload, segment[fastcodec.SizePrefix:]) {
				t.Errorf("records of %d bytes, break %t: the body has %d bytes, want %d", size, leave, len(last.Body), len(body))
			}
		}
	}
}

func TestLargeSegmentsAllocateNothing(t *testing.T) {
	if life.Debug {
		t.Skip("this build allocates to track frames")
	}
	produced := produce.NewRequestData()
	produced.Acks = 0 // so that no request waits
	produced.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, 2*smallMost)
	body, err := produced.AppendTo(nil, 7)
	if err != nil {
		t.Fatal(err)
	}
	segment := request(fastcodec.Produce, 7, 1, "c", body...)
	var conn Tap
	conn.Begin()
	shown := 0
	n := testing.AllocsPerRun(100, func() {
		for range conn.FromClient(segment) {
			shown++
		}
	})
	if n > 0 || shown < 100 {
		t.Errorf("%v allocations per segment, and %d messages", n, shown)
	}
}
