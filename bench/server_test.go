package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

var serverLoads = []load{
	{name: "300 B, one in flight", size: 300, depth: 1},
	{name: "300 B, five in flight", size: 300, depth: 5},
	{name: "5 KB, sixteen queued", size: 5e3, depth: 16, queued: true},
	{name: "16 KB, one in flight", size: 16e3, depth: 1},
	{name: "16 KB, five queued", size: 16e3, depth: 5, queued: true},
	{name: "200 KB, one in flight", size: 200e3, depth: 1},
	{name: "TLS: 300 B, five in flight", size: 300, depth: 5, tls: true},
	{name: "TLS: 300 B, sixteen queued", size: 300, depth: 16, queued: true, tls: true},
	{name: "TLS: 16 KB, one in flight", size: 16e3, depth: 1, tls: true},
	wideFetch,
	{name: "Fetch of 1,000 topics", key: fastcodec.Fetch, size: 20e3, depth: 1, partitions: 1000, perTopic: 1},
}

var wideFetch = load{name: "Fetch of 1,000 partitions", key: fastcodec.Fetch, size: 20e3, depth: 1, partitions: 1000, perTopic: 19}

const busyConnections, idleConnections = 32, 256

// BenchmarkServer measures the CPU time and the allocations of whole servers on loopback.
// ns/op is the elapsed time of one burst on each connection, and includes the client.
func BenchmarkServer(b *testing.B) {
	all := startBrokers(b)
	all = append(all, startProcess(b, setup{Codec: "floor"}))
	idle := map[*process]float64{}
	for _, p := range all {
		idle[p] = idleMemory(p)
	}
	for _, l := range serverLoads {
		b.Run("input="+l.name, func(b *testing.B) {
			bursts := l.bursts()
			for _, p := range all {
				b.Run("codec="+p.Codec, func(b *testing.B) {
					timeProcess(b, newClient(p, busyConnections, l.tls, bursts), 3)
					b.ReportMetric(idle[p], "idle-B")
				})
			}
		})
	}
}

// timeProcess measures the process that c sends to. The first bursts grow buffers, pools and TCP windows.
func timeProcess(b *testing.B, c *client, warmUp int) {
	for range warmUp {
		c.send()
	}
	before := c.settle()
	c.latencies = nil
	c.send() // so that the first operation waits for responses, as the others do
	for b.Loop() {
		c.send()
	}
	for len(c.latencies) < leastLatencies {
		c.send()
	}
	reportCosts(b, before, c.settle())
	reportLatency(b, c.latencies)
}

// leastLatencies is the fewest latencies from which a 99th percentile is taken.
const leastLatencies = 128

func reportLatency(b *testing.B, latencies []time.Duration) {
	slices.Sort(latencies)
	b.ReportMetric(1000*latencies[len(latencies)*99/100].Seconds(), "p99-ms")
}

// reportCosts reports what a process has used between two tallies.
func reportCosts(b *testing.B, before, after tally) {
	n, requests := float64(b.N), float64(after.requests-before.requests)
	b.ReportMetric(float64(after.CPU-before.CPU)/requests, "cpu-ns/request")
	b.ReportMetric(requests/n, "items/op")
	b.ReportAllocs()
	b.ReportMetric(float64(after.Allocations-before.Allocations)/n, "allocs/op")
	b.ReportMetric(float64(after.Allocated-before.Allocated)/n, "B/op")
}

// idleMemory returns the bytes that a connection holds after five queued requests of 16 KB.
// It also warms the server up: the requests fill its log and map the pages of its heap.
func idleMemory(p *process) float64 {
	bursts := load{size: 16e3, depth: 5, queued: true}.bursts()
	before := p.ask(reportAfterCollecting)
	for range idleConnections {
		c := newClient(p, 1, false, bursts)
		c.send()
		c.wait()
	}
	after := p.ask(reportAfterCollecting)
	c := newClient(p, 1, false, bursts)
	for range 5 * logSize / 4 / len(bursts[0].writes[0]) {
		c.send()
	}
	c.wait()
	return (float64(after.Live) - float64(before.Live)) / idleConnections
}

// startBrokers starts all servers but the floor. It checks that they send the same responses to
// every load, and that they refuse a corrupt batch and no other.
func startBrokers(t testing.TB) []*process {
	var all []*process
	for _, codec := range []string{kafkawire, "tuned kmsg", "plain kmsg"} {
		all = append(all, startProcess(t, setup{Codec: codec}))
	}
	for i, l := range serverLoads {
		bursts := l.bursts()[:8]
		corrupted := 0
		if i == 0 {
			request := bursts[0].writes[0]
			request[len(request)-5] ^= 1 // in the last record, before three empty sections of tagged fields
			corrupted = 1
		}
		want := responsesOf(all[0], l.tls, bursts)
		if l.key == fastcodec.Produce && countErrors(want) != corrupted {
			t.Fatalf("%s: the server refuses %d batches, want %d", l.name, countErrors(want), corrupted)
		}
		for _, p := range all[1:] {
			if !bytes.Equal(responsesOf(p, l.tls, bursts), want) {
				t.Fatalf("%s: the responses of %s differ", l.name, p.Codec)
			}
		}
	}
	return all
}

// responsesOf returns all that a server answers to the bursts.
func responsesOf(p *process, secure bool, bursts []burst) []byte {
	var responses bytes.Buffer
	c := newClient(p, 1, secure, bursts)
	c.links[0].in.Reset(io.TeeReader(c.links[0].conn, &responses))
	for range bursts {
		c.send()
	}
	c.wait()
	return responses.Bytes()
}

// countErrors returns the number of partitions with an error in a stream of Produce responses.
func countErrors(stream []byte) (n int) {
	const headerSize = 5 // a correlation id, and no tagged fields
	var resp produce.Response
	for len(stream) > 0 {
		end := fastcodec.SizePrefix + binary.BigEndian.Uint32(stream)
		must(resp.Parse(stream[fastcodec.SizePrefix+headerSize:end], exchangeVersion))
		for p := range resp.Partitions() {
			if p.ErrorCode() != fastcodec.CodeNone {
				n++
			}
		}
		stream = stream[end:]
	}
	return n
}

// readText returns the text of a file, without carriage returns.
func readText(name string) string {
	text, err := os.ReadFile(name)
	must(err)
	return strings.ReplaceAll(string(text), "\r", "")
}
