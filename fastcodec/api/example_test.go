package api_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// Read a request in place.
func Example_read() {
	body := produceBody()

	var req produce.Request // one per goroutine, reused: Parse allocates nothing
	if err := req.Parse(body, 9); err != nil {
		log.Fatal(err)
	}
	fmt.Println("acks", req.Acks())
	for p := range req.Partitions() {
		// From version 13 on, Topic is empty: look up TopicID with fastcodec.TopicNames.
		fmt.Printf("%s-%d: %d bytes\n", p.Topic(), p.Partition(), len(p.Records()))
	}
	// Output:
	// acks -1
	// orders-0: 61 bytes
	// orders-1: 61 bytes
	// payments-0: 61 bytes
}

// Write a request as a whole frame.
func Example_write() {
	req := metadata.NewRequestData() // with Kafka's defaults
	req.Topics = []metadata.RequestTopicData{{Topic: []byte("orders")}}
	h := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: 12, CorrelationID: 7, ClientID: []byte("example")}
	frame, err := fastcodec.AppendRequest(nil, &h, &req)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d bytes: %x\n", len(frame), frame)
	// Output: 50 bytes: 0000002e0003000c0000000700076578616d706c65000200000000000000000000000000000000076f726465727300000000
}

// Answer a request, at whatever version the client has sent it.
func Example_answer() {
	answer := func(payload []byte) ([]byte, error) {
		h, body, err := fastcodec.ParseRequest(payload)
		if err != nil {
			return nil, err
		}
		var req metadata.Request
		if err := req.Parse(body, h.Version()); err != nil {
			return nil, err
		}
		resp := metadata.NewResponseData()
		resp.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: []byte("localhost"), Port: 9092}}
		for t := range req.Topics().All() {
			topic := metadata.NewResponseTopicData() // a literal would lack some defaults
			topic.Topic, topic.ErrorCode = t.Topic(), fastcodec.CodeUnknownTopicOrPartition
			resp.Topics = append(resp.Topics, topic)
		}
		return fastcodec.AppendResponse(nil, h.Reply(), &resp)
	}

	for _, version := range []int16{1, 12} {
		frame, err := answer(metadataRequest(version))
		fmt.Printf("version %d: %d bytes, %v\n", version, len(frame), err)
	}
	// Output:
	// version 1: 56 bytes, <nil>
	// version 12: 73 bytes, <nil>
}

// metadataRequest returns a request, without its size.
func metadataRequest(version int16) []byte {
	req := metadata.NewRequestData()
	req.Topics = []metadata.RequestTopicData{{Topic: []byte("orders")}}
	req.AllowAutoTopicCreation = true // versions 0 to 3 can't forbid it
	h := fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: version, CorrelationID: 7}
	frame, err := fastcodec.AppendRequest(nil, &h, &req)
	if err != nil {
		log.Fatal(err)
	}
	return frame[fastcodec.SizePrefix:]
}

// Change a request: fill a struct that borrows its bytes, and write that to another buffer.
func Example_change() {
	var req produce.Request
	if err := req.Parse(produceBody(), 9); err != nil {
		log.Fatal(err)
	}
	var data produce.RequestData // reused, too: it keeps its memory
	req.BorrowTo(&data)
	data.TimeoutMs = 5000
	body, err := data.AppendTo(nil, 9)
	fmt.Println(len(body) == len(req.Body()), err)
	// Output: true <nil>
}

func produceBody() []byte {
	batch := make([]byte, 61)
	req := produce.NewRequestData()
	req.Acks = -1
	req.Topics = []produce.RequestTopicData{
		{Topic: []byte("orders"), Partitions: []produce.RequestPartitionData{{Partition: 0, Records: batch}, {Partition: 1, Records: batch}}},
		{Topic: []byte("payments"), Partitions: []produce.RequestPartitionData{{Partition: 0, Records: batch}}},
	}
	body, err := req.AppendTo(nil, 9)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
