package main

// The servers of BenchmarkServer: one small broker, written in three ways, and the floor. The
// broker verifies the checksum of each batch in a Produce request, and appends the batch to a log.

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const logSize, logPartitions = 32 << 20, 16

// A batchLog keeps the latest batches of all partitions in a ring.
type batchLog struct {
	mu   sync.Mutex
	ring []byte
	next [logPartitions]int64
}

// add stores a batch of count records, and returns its base offset.
func (l *batchLog) add(partition int32, batch []byte, count int32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ring)+len(batch) > cap(l.ring) {
		l.ring = l.ring[:0]
	}
	start, offset := len(l.ring), l.next[partition]
	l.ring = append(l.ring, batch...)
	binary.BigEndian.PutUint64(l.ring[start:], uint64(offset))
	l.next[partition] += int64(count)
	return offset
}

// A Server has the loop and the pool of docs/messages.md.
type Server struct{ log *batchLog }

// Serve returns io.EOF when the client has left. Close conn after any error.
func (s *Server) Serve(conn io.ReadWriter) error {
	return s.serve(conn, new(fastcodec.Encoder), false)
}

func (s *Server) serve(conn io.ReadWriter, out *fastcodec.Encoder, readSends bool) error {
	frames := fastcodec.NewReader(conn, fastcodec.Limits{})
	for {
		frame, err := frames.Next()
		if err == nil {
			err = s.handle(out, frame.Payload())
			frame.Release() // the response has been encoded, so nothing needs the request any more
		}
		if err == nil && (readSends || frames.Ready()) && len(out.Bytes()) < 16<<10 {
			continue // one write will answer the requests that arrived together
		}
		sendErr := send(conn, out) // also after an error, for the earlier requests
		if sendErr != nil {
			return errors.Join(err, sendErr)
		}
		if err != nil {
			return err
		}
	}
}

// send writes the responses in out, if there are any, and returns its buffer to the pool.
func send(conn io.Writer, out *fastcodec.Encoder) error {
	defer out.Release()
	if len(out.Bytes()) == 0 {
		return nil
	}
	_, err := conn.Write(out.Bytes())
	return err
}

// messages has the view and the struct that one request needs.
type messages struct {
	req  produce.Request
	resp produce.ResponseData
}

var pools [32]sync.Pool // by the size of the request

func (s *Server) handle(out *fastcodec.Encoder, payload []byte) error {
	h, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		return err
	}
	if h.Key() != fastcodec.Produce {
		return fmt.Errorf("unexpected %v request", h.Key())
	}
	pool := &pools[bits.Len(uint(len(payload)))]
	m, ok := pool.Get().(*messages)
	if !ok {
		m = new(messages)
	}
	defer pool.Put(m)
	if err := m.req.Parse(body, h.Version()); err != nil {
		return err
	}
	m.resp.Reset()
	for p := range m.req.Partitions() {
		answer := m.resp.AddPartition(p.Topic(), p.TopicID(), p.Partition())
		batch, err := records.ParseBatch(p.Records())
		if err != nil || batch.CheckCRC() != nil {
			answer.ErrorCode = fastcodec.CodeCorruptMessage
			continue
		}
		answer.BaseOffset = s.log.add(p.Partition(), batch.Bytes(), batch.Count())
	}
	return out.Response(h.Reply(), &m.resp)
}

// serveKmsg does what public servers with kmsg have in common: it reads the size, and then
// allocates a body and structs. It reuses its output buffer.
func serveKmsg(conn io.ReadWriter, log *batchLog) error {
	size := make([]byte, 4)
	var out []byte
	for {
		if _, err := io.ReadFull(conn, size); err != nil {
			return err
		}
		payload := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(conn, payload); err != nil {
			return err
		}
		req, resp := kmsg.NewPtrProduceRequest(), kmsg.NewPtrProduceResponse()
		id, body, err := readProduceHeader(req, payload)
		if err != nil {
			return err
		}
		if err := req.ReadFrom(body); err != nil {
			return err
		}
		produceKmsg(resp, req, log)
		out = appendKmsgResponse(out[:0], id, resp)
		if _, err := conn.Write(out); err != nil {
			return err
		}
	}
}

// serveTunedKmsg reuses its structs, and copies neither frames nor strings.
func serveTunedKmsg(conn io.ReadWriter, log *batchLog) error {
	req, resp := kmsg.NewPtrProduceRequest(), kmsg.NewPtrProduceResponse()
	return serveInPlace(conn, func(out, payload []byte) ([]byte, error) {
		id, body, err := readProduceHeader(req, payload)
		if err != nil {
			return nil, err
		}
		if err := req.UnsafeReadFrom(body); err != nil {
			return nil, err
		}
		produceKmsg(resp, req, log)
		return appendKmsgResponse(out, id, resp), nil
	})
}

// serveFloor parses and stores nothing. It sends one response with each request's correlation id.
func serveFloor(conn io.ReadWriter, _ *batchLog) error {
	var d produce.ResponseData
	d.AddPartition([]byte("orders"), fastcodec.UUID{}, 0)
	canned, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Produce, Version: exchangeVersion}, &d)
	if err != nil {
		return err
	}
	return serveInPlace(conn, func(out, payload []byte) ([]byte, error) {
		copy(canned[4:8], payload[4:8])
		return append(out, canned...), nil
	})
}

// readProduceHeader sets the version of req, and returns the correlation id and the body.
func readProduceHeader(req *kmsg.ProduceRequest, payload []byte) (id int32, body []byte, err error) {
	r := kbin.Reader{Src: payload}
	if key := r.Int16(); key != req.Key() {
		return 0, nil, fmt.Errorf("unexpected API key %d", key)
	}
	req.Version = r.Int16()
	id = r.Int32()
	r.Span(max(int(r.Int16()), 0)) // the client id
	if req.IsFlexible() {
		for n := r.Uvarint(); n > 0 && r.Ok(); n-- { // kmsg.SkipTags would move r to the heap
			r.Uvarint()
			r.Span(int(r.Uvarint()))
		}
	}
	return id, r.Src, r.Complete()
}

// produceKmsg stores the batches of req and fills resp, whose arrays it reuses.
func produceKmsg(resp *kmsg.ProduceResponse, req *kmsg.ProduceRequest, log *batchLog) {
	resp.Version, resp.Topics = req.Version, resp.Topics[:0]
	for i := range req.Topics {
		t, topic := &req.Topics[i], lengthen(&resp.Topics)
		topic.Topic, topic.TopicID, topic.Partitions = t.Topic, t.TopicID, topic.Partitions[:0]
		for j := range t.Partitions {
			p, answer := &t.Partitions[j], lengthen(&topic.Partitions)
			answer.Default()
			answer.Partition, answer.ErrorCode, answer.BaseOffset = p.Partition, 0, 0
			var batch kmsg.RecordBatch
			if batch.ReadFrom(p.Records) != nil || batch.CRC != int32(crc32.Checksum(p.Records[21:], castagnoli)) {
				answer.ErrorCode = int16(fastcodec.CodeCorruptMessage)
				continue
			}
			answer.BaseOffset = log.add(p.Partition, p.Records, batch.NumRecords)
		}
	}
}

// largeFrames is shared by all connections, so its buffers stay in the cache.
var largeFrames = sync.Pool{New: func() any { return new([]byte) }}

// serveInPlace handles frames inside a bufio.Reader of 64 KiB, and larger ones in a pooled buffer.
// It sends the responses before it reads again, or when they exceed 16 KiB.
func serveInPlace(conn io.ReadWriter, handle func(out, payload []byte) ([]byte, error)) error {
	c := &flushingConn{conn: conn}
	in := bufio.NewReaderSize(c, 64<<10)
	for {
		frame, err := in.Peek(4)
		if err != nil {
			return err
		}
		var large *[]byte
		if size := 4 + int(binary.BigEndian.Uint32(frame)); size <= in.Size() {
			frame, err = in.Peek(size)
			in.Discard(len(frame))
		} else {
			large = largeFrames.Get().(*[]byte)
			*large = slices.Grow((*large)[:0], size)
			frame = (*large)[:size]
			_, err = io.ReadFull(in, frame)
		}
		if err != nil {
			return err
		}
		if c.out, err = handle(c.out, frame[4:]); err != nil {
			return err
		}
		if large != nil {
			largeFrames.Put(large)
		}
		if len(c.out) > 16<<10 {
			if err := c.flush(); err != nil {
				return err
			}
		}
	}
}

// A flushingConn writes its pending output before each read.
type flushingConn struct {
	conn io.ReadWriter
	out  []byte
}

func (c *flushingConn) Read(p []byte) (int, error) {
	if err := c.flush(); err != nil {
		return 0, err
	}
	return c.conn.Read(p)
}

func (c *flushingConn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.conn.Write(c.out)
	c.out = c.out[:0]
	return err
}
