package proxy_test

import (
	"context"
	"fmt"
	"io"
	"net"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A Handler that answers one API itself. Everything else goes to the broker.
func Example() {
	var h proxy.Handler
	h.HandleRequest(fastcodec.Heartbeat, func(r *proxy.Request) {
		req, ok := r.View[heartbeat.Request]()
		if !ok {
			return
		}
		fmt.Printf("%s is in group %s\n", r.ClientID(), req.GroupID())
		answer := heartbeat.NewResponseData()
		answer.ErrorCode = fastcodec.CodeRebalanceInProgress
		r.Answer(&answer)
	})
	// Over TCP, ServeConn also needs Edits.Endpoints.Response.
	p, err := proxy.New(proxy.Options{Handler: &h})
	if err != nil {
		fmt.Println(err)
		return
	}

	client, accepted := net.Pipe()
	go p.ServeConn(context.Background(), accepted, dialBroker)
	fmt.Printf("%x\n", heartbeatOf(client))
	// Output:
	// me is in group readers
	// 0000000600000000001b
}

func dialBroker(context.Context) (net.Conn, error) {
	_, broker := net.Pipe()
	return broker, nil
}

// heartbeatOf sends a Heartbeat request and returns the response.
func heartbeatOf(client net.Conn) []byte {
	defer client.Close()
	req := heartbeat.NewRequestData()
	req.GroupID = []byte("readers")
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, Version: 0, ClientID: []byte("me")}, &req)
	if err != nil {
		panic(err)
	}
	client.Write(frame)
	b := make([]byte, 10)
	io.ReadFull(client, b)
	return b
}
