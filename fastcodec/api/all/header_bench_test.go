package all_test

import (
	"encoding/binary"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkHeader reads the headers of requests: with a plain loop, with PeekRequest and with
// ParseRequest. The requests are sorted by API and version, so the branches are predictable.
func BenchmarkHeader(b *testing.B) {
	var payloads [][]byte
	size := 0
	frames, err := sample.Vectors()
	if err != nil {
		b.Fatal(err)
	}
	for _, f := range frames {
		if !f.Response && len(f.Payload)-len(f.Body) >= 10 {
			payloads = append(payloads, f.Payload)
			size += len(f.Payload) - len(f.Body)
		}
	}
	run := func(name string, read func(p []byte)) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				for _, p := range payloads {
					read(p)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(len(payloads)), "ns/header")
		})
	}
	run("plain loop", func(p []byte) {
		n := int(int16(binary.BigEndian.Uint16(p[8:])))
		var client []byte
		if n >= 0 && n <= len(p)-10 {
			client = p[10 : 10+n]
		}
		sink += uint64(binary.BigEndian.Uint16(p)) + uint64(binary.BigEndian.Uint16(p[2:])) + uint64(binary.BigEndian.Uint32(p[4:])) + uint64(len(client))
	})
	run("peek", func(p []byte) {
		key, version, id, client, _ := fastcodec.PeekRequest(p)
		sink += uint64(key) + uint64(version) + uint64(id) + uint64(len(client))
	})
	run("parse", func(p []byte) {
		h, body, err := fastcodec.ParseRequest(p)
		if err != nil {
			b.Fatal(err)
		}
		sink += uint64(h.Key()) + uint64(h.Version()) + uint64(h.CorrelationID()) + uint64(len(h.ClientID())) + uint64(len(body))
	})
}
