// A client, and its requests.

package denialtest

import (
	"bytes"
	"context"
	"net"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

type client struct {
	requests, responses chan []byte
	serial              int32
	leaks               int // responses with a secret record
}

// proxy returns a function that connects to a new Proxy. A user, if there is one, logs in.
func (k *broker) proxy(o proxy.Options) func(user string) *client {
	p, err := proxy.New(o)
	if err != nil {
		k.t.Fatal(err)
	}
	return func(user string) *client {
		near, far := net.Pipe()
		go p.ServeConn(k.t.Context(), far, func(context.Context) (net.Conn, error) {
			a, b := net.Pipe()
			go k.serve(b)
			return a, nil
		})
		c := &client{requests: make(chan []byte, 1000), responses: framesOf(near)}
		k.t.Cleanup(func() { close(c.requests) })
		go func() {
			for frame := range c.requests {
				near.Write(frame)
			}
		}()
		if user != "" {
			c.do(1, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")}, nil)
			c.do(1, &saslauthenticate.RequestData{AuthBytes: []byte("\x00" + user + "\x00any")}, nil)
		}
		return c
	}
}

func (c *client) send(v int16, q fastcodec.Appender) {
	c.serial++
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: q.APIKey(), Version: v, CorrelationID: c.serial}, q)
	if err != nil {
		panic(err)
	}
	c.requests <- frame
}

// receive returns nil if the connection has ended, or nothing comes.
func (c *client) receive() (frame []byte) {
	select {
	case frame = <-c.responses:
	case <-time.After(time.Second):
	}
	if bytes.Contains(frame, []byte("SALARY")) {
		c.leaks++
	}
	return frame
}

// do sends a request, and parses its response into m unless that is nil.
func (c *client) do(v int16, q fastcodec.Appender, m fastcodec.Message) (ok bool) {
	c.send(v, q)
	_, body, err := fastcodec.ParseResponse(c.receive(), q.APIKey(), v)
	return err == nil && (m == nil || m.Parse(body, v) == nil)
}

func fetchSecret(epoch int32, offset int64) *fetch.RequestData {
	q := fetch.NewRequestData()
	q.SessionEpoch = epoch
	q.AddPartition([]byte(topics[secretID]), secretID, 0).FetchOffset = offset
	return &q
}

func shareFetchAt(epoch int32, topics ...fastcodec.UUID) *sharefetch.RequestData {
	q := sharefetch.NewRequestData()
	q.GroupID, q.MemberID, q.ShareSessionEpoch = []byte("g"), []byte("m"), epoch
	for _, id := range topics {
		q.AddPartition(id, 0)
	}
	return &q
}

func forgettingSecret(q *sharefetch.RequestData) *sharefetch.RequestData {
	q.ForgottenTopicsData = []sharefetch.RequestForgottenTopicData{{TopicID: secretID, Partitions: []int32{0}}}
	return q
}
