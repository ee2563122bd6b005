package metadata_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// Ask for the leaders of a topic's partitions.
func Example() {
	const version = 12
	req := metadata.NewRequestData()
	req.Topics = []metadata.RequestTopicData{{Topic: []byte("orders")}} // nil asks for all topics

	var resp metadata.Response
	if err := resp.Parse(send(&req, version), version); err != nil {
		log.Fatal(err)
	}
	for b := range resp.Brokers().All() {
		fmt.Printf("broker %d at %s, port %d\n", b.NodeID(), b.Host(), b.Port())
	}
	for t := range resp.Topics().All() {
		if err := t.ErrorCode().Err(); err != nil {
			log.Fatalf("%s: %v", t.Topic(), err)
		}
		for p := range t.Partitions().All() {
			fmt.Printf("%s-%d: leader %d\n", t.Topic(), p.Partition(), p.LeaderID()) // -1 if there is none
		}
	}
	// Output:
	// broker 1 at kafka-1, port 9092
	// broker 2 at kafka-2, port 9092
	// orders-0: leader 1
	// orders-1: leader 2
}

// send stands for a connection, such as one of package client. It returns the body of the response.
func send(req *metadata.RequestData, version int16) []byte {
	resp := metadata.NewResponseData()
	for i, host := range []string{"kafka-1", "kafka-2"} {
		id := int32(i + 1)
		resp.Brokers = append(resp.Brokers, metadata.ResponseBrokerData{NodeID: id, Host: []byte(host), Port: 9092})
		p := resp.AddPartition(req.Topics[0].Topic, fastcodec.UUID{Hi: 7, Lo: 7}, int32(i))
		p.LeaderID, p.ReplicaNodes, p.IsrNodes = id, []int32{id}, []int32{id}
	}
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
