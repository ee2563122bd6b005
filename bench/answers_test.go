package main

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/bench/answers"
)

// BenchmarkAnswer parses requests, and writes their responses from a model into a kept buffer.
func BenchmarkAnswer(b *testing.B) {
	// A branch predictor learns a few hundred requests.
	for _, api := range answers.APIs(4096) {
		if api.Name == "Produce" || api.Name == "Fetch" {
			// A request is in the cache after it has been read, but all of these wouldn't fit.
			api.Requests = api.Requests[:1024]
		}
		in := input{item: "answer", items: len(api.Requests), bytes: sameAnswers(b, &api)}
		plain := side{"plain kmsg", passOver(api.PlainKmsg, api.Requests)}
		tuned := side{"tuned kmsg", passOver(api.TunedKmsg, api.Requests)}
		in.name = api.Name + ", structs"
		compare(b, in, []side{{kafkawire, passOver(api.Structs, api.Requests)}, plain, tuned})
		in.name = api.Name + ", generated writer"
		compare(b, in, []side{{kafkawire, passOver(api.Writer, api.Requests)}, plain, tuned})
		if api.Pooled != nil {
			in.name = api.Name + ", structs and pool"
			compare(b, in, []side{{kafkawire, passOver(api.Pooled, api.Requests)}, plain, {"tuned kmsg", passOver(api.PooledKmsg, api.Requests)}})
		}
	}
}

func passOver(handle answers.Handler, requests []answers.Request) func() {
	buf := make([]byte, 0, 64<<10)
	return func() {
		for i := range requests {
			sink += uint64(len(handle(buf, &requests[i])))
		}
	}
}

func TestAllWaysOfAnsweringWriteTheBytesOfKmsg(t *testing.T) {
	for _, api := range answers.APIs(300) {
		t.Run(api.Name, func(t *testing.T) { sameAnswers(t, &api) })
	}
}

// sameAnswers checks that all handlers of an API write the same bytes, and returns their number.
func sameAnswers(t testing.TB, api *answers.API) (size int) {
	var got, want []byte
	for i := range api.Requests {
		r := &api.Requests[i]
		want = api.PlainKmsg(want[:0], r)
		if got = api.TunedKmsg(got[:0], r); !bytes.Equal(got, want) {
			t.Fatalf("%v request %d: tuned kmsg writes\n%x, want\n%x", api.Name, i, got, want)
		}
		if got = api.Structs(got[:0], r); !bytes.Equal(got, want) {
			t.Fatalf("%v request %d: the struct writes\n%x, want\n%x", api.Name, i, got, want)
		}
		if got = api.Writer(got[:0], r); !bytes.Equal(got, want) {
			t.Fatalf("%v request %d: the generated writer writes\n%x, want\n%x", api.Name, i, got, want)
		}
		if api.Pooled != nil && !(bytes.Equal(api.Pooled(nil, r), want) && bytes.Equal(api.PooledKmsg(nil, r), want)) {
			t.Fatalf("%v request %d: a pooled buffer has other bytes", api.Name, i)
		}
		size += len(want)
	}
	return size
}
