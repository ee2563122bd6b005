package layout_test

import (
	"encoding/binary"
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Print a consumer's positions from the first bytes of a Fetch request.
func ExampleMessage_WalkCut() {
	captured := fetchFrame()[:110]
	payload := captured[fastcodec.SizePrefix:]
	h, body, err := fastcodec.ParseRequest(payload)
	if err != nil {
		log.Fatal(err)
	}
	m, err := layout.For(h.Key(), false, h.Version())
	if err != nil {
		log.Fatal(err)
	}
	headerSize := len(payload) - len(body)
	bodySize := int(binary.BigEndian.Uint32(captured)) - headerSize

	// A visitor can't end the walk. If the first fields are all that you need, pass fewer bytes,
	// such as body[:min(len(body), 128)].
	if _, _, err := m.WalkCut(body, bodySize, new(positions)); err != nil { // missing bytes aren't an error
		log.Fatal(err)
	}
	// Output:
	// "orders" partition 0 is at offset 25
	// "orders" partition 1 is at offset 70
}

// positions is a layout.Visitor that prints the complete positions in a Fetch request.
type positions struct {
	topic     []byte // its name, or from version 13 on its id
	partition int32
}

func (*positions) Open(*layout.Node)  {}
func (*positions) Close(*layout.Node) {}

func (p *positions) Leaf(n *layout.Node) {
	switch {
	case n.Cut:
	case n.Entity() == layout.EntityTopic, n.Entity() == layout.EntityTopicID:
		p.topic = n.Content
	case n.Entity() == layout.EntityPartition:
		p.partition = int32(n.Value)
	case n.Name == "FetchOffset":
		fmt.Printf("%q partition %d is at offset %d\n", p.topic, p.partition, n.Value)
	}
}

// fetchFrame stands for a consumer's request. Its first 110 bytes end before the second topic.
func fetchFrame() []byte {
	req := fetch.NewRequestData()
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).FetchOffset = 25
	req.AddPartition([]byte("orders"), fastcodec.UUID{}, 1).FetchOffset = 70
	req.AddPartition([]byte("payments"), fastcodec.UUID{}, 0).FetchOffset = 3
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Fetch, Version: 12}, &req)
	if err != nil {
		log.Fatal(err)
	}
	return frame
}
