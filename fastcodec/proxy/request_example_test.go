package proxy_test

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// Delay Produce requests until something is ready, and stop waiting if the client leaves.
func ExampleRequest_Hold() {
	ready := make(chan struct{})
	var h proxy.Handler
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
		select {
		case <-ready:
			return
		default:
		}
		resume, ctx := r.Hold(), r.Session().Context()
		go func() {
			select {
			case <-ready:
				resume() // the function is called again
			case <-ctx.Done():
			}
		}()
	})
	s := mustStart(proxy.ServerOptions{Options: proxy.Options{Handler: proxy.Chain(&h, storingBroker())}})
	defer s.Close()

	time.AfterFunc(100*time.Millisecond, func() {
		fmt.Println("ready")
		close(ready)
	})
	fmt.Println("client:", produceOnce(s.Addr().String()))
	// Output:
	// ready
	// broker: stored
	// client: NONE
}

// Protect some topics from deletion.
func ExampleRequest_RefuseNames() {
	var h proxy.Handler
	h.HandleRequest(fastcodec.DeleteTopics, func(r *proxy.Request) {
		r.Reason("ledgers can't be deleted")
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
			if bytes.HasPrefix(n.Text, []byte("ledger.")) { // also if the request has only the topic's id
				return fastcodec.CodePolicyViolation
			}
			return fastcodec.CodeNone
		})
	})
	s := mustStart(proxy.ServerOptions{Options: proxy.Options{Handler: &h}}) // a real proxy also has Bootstrap
	defer s.Close()

	ctx := context.Background()
	c, err := client.Dial(ctx, s.Addr().String(), client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	req := deletetopics.NewRequestData()
	req.Topics = []deletetopics.RequestTopicData{{Topic: []byte("ledger.eu")}}
	var resp deletetopics.Response
	if err := c.Do(ctx, &req, &resp); err != nil {
		log.Fatal(err)
	}
	for t := range resp.Topics().All() {
		fmt.Printf("%s: %v: %s\n", t.Topic(), t.ErrorCode(), t.ErrorMessage())
	}
	// Output: ledger.eu: POLICY_VIOLATION: ledgers can't be deleted
}
