package main

// The broker of broker_test.go, written with kmsg in two ways, and the floor.

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// serveKmsg does what public servers with kmsg have in common: it reads the size, and then
// allocates a body and structs. It reuses its output buffer.
func serveKmsg(conn net.Conn, config *tls.Config, log *batchLog) error {
	conn = secured(conn, config)
	size := make([]byte, 4)
	var out []byte
	for {
		if _, err := io.ReadFull(conn, size); err != nil {
			return err
		}
		payload := make([]byte, binary.BigEndian.Uint32(size))
		_, err := io.ReadFull(conn, payload)
		if err != nil {
			return err
		}
		if out, err = answerWithNewStructs(out[:0], payload, log); err != nil {
			return err
		}
		if _, err := conn.Write(out); err != nil {
			return err
		}
	}
}

// answerWithNewStructs appends the response to a Produce or Fetch request.
func answerWithNewStructs(out, payload []byte, log *batchLog) ([]byte, error) {
	h, body, err := readKmsgHeader(payload)
	if err != nil {
		return nil, err
	}
	if h.key == kmsg.Produce {
		req, resp := kmsg.NewPtrProduceRequest(), kmsg.NewPtrProduceResponse()
		req.Version = h.version
		if err := req.ReadFrom(body); err != nil {
			return nil, err
		}
		produceKmsg(resp, req, log)
		return appendKmsgResponse(out, h.id, resp), nil
	}
	req, resp := kmsg.NewPtrFetchRequest(), kmsg.NewPtrFetchResponse()
	req.Version = h.version
	if err := req.ReadFrom(body); err != nil {
		return nil, err
	}
	fetchKmsg(resp, req, log)
	return appendKmsgResponse(out, h.id, resp), nil
}

// serveTunedKmsg pools its structs, and copies neither frames nor strings.
func serveTunedKmsg(conn net.Conn, config *tls.Config, log *batchLog) error {
	return serveInPlace(conn, config, func(out, frame []byte) ([]byte, error) {
		h, body, err := readKmsgHeader(frame[4:])
		if err != nil {
			return nil, err
		}
		m, pool := pooledKmsg(len(frame))
		defer pool.Put(m)
		req, resp := m.of(h)
		if err := req.(kmsg.UnsafeReadFrom).UnsafeReadFrom(body); err != nil {
			return nil, err
		}
		if h.key == kmsg.Produce {
			produceKmsg(&m.produced, &m.produce, log)
		} else {
			fetchKmsg(&m.fetched, &m.fetch, log)
		}
		return appendKmsgResponse(out, h.id, resp), nil
	})
}

// serveFloor answers the first request of a connection. After that it parses and stores nothing,
// and repeats the response with each request's correlation id.
func serveFloor(conn net.Conn, config *tls.Config, log *batchLog) error {
	var canned []byte
	return serveInPlace(conn, config, func(out, frame []byte) (_ []byte, err error) {
		if canned == nil {
			if canned, err = answerWithNewStructs(nil, frame[4:], log); err != nil {
				return nil, err
			}
		}
		copy(canned[4:8], frame[8:12])
		return append(out, canned...), nil
	})
}

// serveInPlace sends what answer appends for each frame.
func serveInPlace(conn net.Conn, config *tls.Config, answer func(out, frame []byte) ([]byte, error)) error {
	s := &stream{sendFrom: 16 << 10}
	s.to = s.readFrom(conn, config)
	for {
		_, size, err := s.head()
		if err != nil {
			return err
		}
		if err := s.replace(size, answer); err != nil {
			return err
		}
	}
}

// A kmsgHeader is a request header, without the client id.
type kmsgHeader struct {
	key     kmsg.Key
	version int16
	id      int32
}

// readKmsgHeader reads the header of a request of the loads, which all have a flexible version.
func readKmsgHeader(payload []byte) (h kmsgHeader, body []byte, err error) {
	r := kbin.Reader{Src: payload}
	h = kmsgHeader{kmsg.Key(r.Int16()), r.Int16(), r.Int32()}
	if h.key != kmsg.Produce && h.key != kmsg.Fetch && h.key != kmsg.Metadata || h.version < namesVersion {
		return h, nil, fmt.Errorf("unexpected API key %d or version %d", h.key, h.version)
	}
	r.Span(max(int(r.Int16()), 0))               // the client id
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- { // kmsg.SkipTags would move r to the heap
		r.Uvarint()
		r.Span(int(r.Uvarint()))
	}
	return h, r.Src, r.Complete()
}

// kmsgStructs has the structs that one request needs.
type kmsgStructs struct {
	produce   kmsg.ProduceRequest
	produced  kmsg.ProduceResponse
	fetch     kmsg.FetchRequest
	fetched   kmsg.FetchResponse
	describe  kmsg.MetadataRequest
	described kmsg.MetadataResponse
}

// kmsgPools has a pool for each power of two, like the pools of kafkawire's server.
var kmsgPools [32]sync.Pool

// pooledKmsg returns structs for a frame of the given size, and the pool to put them back in.
func pooledKmsg(size int) (*kmsgStructs, *sync.Pool) {
	pool := &kmsgPools[bits.Len(uint(size))]
	m, ok := pool.Get().(*kmsgStructs)
	if !ok {
		m = new(kmsgStructs)
	}
	return m, pool
}

// of returns the structs of an API, with their version set.
func (m *kmsgStructs) of(h kmsgHeader) (req kmsg.Request, resp kmsg.Response) {
	switch h.key {
	case kmsg.Produce:
		req, resp = &m.produce, &m.produced
	case kmsg.Fetch:
		req, resp = &m.fetch, &m.fetched
	case kmsg.Metadata:
		req, resp = &m.describe, &m.described
	}
	req.SetVersion(h.version)
	resp.SetVersion(h.version)
	return req, resp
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

// fetchKmsg fills resp, whose arrays it reuses.
func fetchKmsg(resp *kmsg.FetchResponse, req *kmsg.FetchRequest, log *batchLog) {
	resp.Version, resp.Topics = req.Version, resp.Topics[:0]
	for i := range req.Topics {
		t, topic := &req.Topics[i], lengthen(&resp.Topics)
		topic.Topic, topic.TopicID, topic.Partitions = t.Topic, t.TopicID, topic.Partitions[:0]
		for j := range t.Partitions {
			p, answer := &t.Partitions[j], lengthen(&topic.Partitions)
			answer.Default()
			answer.Partition, answer.HighWatermark, answer.LastStableOffset = p.Partition, p.FetchOffset, p.FetchOffset
			answer.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
			answer.RecordBatches = log.read(p.FetchOffset, p.PartitionMaxBytes)
		}
	}
}
