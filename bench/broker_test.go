package main

// The small broker of BenchmarkServer, written with kafkawire. It verifies the checksum of each
// batch in a Produce request, and appends the batch to a log. It answers Fetch with bytes of that log.

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"math/rand/v2"
	"net"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const (
	logSize       = 32 << 20
	logPartitions = 16
	fetchedPart   = 4 << 20 // Fetch requests read the start of the log
)

// A batchLog keeps the latest batches of all partitions in a ring.
type batchLog struct {
	mu   sync.Mutex
	ring []byte
	next [logPartitions]int64
}

// newLog returns a log that already has bytes to fetch.
func newLog() *batchLog {
	ring := make([]byte, fetchedPart, logSize)
	rand.NewChaCha8([32]byte{}).Read(ring)
	return &batchLog{ring: ring[:0]}
}

// read returns size bytes from a position in the ring, so a request decides the size of its response.
func (l *batchLog) read(position int64, size int32) []byte {
	return l.ring[position : position+int64(size)]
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

// A Server has the loop and the pools of examples/basics/tuned.go.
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

// ServeTLS is like Serve, but adds TLS and closes conn.
func (s *Server) ServeTLS(conn net.Conn, config *tls.Config) error {
	var out fastcodec.Encoder
	below := &socket{Conn: conn}
	secure := tls.Server(below, config)
	defer secure.Close()
	below.beforeRead = func() error { return send(secure, &out) }
	return s.serve(secure, &out, true)
}

type socket struct {
	net.Conn
	beforeRead func() error
}

func (s *socket) Read(p []byte) (int, error) {
	if err := s.beforeRead(); err != nil {
		return 0, err
	}
	return s.Conn.Read(p)
}

// messages has the views and structs that one request needs.
type messages struct {
	produce  produce.Request
	produced produce.ResponseData
	fetch    fetch.Request
	fetched  fetch.ResponseData
}

var pools [32]sync.Pool // by the size of the request

func (s *Server) handle(out *fastcodec.Encoder, payload []byte) error {
	h, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		return err
	}
	pool := &pools[bits.Len(uint(len(payload)))]
	m, ok := pool.Get().(*messages)
	if !ok {
		m = new(messages)
	}
	defer pool.Put(m)
	switch h.Key() {
	case fastcodec.Produce:
		if err := m.produce.Parse(body, h.Version()); err != nil {
			return err
		}
		s.produce(&m.produced, &m.produce)
		return out.Response(h.Reply(), &m.produced)
	case fastcodec.Fetch:
		if err := m.fetch.Parse(body, h.Version()); err != nil {
			return err
		}
		s.fetch(&m.fetched, &m.fetch)
		return out.Response(h.Reply(), &m.fetched)
	}
	return fmt.Errorf("unexpected %v request", h.Key())
}

func (s *Server) produce(resp *produce.ResponseData, req *produce.Request) {
	resp.Reset()
	for p := range req.Partitions() {
		answer := resp.AddPartition(p.Topic(), p.TopicID(), p.Partition())
		batch, err := records.ParseBatch(p.Records())
		if err != nil || batch.CheckCRC() != nil {
			answer.ErrorCode = fastcodec.CodeCorruptMessage
			continue
		}
		answer.BaseOffset = s.log.add(p.Partition(), batch.Bytes(), batch.Count())
	}
}

func (s *Server) fetch(resp *fetch.ResponseData, req *fetch.Request) {
	resp.Reset()
	for p := range req.Partitions() {
		answer, offset := resp.AddPartition(p.Topic(), p.TopicID(), p.Partition()), p.FetchOffset()
		answer.HighWatermark, answer.LastStableOffset = offset, offset
		answer.Records = s.log.read(offset, p.PartitionMaxBytes())
	}
}
