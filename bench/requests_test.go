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
		in := input{item: "request", items: len(api.Clients), bytes: checkWays(b, &api)}
		for _, way := range api.Ways {
			in.name = api.Key.String() + ", " + way.Name
			compare(b, in, []side{
				{kafkawire, buildAll(way.Kafkawire, api.Clients)},
				{"plain kmsg", buildAll(api.PlainKmsg, api.Clients)},
				{"tuned kmsg", buildAll(way.TunedKmsg, api.Clients)},
			})
		}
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

func TestAllWaysOfBuildingRequestsWriteTheBytesOfKmsg(t *testing.T) {
	for _, api := range requests.APIs(300) {
		t.Run(api.Key.String(), func(t *testing.T) { checkWays(t, &api) })
	}
}

// checkWays calls sameRequests for both sides of each way.
func checkWays(t testing.TB, api *requests.API) (size int) {
	for _, way := range api.Ways {
		sameRequests(t, api, way.Name+", tuned kmsg", way.TunedKmsg)
		size = sameRequests(t, api, way.Name, way.Kafkawire)
	}
	return size
}

// sameRequests checks that build writes the same bytes as plain kmsg, and returns their number.
func sameRequests(t testing.TB, api *requests.API, name string, build requests.Builder) (size int) {
	var got, want []byte
	for i := range api.Clients {
		c := &api.Clients[i]
		want = api.PlainKmsg(want[:0], c)
		if got = build(got[:0], c); !bytes.Equal(got, want) {
			t.Fatalf("%v request %d, %s: got\n%x, want\n%x", api.Key, i, name, got, want)
		}
		size += len(want)
	}
	return size
}
