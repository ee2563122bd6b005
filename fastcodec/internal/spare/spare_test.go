package spare_test

import (
	"bytes"
	"strings"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// header returns a header with id as its client id and as the data of a tag.
func header(t *testing.T, id string) *fastcodec.RequestHeader {
	t.Helper()
	d := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: 12, ClientID: []byte(id)}
	d.UnknownTags = []fastcodec.Tag{{Number: 9, Data: []byte(id)}}
	payload, err := fastcodec.AppendRequestHeader(nil, &d)
	if err != nil {
		t.Fatal(err)
	}
	h, _, err := fastcodec.ParseRequest(payload)
	if err != nil {
		t.Fatal(err)
	}
	return &h
}

// refillOver copies h into a header and into tags, both of which hold the program's slice.
func refillOver(t *testing.T, h *fastcodec.RequestHeader, mine []byte) {
	t.Helper()
	d := fastcodec.RequestHeaderData{ClientID: mine}
	h.CopyTo(&d)
	tags := h.UnknownTags().CopyTo([]fastcodec.Tag{{Data: mine}})
	if !bytes.Equal(d.ClientID, h.ClientID()) || !bytes.Equal(tags[0].Data, h.ClientID()) {
		t.Fatalf("client id %q and tag %q, want %q", d.ClientID, tags[0].Data, h.ClientID())
	}
}

// The race detector reports a refill that depends on what the other goroutine writes.
func TestAnotherGoroutineWritesTheSpareCapacityOfAnAssignedSlice(t *testing.T) {
	h := header(t, "app")
	for capacity := 3; capacity <= 200; capacity++ {
		for start := range 4 {
			buffer := make([]byte, start+capacity)[start:]
			tags := make([]fastcodec.Tag, capacity)
			var wg sync.WaitGroup
			wg.Go(func() {
				for i := 2; i < capacity; i++ {
					buffer[i] = 'x'
					tags[i] = fastcodec.Tag{Number: uint32(capacity), Data: buffer[:2]}
				}
			})
			refillOver(t, h, buffer[:2])
			h.CopyTo(&fastcodec.RequestHeaderData{UnknownTags: tags[:2]})
			wg.Wait()
			if buffer[0] != 0 || tags[0].Data != nil {
				t.Errorf("capacity %d: a refill wrote to an assigned slice", capacity)
			}
		}
	}
}

func TestReceivedBytesAreNotTakenForAMark(t *testing.T) {
	for _, n := range []int{3, 50, 300, 3000} {
		h := header(t, strings.Repeat("x", n))
		var d fastcodec.RequestHeaderData
		h.CopyTo(&d)
		// The worst that a peer could send: the whole array of this very field.
		marked := d.ClientID[:cap(d.ClientID)]
		buffer := make([]byte, len(marked))
		copy(buffer, marked)
		copy(buffer, "gateway")
		d.ClientID = buffer[:7]
		h.CopyTo(&d)
		if string(buffer[:7]) != "gateway" {
			t.Errorf("id of %d bytes: the program's slice is %q", n, buffer[:7])
		}
	}
}

func TestMarkedBytesOfEverySizeAreReused(t *testing.T) {
	for _, n := range []int{1, 15, 16, 87, 88, 375, 376, 3063, 3064, 12279, 12280, 49143, 49144, 200_000} {
		data := bytes.Repeat([]byte("x"), n)
		tags, _ := fastcodec.ConsumeTags(fastcodec.AppendTags(nil, []fastcodec.Tag{{Number: 9, Data: data}}))
		var dst []fastcodec.Tag
		count := testenv.Allocations(10, func() { dst = tags.CopyTo(dst) })
		if count > 0 && !testenv.Race || !bytes.Equal(dst[0].Data, data) {
			t.Errorf("%d bytes: %d allocations, or other bytes", n, count)
		}
	}
}
