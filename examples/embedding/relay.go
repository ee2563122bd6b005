package embedding

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"net"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// WaitForReplicas changes a Produce request's acks from 1 to all.
func WaitForReplicas(r *relay.Request[struct{}]) error {
	if req, ok := r.View[produce.Request](); ok && req.Acks() == 1 {
		r.Edit[produce.Request](func(d *produce.RequestData) { d.Acks = -1 })
	}
	return nil
}

// Relay serves clients at host until ctx ends, and then waits for their Links to stop.
// brokers has each broker's address by its node id.
func Relay(ctx context.Context, host string, brokers map[int32]string, forClients, forBrokers *tls.Config) error {
	var edits rewrite.Edits
	edits.Endpoints.Response = func(e rewrite.Endpoint) ([]byte, int32) {
		if e.Key == fastcodec.DescribeQuorum || e.NodeID < 0 { // a controller, or no node
			return []byte(host), 0
		}
		return []byte(host), 19092 + e.NodeID
	}
	addresses, err := rewrite.Compile(edits) // all connections share it
	if err != nil {
		return err
	}
	var names fastcodec.TopicNames // and this

	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: 10 * time.Second}, Config: forBrokers}
	serve := func(conn net.Conn, broker string) {
		link := relay.Link[struct{}]{Rewriter: addresses, Names: &names, OnRequest: WaitForReplicas}
		defer context.AfterFunc(ctx, func() {
			limit, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			defer cancel()
			link.Shutdown(limit) // Serve returns its error
		})()
		client := tls.Server(relay.BeneathTLS(conn), forClients)
		if err := link.Serve(client, func() (net.Conn, error) { return dialer.Dial("tcp", broker) }); err != nil {
			log.Print(err)
		}
	}

	for id, broker := range brokers {
		listener, err := net.Listen("tcp", net.JoinHostPort(host, fmt.Sprint(19092+id)))
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { listener.Close() })
		running.Go(func() {
			for {
				conn, err := listener.Accept()
				switch {
				case errors.Is(err, net.ErrClosed):
					return
				case err != nil: // for example, too many open files
					log.Print(err)
					time.Sleep(time.Second)
				default:
					running.Go(func() { serve(conn, broker) })
				}
			}
		})
	}
	<-ctx.Done()
	return ctx.Err()
}
