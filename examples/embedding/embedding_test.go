package embedding

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T { check(err); return v }

// messages are parsed messages about the same partitions.
type messages struct {
	produce  produce.Request
	produced produce.Response
	fetch    fetch.Request
}

func randomMessages(r *rand.Rand, version int16) *messages {
	a, b, c := produce.NewRequestData(), produce.NewResponseData(), fetch.NewRequestData()
	for _, topic := range r.Perm(80)[:1+r.IntN(80)] {
		name, id := fmt.Append(nil, "topic-", topic), fastcodec.UUID{Hi: 1, Lo: uint64(topic)}
		for p := range 1 + r.Int32N(20) {
			a.AddPartition(name, id, p).Records = name
			b.AddPartition(name, id, p).CurrentLeader.LeaderID = p
			c.AddPartition(name, id, p).UnknownTags = []fastcodec.Tag{{Number: 9, Data: name}}
		}
	}
	m := new(messages)
	for view, data := range map[fastcodec.Message]fastcodec.Appender{&m.produce: &a, &m.produced: &b, &m.fetch: &c} {
		check(view.Parse(must(data.AppendTo(nil, version)), version))
	}
	return m
}

func TestSnippetsAllocateNothingOnVariedMessages(t *testing.T) {
	var (
		all      []*messages
		out      []byte
		joined   []byte
		edited   produce.RequestData
		produced produce.ResponseData
		fetched  fetch.ResponseData
	)
	for r := rand.New(rand.NewPCG(1, 2)); len(all) < 20; {
		all = append(all, randomMessages(r, int16(12+len(all)%2)))
	}
	var version int16
	write := func(d fastcodec.Appender) { out = must(d.AppendTo(out[:0], version)) }
	stored := [][]byte{{1}, {2}}
	log := func(fetch.RequestPartition) ([][]byte, int64, fastcodec.ErrorCode) { return stored, 2, 0 }
	for name, job := range map[string]func(*messages){
		"RequireAllAcks": func(m *messages) { RequireAllAcks(&edited, &m.produce); write(&edited) },
		"ServeFetch":     func(m *messages) { joined = ServeFetch(&fetched, &m.fetch, log, joined); write(&fetched) },
		"drop a topic": func(m *messages) {
			RequireAllAcks(&edited, &m.produce)
			edited.Topics = slices.Delete(edited.Topics, 0, 1)
			write(&edited)
		},
		"DropLeaderHints": func(m *messages) {
			m.produced.BorrowTo(&produced)
			DropLeaderHints(&produced)
			if version == 12 { // its topics have names
				version = 9
			}
			write(&produced)
		},
	} {
		pass := func() {
			for _, m := range all {
				version = m.produce.Version()
				job(m)
			}
		}
		pass()
		if n := testenv.Allocations(3, pass); n > 0 && testenv.Plain {
			t.Errorf("%s: %v allocations for %d messages", name, n, len(all))
		}
	}
}

func TestServeFetchGivesEachPartitionItsBatches(t *testing.T) {
	stored := func(p fetch.RequestPartition) (batches [][]byte) {
		for i := range p.Partition() % 4 {
			batches = append(batches, fmt.Appendf(nil, "%s-%d-%d", p.Topic(), p.Partition(), i))
		}
		return batches
	}
	log := func(p fetch.RequestPartition) ([][]byte, int64, fastcodec.ErrorCode) { return stored(p), 9, 0 }
	var d fetch.ResponseData
	var buf []byte
	r := rand.New(rand.NewPCG(1, 2))
	for range 5 {
		req := &randomMessages(r, 12).fetch
		buf = ServeFetch(&d, req, log, buf)
		var resp fetch.Response
		check(resp.Parse(must(d.AppendTo(nil, 12)), 12))
		served := slices.Collect(resp.Partitions())
		for i, asked := range slices.Collect(req.Partitions()) {
			got, want := served[i].Records(), slices.Concat(stored(asked)...)
			if got == nil || !bytes.Equal(got, want) {
				t.Fatalf("records %q, null %t, want %q", got, got == nil, want)
			}
		}
	}
}

// discard is a connection that drops what is written.
type discard struct{ net.Conn }

func (c *discard) Write(b []byte) (int, error) { return len(b), nil }

func TestLoopsHandleEveryFrameAndAllocateNothingPerFrame(t *testing.T) {
	const frames = 1000
	frame := must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, Version: 4}, &heartbeat.RequestData{GroupID: []byte("group")}))
	stream, conn, count := bytes.Repeat(frame, frames), new(discard), map[string]int{}
	var buf []byte
	var resp heartbeat.ResponseData
	handle := func(frame []byte) error {
		h, _, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
		check(err)
		count["group"]++
		return answer(conn, h, &resp)
	}
	for name, loop := range map[string]func(){
		"OnData and answer": func() {
			for piece := range slices.Chunk(stream, 2*len(frame)+1) {
				buf = must(OnData(append(buf, piece...), handle))
			}
		},
	} {
		n := testenv.Allocations(3, func() { clear(count); loop() })
		if count["group"] != frames || n > 0 && testenv.Plain {
			t.Errorf("%s: %d of %d frames, %v allocations", name, count["group"], frames, n)
		}
	}
}

func TestIdleConnectionsHoldNoFrames(t *testing.T) {
	sent := produce.NewRequestData()
	sent.AddPartition([]byte("t"), fastcodec.UUID{}, 0).Records = make([]byte, 5<<20)
	frame := must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 9}, &sent))
	connections := make([]struct {
		buf    []byte
		req    produce.Request
		edited produce.RequestData
		out    fastcodec.Encoder
	}, 50)
	before := testenv.LiveHeap()
	for n := range connections {
		c := &connections[n]
		c.buf = must(OnData(append(c.buf, frame...), func(frame []byte) error {
			h, body, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
			check(err)
			defer c.req.Reset()
			defer c.edited.Reset()
			defer c.out.Reset()
			check(c.req.Parse(body, h.Version()))
			RequireAllAcks(&c.edited, &c.req)
			return c.out.Request(&fastcodec.RequestHeaderData{Key: h.Key(), Version: h.Version()}, &c.edited)
		}))
		if held := testenv.LiveHeap() - before; held > 10e6 {
			t.Fatalf("%d idle connections hold %d MB", n+1, held/1e6)
		}
	}
	runtime.KeepAlive(frame)
	runtime.KeepAlive(connections)
}
