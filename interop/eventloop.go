// An event loop around the Link of examples/embedding.

package main

import (
	"context"
	"log"
	"net"

	"github.com/kafkawire/kafkawire/examples/embedding"
)

// startEventLoop starts a relay that adds a prefix to names with embedding.Link.
func startEventLoop(ctx context.Context, bootstrap, prefix string) (*relay, error) {
	r := &relay{brokers: map[int32]string{}}
	r.forward = r.forwardEvents
	var err error
	if r.rewriter, err = embedding.NewRewriter(prefix, r.endpoint); err != nil {
		return nil, err
	}
	return r, r.start(ctx, bootstrap)
}

// forwardEvents handles what either socket delivers in one goroutine, and writes once per event.
func (r *relay) forwardEvents(client, broker net.Conn) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	fromClient, fromBroker := r.events(ctx, client), r.events(ctx, broker)
	link := embedding.Link{Rewriter: r.rewriter}
	var requests, responses []byte
	for {
		var data []byte
		var err error
		readable := fromClient
		if link.Full() {
			readable = nil
		}
		select {
		case data = <-readable:
			requests, err = embedding.OnData(append(requests, data...), link.Request)
		case data = <-fromBroker:
			responses, err = embedding.OnData(append(responses, data...), link.Response)
		case <-ctx.Done():
		}
		if err != nil {
			log.Printf("event loop: %v", err)
		}
		if !flush(broker, &link.ToBroker) || !flush(client, &link.ToClient) || err != nil || data == nil {
			return
		}
	}
}

// events returns a channel with what conn delivers. It is closed when a read fails.
func (r *relay) events(ctx context.Context, conn net.Conn) <-chan []byte {
	events := make(chan []byte)
	r.running.Go(func() {
		defer close(events)
		for {
			buf := make([]byte, 16<<10)
			n, err := conn.Read(buf)
			if err != nil {
				return
			}
			select {
			case events <- buf[:n]:
			case <-ctx.Done():
				return
			}
		}
	})
	return events
}

// flush writes and empties buf, and reports whether that succeeded.
func flush(conn net.Conn, buf *[]byte) bool {
	if len(*buf) == 0 {
		return true
	}
	_, err := conn.Write(*buf)
	*buf = (*buf)[:0]
	return err == nil
}
