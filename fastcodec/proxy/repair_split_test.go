package proxy

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const kafkaBatchLimit = 1_048_588 // the default of message.max.bytes

// numberedBatch returns a batch of n records. Their values have the given size, and don't compress.
func numberedBatch(t *testing.T, codec records.Codec, n, size int) []byte {
	var b records.Builder
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(codec)
	b.Begin(h)
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	for i := range n {
		random.Read(value)
		b.Append(int64(5000+i%7*1000), fmt.Append(nil, i), value, records.Header{Key: []byte("own")})
	}
	batch, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// paddingWith returns a function that adds a header of n bytes to each record. They don't compress either.
func paddingWith(n int) rewrite.RecordsFunc {
	random, key, value := rand.NewChaCha8([32]byte{1}), []byte("padding"), make([]byte, n)
	return inAllTopics(func(_ records.Record, e *records.Edit) {
		random.Read(value)
		e.AddHeader(key, value)
	})
}

// recordsOf describes the records of a batch that Kafka would accept. Of headers, it has only the keys.
func recordsOf(t *testing.T, field []byte, version int16) (all []string) {
	var r records.Reader
	defer r.Release()
	if err := r.OpenProduced(field, version); err != nil {
		t.Fatal(err)
	}
	for r.Next() {
		x := r.Record()
		text := fmt.Sprintf("%v %d %s %x", r.Batch().Codec(), x.Timestamp(), x.Key(), x.Value())
		for _, h := range x.Headers().AppendTo(nil) {
			text += " " + string(h.Key)
		}
		all = append(all, text)
	}
	return all
}

// sendWithoutAcks returns the requests that reach the broker. There is one partition per batch.
func sendWithoutAcks(t *testing.T, o Options, version int16, topic string, batches ...[]byte) []parcel {
	req := produce.RequestData{TimeoutMs: 1234}
	for i, batch := range batches {
		req.AddPartition([]byte(topic), ownID, int32(i)).Records = batch
	}
	c := newTrial(t, newProxy(t, o))
	c.ask(fastcodec.Produce, version, &req)
	if len(c.toClient) > 0 {
		t.Errorf("the client got %d bytes", len(c.toClient))
	}
	return c.seen
}

func TestEnlargedBatchesWithoutAcksArriveWholeAndInOrder(t *testing.T) {
	edits := rewrite.Edits{Records: rewrite.Records{Request: paddingWith(1500)}}
	inHandler := handle(fastcodec.Produce, func(r *Request) { r.EditRecords(paddingWith(1500)) })
	for name, x := range map[string]struct {
		options Options
		topic   string
		version int16
		codec   records.Codec
	}{
		"Edits":          {Options{Edits: edits}, ownTopic, 3, records.None},
		"by id":          {Options{Edits: edits}, ownTopic, 13, records.Zstd},
		"tenant's":       {Options{Handler: inHandler, Edits: tenantEdits}, "own", 12, records.LZ4},
		"client's Edits": {Options{EditsFor: func(*Session) (rewrite.Edits, error) { return edits, nil }}, ownTopic, 9, records.Snappy},
	} {
		small, full := numberedBatch(t, x.codec, 3, 10), numberedBatch(t, x.codec, 1000, 1000)
		batches := [][]byte{small, small, full, full, small}
		got := make([][]string, len(batches))
		seen := sendWithoutAcks(t, x.options, x.version, x.topic, batches...)
		for _, q := range seen {
			var view produce.Request
			q.check(view.Parse(q.body, q.version))
			for p := range view.Partitions() {
				if len(p.Records()) > len(full) || view.Acks() != 0 || view.TimeoutMs() != 1234 || string(p.Topic()) != ownTopic && p.TopicID() != ownID {
					t.Fatalf("%s: %d bytes for topic %q, acks %d, timeout %d", name, len(p.Records()), p.Topic(), view.Acks(), view.TimeoutMs())
				}
				got[p.Partition()] = append(got[p.Partition()], recordsOf(t, p.Records(), q.version)...)
			}
		}
		for i, batch := range batches {
			want := recordsOf(t, batch, x.version)
			for j := range want {
				want[j] += " padding"
			}
			if !slices.Equal(got[i], want) {
				t.Errorf("%s, partition %d: got %d records, want %d, or others", name, i, len(got[i]), len(want))
			}
		}
		if most := 1 + 4 + 4 + 1; len(seen) > most { // 2.5 MB make three pieces, or four with room for uneven compression
			t.Errorf("%s: %d requests, want at most %d", name, len(seen), most)
		}
	}
}

func TestBatchWithoutAcksStaysWholeUnlessAnEditEnlargesItBeyond64KiB(t *testing.T) {
	large, small := numberedBatch(t, records.None, 2000, 1000), numberedBatch(t, records.None, 16, 1000)
	for name, x := range map[string]struct {
		edit  rewrite.RecordsFunc
		batch []byte
	}{
		"renamed":      {nil, large},
		"read":         {inAllTopics(func(records.Record, *records.Edit) {}), large},
		"made smaller": {inAllTopics(func(r records.Record, e *records.Edit) { e.ReplaceValue(r.Value()[1:]) }), large},
		"small":        {paddingWith(2000), small},
	} {
		edits := tenantEdits
		edits.Records.Request = x.edit
		if seen := sendWithoutAcks(t, Options{Edits: edits}, 12, "own", x.batch, x.batch); len(seen) != 1 {
			t.Errorf("%s: %d requests", name, len(seen))
		}
	}
}

func TestSplitRequestIsObservedOnceAndAllocatesNothing(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("the race detector drops from pools at random")
	}
	observed := make(chan struct{}, 1000)
	sent := 0
	o := Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: paddingWith(500)}}, Observe: func(Exchange) { observed <- struct{}{} }}
	e := openEnds(t, newProxy(t, asSidecar(o)), overTCP)
	defer e.broker.Close()
	defer e.client.Close()
	var req produce.RequestData
	req.AddPartition([]byte(ownTopic), ownID, 0).Records = numberedBatch(t, records.None, 1000, 1000)
	frame := parcel{t, fastcodec.Produce, 12, false, encoded(t, &req, 12)}.frame(1)
	piece := make([]byte, 2*kafkaBatchLimit)
	n := testenv.Allocations(5, func() {
		e.client.Write(frame)
		sent++
		for range 2 {
			io.ReadFull(e.broker, piece[:fastcodec.SizePrefix])
			if _, err := io.ReadFull(e.broker, piece[:binary.BigEndian.Uint32(piece)]); err != nil {
				t.Fatal(err)
			}
		}
	})
	eventually(t, "all are observed", func() bool { return len(observed) >= sent }) // that follows the write
	if n > 0 || len(observed) != sent {
		t.Errorf("%d allocations; %d of %d requests were observed", n, len(observed), sent)
	}
}

// Like Kafka, the broker refuses a batch with acks 0 by closing the connection.
func TestEnlargedBatchWithoutAcksArrivesOrIsLogged(t *testing.T) {
	for name, x := range map[string]struct {
		records, size, limit int
		arrives              bool
	}{
		"default limit":      {1000, 1000, kafkaBatchLimit, true},
		"lowered limit":      {100, 1000, 120_000, true},
		"limit below 64 KiB": {30, 1000, 32_000, false},
		"single record":      {1, kafkaBatchLimit - 200, kafkaBatchLimit, false},
		"one of two records": {2, kafkaBatchLimit - 200, kafkaBatchLimit, false},
		"raised limit":       {1, kafkaBatchLimit - 200, 8 << 20, true},
	} {
		c, log := loggedTrial(t, Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: paddingWith(500)}}})
		stored := make(chan int, 1)
		broker := brokertest.Listen(t, func(conn net.Conn) {
			n := 0
			defer func() { stored <- n }()
			defer conn.Close()
			answers(func(key fastcodec.APIKey, version int16, body []byte) []byte {
				var view produce.Request
				if key != fastcodec.Produce {
					return encoded(t, new(metadata.NewResponseData()), version)
				}
				view.Parse(body, version)
				for p := range view.Partitions() {
					if len(p.Records()) > x.limit {
						conn.Close()
						break
					}
					n += len(recordsOf(t, p.Records(), version))
				}
				return nil
			})(conn)
		})
		var req produce.RequestData
		req.AddPartition([]byte(ownTopic), ownID, 4).Records = numberedBatch(t, records.None, x.records, x.size)
		client, front := net.Pipe()
		go func() {
			client.Write(parcel{t, fastcodec.Produce, 12, false, encoded(t, &req, 12)}.frame(1))
			client.Close()
		}()
		c.s.proxy.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) { return net.Dial("tcp", broker) })
		text := log.b.String()
		logged := strings.Contains(text, "topic a.own, partition 4") && strings.Contains(text, "max.message.bytes")
		if n := <-stored; (n == x.records) != x.arrives || logged == x.arrives {
			t.Errorf("%s: the broker has %d of %d records; log %q", name, n, x.records, text)
		}
	}
}

func replacingProduce(f func(*produce.RequestData)) *Handler {
	return handle(fastcodec.Produce, func(r *Request) {
		var v produce.Request
		var d produce.RequestData
		r.Parse(&v)
		v.BorrowTo(&d)
		f(&d)
		r.Replace(&d)
	})
}

func TestBatchEnlargedByEditIsSplit(t *testing.T) {
	sent, enlarged := numberedBatch(t, records.None, 100, 1000), numberedBatch(t, records.None, 100, 3000)
	h := handle(fastcodec.Produce, func(r *Request) {
		r.Edit[produce.Request](func(d *produce.RequestData) { d.Topics[0].Partitions[0].Records = enlarged })
	})
	count := 0
	for _, q := range sendWithoutAcks(t, Options{Handler: h}, 12, ownTopic, sent) {
		var view produce.Request
		q.check(view.Parse(q.body, q.version))
		for p := range view.Partitions() {
			if len(p.Records()) > len(sent) {
				t.Errorf("the producer sent %d bytes, and a piece has %d", len(sent), len(p.Records()))
			}
			count += len(recordsOf(t, p.Records(), q.version))
		}
	}
	if count != 100 {
		t.Errorf("the broker got %d records", count)
	}
}

// Another topic in the request may have a higher limit.
func TestMovedBatchIsSplitToTheSizeSentToItsTopic(t *testing.T) {
	pad := handle(fastcodec.Produce, func(r *Request) { r.EditRecords(paddingWith(1000)) })
	move := replacingProduce(func(d *produce.RequestData) { d.Topics[1].Partitions[0].Partition = 3 })
	c, req := newTrial(t, newProxy(t, Options{Handler: Chain(pad, move)})), new(produce.RequestData)
	small := numberedBatch(t, records.None, 100, 1000)
	req.AddPartition([]byte("large"), fastcodec.UUID{}, 0).Records = numberedBatch(t, records.None, 3, 100_000)
	req.AddPartition([]byte("small"), fastcodec.UUID{}, 0).Records = small
	c.ask(fastcodec.Produce, 12, req)
	count := 0
	for _, q := range c.seen {
		var view produce.Request
		q.check(view.Parse(q.body, q.version))
		for p := range view.Partitions() {
			if string(p.Topic()) == "small" && len(p.Records()) <= len(small) {
				count += len(recordsOf(t, p.Records(), q.version))
			}
		}
	}
	if count != 100 {
		t.Errorf("%d records are in batches of at most the size sent", count)
	}
}

func TestEnlargedBatchIsSplitAfterAHandlerHasMovedIt(t *testing.T) {
	pad := func() *Handler {
		return handle(fastcodec.Produce, func(r *Request) { r.EditRecords(paddingWith(200)) })
	}
	batch := numberedBatch(t, records.None, 950, 1000)
	for name, o := range map[string]Options{
		"alone":           {Handler: pad()},
		"other partition": {Handler: Chain(pad(), replacingProduce(func(d *produce.RequestData) { d.Topics[0].Partitions[0].Partition = 3 }))},
		"other topic, then Edits": {Handler: Chain(pad(), replacingProduce(func(d *produce.RequestData) { d.Topics[0].Topic = []byte("x") })),
			Edits: rewrite.Edits{Records: rewrite.Records{Request: paddingWith(200)}}},
	} {
		count := 0
		for _, q := range sendWithoutAcks(t, o, 12, ownTopic, batch) {
			var view produce.Request
			q.check(view.Parse(q.body, q.version))
			for p := range view.Partitions() {
				piece, err := records.ParseBatch(p.Records())
				if err != nil || piece.Size() > len(batch) {
					t.Fatalf("%s: the producer sent %d bytes, and a piece has %d: %v", name, len(batch), len(p.Records()), err)
				}
				count += int(piece.Count())
			}
		}
		if count != 950 {
			t.Errorf("%s: the broker got %d records", name, count)
		}
	}
}
