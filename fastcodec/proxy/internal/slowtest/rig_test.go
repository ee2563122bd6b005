// Package slowtest checks that consumers get their records even if a record function is slow.
// All its tests run on the fake clock of package synctest.
package slowtest

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

const topic = "orders"

var topicID = fastcodec.UUID{Hi: 7, Lo: 7}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A store is a record function that replaces each value by "edited", after a wait.
type store struct {
	calls atomic.Int64
	wait  atomic.Int64 // a time.Duration
}

func taking(wait time.Duration) *store {
	s := new(store)
	s.wait.Store(int64(wait))
	return s
}

func (s *store) choose(rewrite.Topic) func(records.Record, *records.Edit) { return s.edit }

func (s *store) edit(_ records.Record, e *records.Edit) {
	s.calls.Add(1)
	time.Sleep(time.Duration(s.wait.Load()))
	e.ReplaceValue([]byte("edited"))
}

// A front serves a client's connection, as a proxy or a Link does.
type front func(ctx context.Context, client, broker net.Conn)

func proxyWith(o proxy.Options) front {
	o.Edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) { return e.Host, e.Port }
	p := must(proxy.New(o))
	return func(ctx context.Context, client, broker net.Conn) {
		p.ServeConn(ctx, client, func(context.Context) (net.Conn, error) { return broker, nil })
	}
}

func fetched(f rewrite.RecordsFunc) rewrite.Edits {
	return rewrite.Edits{Records: rewrite.Records{Response: f}}
}

func withEdits(f rewrite.RecordsFunc) front { return proxyWith(proxy.Options{Edits: fetched(f)}) }

func withEditsFor(f rewrite.RecordsFunc) front {
	return proxyWith(proxy.Options{EditsFor: func(*proxy.Session) (rewrite.Edits, error) { return fetched(f), nil }})
}

func onFetches(f func(*proxy.Response)) *proxy.Handler {
	var h proxy.Handler
	h.HandleResponse(fastcodec.Fetch, f)
	h.HandleResponse(fastcodec.ShareFetch, f)
	return &h
}

func withHandler(f rewrite.RecordsFunc) front {
	return proxyWith(proxy.Options{Handler: onFetches(func(r *proxy.Response) { r.EditRecords(f) })})
}

// withBoth edits each record twice.
func withBoth(f rewrite.RecordsFunc) front {
	return proxyWith(proxy.Options{Edits: fetched(f), Handler: onFetches(func(r *proxy.Response) { r.EditRecords(f) })})
}

func withLink(f rewrite.RecordsFunc) front {
	edits := fetched(f)
	edits.Versions.NamesOnly = true
	rewriter := must(rewrite.Compile(edits))
	return func(_ context.Context, client, broker net.Conn) {
		link := relay.Link[struct{}]{Rewriter: rewriter}
		link.Run(client, broker)
	}
}

// These have the ways to set a record function.
var (
	proxies = map[string]func(rewrite.RecordsFunc) front{"Edits": withEdits, "EditsFor": withEditsFor, "Handler": withHandler, "both": withBoth}
	fronts  = map[string]func(rewrite.RecordsFunc) front{"Edits": withEdits, "EditsFor": withEditsFor, "Handler": withHandler, "both": withBoth, "Link": withLink}
)

// A broker has the same batches in each partition of each topic. It has one share group, which reads partition 0.
type broker struct {
	batches  [][]byte
	perBatch int

	mu     sync.Mutex
	shared []sharedBatch

	minBytes, maxBytes int32 // of the latest ShareFetch
}

// A sharedBatch is the state of a batch in the share group.
type sharedBatch struct {
	attempts    int16
	lockedUntil time.Time
	accepted    bool
}

// These are Kafka's defaults.
const (
	mostAttempts = 5
	shareLock    = 30 * time.Second
)

func newBroker(batches, perBatch int) *broker {
	b := &broker{perBatch: perBatch, shared: make([]sharedBatch, batches)}
	for i := range batches {
		var builder records.Builder
		h := records.NewBatchHeader()
		h.BaseOffset = int64(i * perBatch)
		builder.Begin(h)
		for range perBatch {
			builder.Append(1, nil, []byte("stored"))
		}
		b.batches = append(b.batches, slices.Clone(must(builder.Finish())))
	}
	return b
}

func (b *broker) answer(req brokertest.Request) (fastcodec.Appender, error) {
	switch req.Key() {
	case fastcodec.Metadata:
		resp := metadata.NewResponseData()
		resp.AddPartition([]byte(topic), topicID, 0)
		return &resp, nil
	case fastcodec.Fetch:
		var view fetch.Request
		must(0, view.Parse(req.Body, req.Version()))
		return b.fetch(&view), nil
	case fastcodec.ShareFetch:
		var view sharefetch.Request
		must(0, view.Parse(req.Body, req.Version()))
		return b.shareFetch(&view), nil
	}
	return nil, errors.ErrUnsupported
}

// fetch returns all remaining batches, since no test has enough of them to reach a limit.
func (b *broker) fetch(req *fetch.Request) *fetch.ResponseData {
	resp := fetch.NewResponseData()
	for p := range req.Partitions() {
		rest := b.batches[int(p.FetchOffset())/b.perBatch:]
		resp.AddPartition(p.Topic(), p.TopicID(), p.Partition()).Records = slices.Concat(rest...)
	}
	return &resp
}

func (b *broker) shareFetch(req *sharefetch.Request) *sharefetch.ResponseData {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.minBytes, b.maxBytes = req.MinBytes(), req.MaxBytes()
	resp := sharefetch.NewResponseData()
	p := resp.AddPartition(topicID, 0)
	p.Records = []byte{}
	for i, batch := range b.batches {
		s, taken := &b.shared[i], len(p.AcquiredRecords)*b.perBatch
		if s.accepted || s.attempts == mostAttempts || time.Now().Before(s.lockedUntil) {
			continue
		}
		if taken > 0 && (len(p.Records)+len(batch) > int(req.MaxBytes()) || taken >= int(req.MaxRecords())) {
			break
		}
		s.attempts++
		s.lockedUntil = time.Now().Add(shareLock)
		first := int64(i * b.perBatch)
		p.Records = append(p.Records, batch...)
		p.AcquiredRecords = append(p.AcquiredRecords, sharefetch.ResponseAcquiredRecordData{FirstOffset: first, LastOffset: first + int64(b.perBatch) - 1, DeliveryCount: s.attempts})
	}
	return &resp
}

func (b *broker) accept(offset int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shared[int(offset)/b.perBatch].accepted = true
}

// A client has one connection through a front.
type client struct {
	net.Conn
	frames *fastcodec.Reader
	leave  context.CancelFunc // ends the context of ServeConn
}

func connect(t *testing.T, serve front, b *broker) *client {
	near, toClient := brokertest.Pipe(1 << 20)
	far, toBroker := brokertest.Pipe(1 << 20)
	ctx, leave := context.WithCancel(t.Context())
	go brokertest.Serve(far, b.answer)
	go serve(ctx, toClient, toBroker)
	t.Cleanup(func() {
		near.Close()
		far.Close()
		time.Sleep(time.Hour) // for the functions that still run
	})
	return &client{near, fastcodec.NewReader(near, fastcodec.Limits{}), leave}
}

// ask sends a request, and parses its response into view.
func (c *client) ask(req fastcodec.Appender, version int16, view fastcodec.Message, timeout time.Duration) error {
	c.SetDeadline(time.Now().Add(timeout))
	c.Write(must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version}, req)))
	frame, err := c.frames.Next()
	if err != nil {
		return err
	}
	defer frame.Release()
	_, body, err := fastcodec.ParseResponse(frame.Payload(), req.APIKey(), version)
	if err != nil {
		return err
	}
	return view.Parse(slices.Clone(body), version)
}
