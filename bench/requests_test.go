package main

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/bench/requests"
)

// BenchmarkRequest builds requests from a model, and writes their frames into a kept buffer.
func BenchmarkRequest(b *testing.B) {
	// A branch predictor learns a few hundred requests.
	for _, api := range requests.APIs(1024) {
		in := input{item: "request", items: len(api.Clients), bytes: sameRequests(b, &api)}
		theirs := side{"reused kmsg", buildAll(api.Kmsg, api.Clients)}
		in.name = api.Key.String() + ", structs"
		compare(b, in, []side{{kafkawire, buildAll(api.Structs, api.Clients)}, theirs})
		in.name = api.Key.String() + ", generated writer"
		compare(b, in, []side{{kafkawire, buildAll(api.Writer, api.Clients)}, theirs})
	}
}

func buildAll(build requests.Builder, clients []requests.Client) func() {
	buf := make([]byte, 0, 64<<10)
	return func() {
		for i := range clients {
			sink += uint64(len(build(buf, &clients[i])))
		}
	}
}

func TestBothWaysOfBuildingRequestsWriteTheBytesOfKmsg(t *testing.T) {
	for _, api := range requests.APIs(300) {
		t.Run(api.Key.String(), func(t *testing.T) { sameRequests(t, &api) })
	}
}

// sameRequests checks that all builders of an API write the same bytes, and returns their number.
func sameRequests(t testing.TB, api *requests.API) (size int) {
	var got, want []byte
	for i := range api.Clients {
		c := &api.Clients[i]
		want = api.Kmsg(want[:0], c)
		if got = api.Structs(got[:0], c); !bytes.Equal(got, want) {
			t.Fatalf("%v request %d: the struct writes\n%x, want\n%x", api.Key, i, got, want)
		}
		if got = api.Writer(got[:0], c); !bytes.Equal(got, want) {
			t.Fatalf("%v request %d: the generated writer writes\n%x, want\n%x", api.Key, i, got, want)
		}
		size += len(want)
	}
	return size
}
