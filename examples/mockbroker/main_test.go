package main

import (
	"context"
	"net"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// The broker refuses all that these requests name, so it has nothing to store.
func TestIdleConnectionsHoldNoFrames(t *testing.T) {
	const unknownPartition = 1
	orders := []byte("orders")
	produced := produce.NewRequestData()
	produced.Acks = 1
	produced.AddPartition(orders, fastcodec.UUID{}, unknownPartition).Records = make([]byte, 5<<20)
	described := metadata.NewRequestData()
	for range 160 {
		described.Topics = append(described.Topics, metadata.RequestTopicData{Topic: make([]byte, fastcodec.MaxString)})
	}
	fetched := fetch.NewRequestData()
	for range 150_000 {
		fetched.AddPartition(orders, fastcodec.UUID{}, unknownPartition)
	}

	requests := []fastcodec.Appender{&fetched}
	for len(requests) < 50 {
		requests = append(requests, &produced, &described)
	}

	synctest.Test(t, func(t *testing.T) {
		listener := &pipeListener{conns: make(chan net.Conn)}
		s, err := proxy.NewServer(proxy.ServerOptions{Options: newBroker(), Listen: pipeAddress.String(), ListenFunc: listener.listen})
		if err == nil {
			err = s.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		before := testenv.LiveHeap()
		for _, req := range requests[:50] {
			near, far := net.Pipe()
			listener.conns <- far
			c, err := client.New(t.Context(), near, client.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if err := c.Do(t.Context(), req, nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second) // the Server drops its spare buffers, which connections would share
		}
		if held := testenv.LiveHeap() - before; held > 10e6 {
			t.Errorf("50 idle connections hold %d bytes", held)
		}
	})
	runtime.KeepAlive(requests)
}

// pipeAddress is what the broker advertises. Nothing listens there.
var pipeAddress = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092}

// pipeListener accepts the connections that are sent to it.
type pipeListener struct {
	conns   chan net.Conn
	closing sync.Once
}

func (l *pipeListener) listen(context.Context, string, string) (net.Listener, error) { return l, nil }

func (l *pipeListener) Addr() net.Addr { return pipeAddress }

func (l *pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return tcpPipe{conn}, nil
	}
	return nil, net.ErrClosed
}

func (l *pipeListener) Close() error {
	l.closing.Do(func() { close(l.conns) })
	return nil
}

type tcpPipe struct{ net.Conn }

func (tcpPipe) LocalAddr() net.Addr { return pipeAddress }
