package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A load is a kind of traffic: on each connection, depth Produce requests of about size bytes.
type load struct {
	name        string
	size, depth int
	queued      bool // the client sends its requests in one write, so they wait together
}

var loads = []load{
	{"300 B, one in flight", 300, 1, false},
	{"300 B, five in flight", 300, 5, false},
	{"5 KB, sixteen queued", 5e3, 16, true},
	{"16 KB, one in flight", 16e3, 1, false},
	{"16 KB, five queued", 16e3, 5, true},
	{"200 KB, one in flight", 200e3, 1, false},
}

const busyConnections, idleConnections = 32, 256

// BenchmarkServer measures the CPU time and the allocations of whole servers on loopback.
// ns/op is the elapsed time of one burst on each connection, and includes the client.
func BenchmarkServer(b *testing.B) {
	all := startBrokers(b)
	all = append(all, startServer(b, "floor"))
	idle := map[*process]float64{}
	for _, p := range all {
		idle[p] = idleMemory(p)
	}
	for _, l := range loads {
		b.Run("input="+l.name, func(b *testing.B) {
			bursts := l.bursts()
			for _, p := range all {
				b.Run("codec="+p.codec, func(b *testing.B) {
					timeServer(b, p, bursts)
					b.ReportMetric(idle[p], "idle-B")
				})
			}
		})
	}
}

func timeServer(b *testing.B, p *process, bursts []burst) {
	c := newClient(p, busyConnections, bursts)
	for range 3 { // grows buffers, pools and TCP windows
		c.send()
	}
	c.wait()
	before := p.ask(reportNow)
	for b.Loop() {
		c.send()
	}
	c.wait()
	after := p.ask(reportNow)
	n, requests := float64(b.N), float64(busyConnections*len(bursts[0].ids))
	b.ReportMetric(float64(after.CPU-before.CPU)/n/requests, "cpu-ns/request")
	b.ReportMetric(requests, "items/op")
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
		c := newClient(p, 1, bursts)
		c.send()
		c.wait()
	}
	after := p.ask(reportAfterCollecting)
	c := newClient(p, 1, bursts)
	for range 5 * logSize / 4 / len(bursts[0].writes[0]) {
		c.send()
	}
	c.wait()
	return (float64(after.Live) - float64(before.Live)) / idleConnections
}

// startBrokers starts all servers but the floor. It checks that they send the same responses to
// every load, and that they refuse a corrupt batch and no other.
func startBrokers(t testing.TB) []*process {
	var bursts []burst
	for _, l := range loads {
		bursts = append(bursts, l.bursts()[:8]...)
	}
	corrupt := bursts[0].writes[0]
	corrupt[len(corrupt)-5] ^= 1 // in the last record, before three empty sections of tagged fields
	var all []*process
	var first []byte
	for _, codec := range []string{kafkawire, "tuned kmsg", "kmsg"} {
		p := startServer(t, codec)
		var responses bytes.Buffer
		c := newClient(p, 1, bursts)
		c.links[0].in.Reset(io.TeeReader(c.links[0].conn, &responses))
		for range bursts {
			c.send()
		}
		c.wait()
		if n := countErrors(responses.Bytes()); n != 1 {
			t.Fatalf("the server of %s refuses %d batches, want 1", codec, n)
		}
		if first == nil {
			first = responses.Bytes()
		} else if !bytes.Equal(responses.Bytes(), first) {
			t.Fatalf("the responses of %s differ", codec)
		}
		all = append(all, p)
	}
	return all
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

func TestServerHasTheLoopOfTheManual(t *testing.T) {
	manual, source := readText("../examples/basics/basics.go"), readText("broker_test.go")
	for _, start := range []string{"func (s *Server) Serve(", "func (s *Server) serve(", "func send("} {
		_, rest, found := strings.Cut(manual, start)
		body, _, _ := strings.Cut(rest, "\n}\n")
		if want := start + body + "\n}\n"; !found || !strings.Contains(source, want) {
			t.Errorf("broker_test.go lacks this function of examples/basics:\n%s", want)
		}
	}
}

// A burst has the requests that a connection sends before it waits for their responses.
type burst struct {
	writes [][]byte
	ids    []int32
}

// bursts returns about 2 MB of different requests, in 8 to 1,024 bursts.
func (l load) bursts() []burst {
	r := rand.New(rand.NewPCG(1, 2))
	all := make([]burst, min(max(2e6/(l.size*l.depth), 8), 1024))
	for i := range all {
		b := &all[i]
		for range l.depth {
			id := r.Int32()
			b.writes = append(b.writes, produceRequest(r, id, l.size*3/4+r.IntN(l.size/2)))
			b.ids = append(b.ids, id)
		}
		if l.queued {
			b.writes = [][]byte{slices.Concat(b.writes...)}
		}
	}
	return all
}

// produceRequest returns a frame of about size bytes, with batches for one or two partitions.
func produceRequest(r *rand.Rand, id int32, size int) []byte {
	const requestOverhead, batchOverhead, recordOverhead = 50, 70, 10
	d := produce.RequestData{Acks: -1, TimeoutMs: 30000}
	topic := fmt.Append(nil, "orders.region-", r.IntN(1000))
	value := bytes.Repeat([]byte{byte(r.Uint32())}, 500)
	partitions := r.Perm(logPartitions)[:1+r.IntN(2)]
	for _, p := range partitions {
		var batch varied.Batch
		for left := (size-requestOverhead)/len(partitions) - batchOverhead; left > recordOverhead; left -= len(value) + recordOverhead {
			batch = append(batch, records.RecordData{OffsetDelta: int32(len(batch)), Value: value[:min(left-recordOverhead, len(value))]})
		}
		data, err := batch.Encode(records.None)
		must(err)
		d.AddPartition(topic, fastcodec.UUID{}, int32(p)).Records = data
	}
	h := fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: exchangeVersion, CorrelationID: id, ClientID: []byte("checkout")}
	frame, err := fastcodec.AppendRequest(nil, &h, &d)
	must(err)
	return frame
}

// A client sends bursts on its connections in turn, from one goroutine.
type client struct {
	links  []link
	bursts []burst
	sent   int
}

type link struct {
	conn    net.Conn
	in      *bufio.Reader
	pending []int32 // correlation ids
}

func newClient(p *process, connections int, bursts []burst) *client {
	c := &client{bursts: bursts}
	for range connections {
		conn := p.dial()
		c.links = append(c.links, link{conn: conn, in: bufio.NewReader(conn)})
	}
	return c
}

// send sends one burst on each connection, once its previous burst has been answered.
func (c *client) send() {
	deadline := time.Now().Add(time.Minute) // for a server that holds a response back
	for i := range c.links {
		l, b := &c.links[i], c.bursts[c.sent%len(c.bursts)]
		l.wait()
		must(l.conn.SetDeadline(deadline))
		for _, data := range b.writes {
			_, err := l.conn.Write(data)
			must(err)
		}
		l.pending = b.ids
		c.sent++
	}
}

// wait reads the responses that are pending on all connections.
func (c *client) wait() {
	for i := range c.links {
		c.links[i].wait()
	}
}

func (l *link) wait() {
	for _, want := range l.pending {
		head, err := l.in.Peek(8)
		must(err)
		if id := int32(binary.BigEndian.Uint32(head[4:])); id != want {
			panic(fmt.Sprintf("response with correlation id %d, want %d", id, want))
		}
		_, err = l.in.Discard(fastcodec.SizePrefix + int(binary.BigEndian.Uint32(head)))
		must(err)
	}
	l.pending = nil
}
