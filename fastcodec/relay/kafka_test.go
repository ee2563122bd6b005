package relay_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// pipes is like sockets, for a synctest bubble.
func pipes(t *testing.T) (near, far net.Conn) {
	near, far = brokertest.Pipe(64 << 10)
	t.Cleanup(func() {
		near.Close()
		far.Close()
	})
	return near, far
}

func closeWrite(conn net.Conn) { conn.(interface{ CloseWrite() error }).CloseWrite() }

// A wrapper has only the methods of net.Conn, like one that counts bytes.
type wrapper struct{ net.Conn }

func wrap(conn net.Conn) net.Conn { return wrapper{conn} }

// secure adds TLS to both ends of a connection.
func secure(t *testing.T, version uint16, near, far net.Conn) (client, server net.Conn) {
	config := brokertest.TLS(t, "broker")
	config.ServerName, config.MaxVersion = "broker", version
	c, s := tls.Client(near, config), tls.Server(far, config)
	done := background(s.Handshake)
	if err := errors.Join(c.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	return c, s
}

func background(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return done
}

// question returns a Heartbeat request whose body is size times the low byte of its id.
func question(id int32, size int) string {
	return request(fastcodec.Heartbeat, 0, id, strings.Repeat(string([]byte{byte(id)}), size))
}

// answer returns the response to a question.
func answer(id int32, size int) string {
	return response(id, strings.Repeat(string([]byte{byte(id)}), size))
}

// orders returns a Produce request for one partition.
func orders(id int32, acks int16) string {
	req := produce.NewRequestData()
	req.Acks = acks
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).Records = make([]byte, 100)
	return string(must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 9, CorrelationID: id}, &req)))
}

// A kafka is a broker in a synctest bubble that closes as Kafka does. It serves one request at a time.
//
// With TLS, it acts as if each close_notify alert arrived together with a request: it closes only at
// the end of the TCP stream, and with TLS 1.2 it answers nothing after the alert.
type kafka struct {
	tls   uint16              // the version, or 0
	pause time.Duration       // before the first read
	delay time.Duration       // for each request
	size  int                 // of each answer
	code  fastcodec.ErrorCode // of each partition; with acks 0, an error closes the connection

	stored atomic.Int32 // Produce requests
	acks   atomic.Int32 // of the last one
}

// dial returns the relay's end of a new connection.
func (k *kafka) dial(t *testing.T) net.Conn {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	conn, far := pipes(t)
	stream := far
	if k.tls != 0 {
		conn, stream = secure(t, k.tls, conn, far)
	}
	running.Go(func() {
		defer far.Close()
		time.Sleep(k.pause)
		requests := make(chan []byte, 1000)
		running.Go(func() { readFrames(stream, requests) })
		if k.serve(stream, requests) {
			io.Copy(io.Discard, far)
		}
	})
	return conn
}

// readFrames sends the payloads of r, and then nil.
func readFrames(r io.Reader, payloads chan<- []byte) {
	in := fastcodec.NewReader(r, fastcodec.DefaultLimits)
	for frame, err := in.Next(); err == nil; frame, err = in.Next() {
		payloads <- bytes.Clone(frame.Payload())
		frame.Release()
	}
	payloads <- nil
}

// serve returns false if the broker closes by itself.
func (k *kafka) serve(conn net.Conn, requests chan []byte) bool {
	for payload := <-requests; payload != nil; payload = <-requests {
		time.Sleep(k.delay)
		h, body, _ := fastcodec.ParseRequest(payload)
		out := []byte(answer(h.CorrelationID(), k.size))
		if h.Key() == fastcodec.Produce {
			var req produce.Request
			req.Parse(body, h.Version())
			k.acks.Store(int32(req.Acks()))
			if k.code == fastcodec.CodeNone {
				k.stored.Add(1)
			} else if req.Acks() == 0 {
				return false
			}
			if req.Acks() == 0 {
				continue
			}
			resp := produce.NewResponseData()
			resp.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).ErrorCode = k.code
			out = must(fastcodec.AppendResponse(nil, h.Reply(), &resp))
		}
		if k.tls != tls.VersionTLS12 || len(requests) == 0 { // those tests send one request, so a further element is the end
			conn.Write(out)
		}
	}
	return true
}

// wantStored checks the number of stored requests, once the broker has had time for them.
func (k *kafka) wantStored(t *testing.T, want int32) {
	t.Helper()
	time.Sleep(time.Minute)
	if got := k.stored.Load(); got != want {
		t.Errorf("%d requests are stored, want %d", got, want)
	}
}
