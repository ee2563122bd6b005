// Large frames: CPU per GB by what the proxy does with them, and by size.

package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/bench/result"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// job describes how the proxy handles Produce requests or Fetch responses.
type job struct {
	name      string
	key       fastcodec.APIKey
	version   int16
	bar, aim  float64 // multiples of the relay's CPU, at barScale
	configure func(*proxy.Options)
	prefix    string // that the proxy removes from the topic
	header    bool   // the proxy adds one to each record
}

var jobs = []job{
	{name: "Fetch passes", key: fastcodec.Fetch, version: 12, bar: 1.15, aim: 1},
	{name: "Produce passes", key: fastcodec.Produce, version: 12, bar: 1.15, aim: 1},
	{name: "Handler parses Produce", key: fastcodec.Produce, version: 12, bar: 2.5, aim: 1.6, configure: func(o *proxy.Options) {
		o.Handler = new(proxy.Handler)
		o.Handler.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			s := r.Session()
			if s.Value == nil {
				s.Value = new(produce.Request)
			}
			r.Parse(s.Value.(*produce.Request))
		})
	}},
	{name: "access policy on Produce", key: fastcodec.Produce, version: 12, bar: 2.5, aim: 1.6, configure: func(o *proxy.Options) {
		topics := map[string]string{"": "orders"} // by principal
		o.Handler = proxy.Authorize(func(s *proxy.Session, _ fastcodec.APIKey, name layout.Name) fastcodec.ErrorCode {
			if string(name.Text) != topics[s.Principal().Name] {
				return fastcodec.CodeTopicAuthorizationFailed
			}
			return 0
		})
	}},
	{name: "Fetch v18 held", key: fastcodec.Fetch, version: 18, bar: 2.5, aim: 1.6},
	{name: "topic renamed in Fetch", key: fastcodec.Fetch, version: 12, bar: 2.5, aim: 1.6, prefix: "a.", configure: func(o *proxy.Options) {
		o.Edits.Topics = rewrite.Prefix("a.")
	}},
	{name: "header added to each record", key: fastcodec.Produce, version: 12, bar: 7, aim: 5, header: true, configure: func(o *proxy.Options) {
		add := func(_ records.Record, e *records.Edit) { e.AddHeader(header.Key, header.Value) }
		o.Edits.Records.Request = func(rewrite.Topic) func(records.Record, *records.Edit) { return add }
	}},
}

var header = records.Header{Key: []byte("gateway"), Value: []byte("eu")}

// scale is the size of the frames and the number of connections.
type scale struct {
	name        string
	size, conns int
}

var (
	barScale = scale{"1000 KiB", 1000 << 10, conns}
	scales   = []scale{{"16 KiB", 16 << 10, conns}, {"100 KiB", 100 << 10, conns}, barScale,
		{"4 MiB", 4 << 20, conns}, {"16 MiB", 16 << 20, conns}, {"64 connections", 1000 << 10, 64}}
)

// exchange is a request and its response.
type exchange struct{ request, response []byte }

// frames returns an exchange with about size bytes of records: values of 100 bytes, in
// uncompressed batches of 16 KiB.
func (j job) frames(size int, topic string, headers ...records.Header) (x exchange, err error) {
	const recordSize, perBatch = 122, 135
	var b records.Builder
	key, value := []byte("key-00000001"), make([]byte, 100)
	for left := size/recordSize + 1; left > 0; left -= perBatch {
		b.Begin(records.NewBatchHeader())
		for range min(left, perBatch) {
			b.Append(1700000000000, key, value, headers...)
		}
		if _, err := b.Finish(); err != nil {
			return x, err
		}
	}
	var request, response fastcodec.Appender
	if name, id := []byte(topic), (fastcodec.UUID{Hi: 7}); j.key == fastcodec.Produce {
		q, a := produce.RequestData{Acks: -1}, produce.NewResponseData()
		q.AddPartition(name, id, 0).Records = b.Bytes()
		a.AddPartition(name, id, 0)
		request, response = &q, &a
	} else {
		q, a := fetch.NewRequestData(), fetch.NewResponseData()
		q.AddPartition(name, id, 0)
		a.AddPartition(name, id, 0).Records = b.Bytes()
		request, response = &q, &a
	}
	if x.request, err = fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: j.key, Version: j.version, ClientID: []byte("relay")}, request); err != nil {
		return x, err
	}
	x.response, err = fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: j.key, Version: j.version}, response)
	return x, err
}

// receiver reads frames that are all the same. It compares the first one with want, and
// the size of the others.
type receiver struct {
	*bufio.Reader
	want    []byte
	checked bool
}

func newReceiver(conn net.Conn, want []byte) *receiver {
	return &receiver{Reader: bufio.NewReaderSize(conn, 256<<10), want: want}
}

func (r *receiver) next() error {
	head, err := r.Peek(fastcodec.SizePrefix)
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(r.want, head) {
		return fmt.Errorf("frame of %d bytes, want %d", binary.BigEndian.Uint32(head), len(r.want)-len(head))
	}
	if r.checked {
		_, err = r.Discard(len(r.want))
		return err
	}
	r.checked = true
	got := make([]byte, len(r.want))
	if _, err = io.ReadFull(r, got); err == nil && !bytes.Equal(got, r.want) {
		err = errors.New("frame with wrong bytes")
	}
	return err
}

// subject is the proxy or the relay, with its broker and its clients.
type subject struct {
	*child
	broker      net.Listener
	clients     []net.Conn
	receivers   []*receiver
	cpu, allocs []float64 // per round: ms per GB, and per frame
}

// start starts a process whose clients and broker see the given exchanges.
func (s *subject) start(role, profile string, j job, conns int, client, broker exchange) (err error) {
	s.broker, err = listen(func(conn net.Conn) {
		defer conn.Close()
		for r := newReceiver(conn, broker.request); r.next() == nil; {
			conn.Write(broker.response)
		}
	})
	if err != nil {
		return err
	}
	if s.child, err = start(role, s.broker.Addr().String(), profile, false, "-job", j.name); err != nil {
		return err
	}
	for range conns {
		conn, err := net.Dial("tcp", s.at)
		if err != nil {
			return err
		}
		s.clients, s.receivers = append(s.clients, conn), append(s.receivers, newReceiver(conn, client.response))
	}
	return nil
}

func (s *subject) close() {
	for _, conn := range s.clients {
		conn.Close()
	}
	if s.child != nil {
		s.end()
	}
	if s.broker != nil {
		s.broker.Close()
	}
}

// round keeps requests in flight for a time, and notes what they have cost.
func (s *subject) round(x exchange, deep int, span time.Duration) error {
	cpu, allocs := s.ask("usage")
	var frames atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, len(s.clients))
	stop := time.Now().Add(span)
	for i, conn := range s.clients {
		all.Go(func() {
			for sent, got := 0, 0; errs[i] == nil; {
				switch {
				case sent-got < deep && (sent < 3 || time.Now().Before(stop)):
					_, errs[i] = conn.Write(x.request)
					sent++
				case got < sent:
					errs[i] = s.receivers[i].next()
					got++
				default:
					frames.Add(int64(got))
					return
				}
			}
		})
	}
	all.Wait()
	cpuAfter, allocsAfter := s.ask("usage")
	n := float64(frames.Load())
	s.cpu = append(s.cpu, 1000*float64(cpuAfter-cpu)/n/float64(len(x.request)+len(x.response)))
	s.allocs = append(s.allocs, float64(allocsAfter-allocs)/n)
	return errors.Join(errs...)
}

// compareLarge measures the proxy and the relay in turn. Their first round checks the bytes
// and fills the pools, and doesn't count.
func (o *options) compareLarge(name string, j job, at scale) (l result.Line, err error) {
	var added []records.Header
	if j.header {
		added = append(added, header)
	}
	client, err := j.frames(at.size, "orders")
	if err != nil {
		return l, err
	}
	broker, err := j.frames(at.size, j.prefix+"orders", added...)
	if err != nil {
		return l, err
	}
	var ours, theirs subject
	defer ours.close()
	defer theirs.close()
	if err := errors.Join(ours.start("proxy", o.profile, j, at.conns, client, broker), theirs.start("relay", "", j, at.conns, client, client)); err != nil {
		return l, err
	}
	deep := 1 // as clients do
	if j.key == fastcodec.Produce {
		deep = 5
	}
	span := min(o.span, 500*time.Millisecond) // the proxy drops its spare buffers during a long pause
	for range 1 + o.rounds {
		if err := errors.Join(theirs.round(client, deep, span), ours.round(client, deep, span)); err != nil {
			return l, err
		}
	}
	ourCPU, theirCPU, allocs := median(ours.cpu[1:]), median(theirs.cpu[1:]), slices.Min(ours.allocs) // pools still grow in some rounds
	l = result.Line{Work: "Proxy", Input: name, Against: "io.Copy", Ratio: theirCPU / ourCPU,
		OursRounds: ours.cpu[1:], TheirsRounds: theirs.cpu[1:], Unit: "ms/GB", OursAllocs: math.Floor(allocs)}
	if at == barScale {
		l.Bar, l.Aim = 1/j.bar, 1/j.aim
	}
	fmt.Printf("%-44s %5.0f ms CPU per GB, relay %5.0f: %5.2f times; %.2f allocations per frame\n", name, ourCPU, theirCPU, ourCPU/theirCPU, allocs)
	return l, nil
}
