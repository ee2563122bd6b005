package relay_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A relabeler wraps a Rewriter, and gives each request the client id "relay". Each Link needs its own.
type relabeler struct {
	*rewrite.Rewriter
	header fastcodec.RequestHeaderData
	body   fastcodec.Raw
	frame  []byte
}

func (w *relabeler) Request(dst, frame []byte, ctx *rewrite.Context) ([]byte, bool, error) {
	h, body, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
	if err != nil {
		return dst, false, err
	}
	h.BorrowTo(&w.header)
	w.header.ClientID, w.body = []byte("relay"), body
	w.frame, err = fastcodec.AppendRequest(w.frame[:0], &w.header, &w.body)
	if err != nil {
		return dst, false, err
	}
	out, changed, err := w.Rewriter.Request(dst, w.frame, ctx)
	if err == nil && !changed {
		return append(dst, w.frame...), true, nil
	}
	return out, changed, err
}

// This Rewriter changes the client id, and then applies a prefix to groups.
func ExampleRewriter() {
	groups, err := rewrite.Compile(rewrite.Edits{Groups: rewrite.Prefix("shop.")})
	if err != nil {
		log.Fatal(err)
	}
	link := relay.Link[struct{}]{Rewriter: &relabeler{Rewriter: groups}}

	header := fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat, ClientID: []byte("billing")}
	frame, err := fastcodec.AppendRequest(nil, &header, &heartbeat.RequestData{GroupID: []byte("orders")})
	if err != nil {
		log.Fatal(err)
	}
	forwarded, err := link.FromClient(frame)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%q\n", forwarded[12:32]) // the client id and the group, each after its length
	// Output: "\x00\x05relay\x00\vshop.orders"
}
