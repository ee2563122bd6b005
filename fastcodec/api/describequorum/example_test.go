package describequorum_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

// Ask for the state of the KRaft quorum, and print how far each voter lags.
func Example() {
	const version = 2
	req := describequorum.NewRequestData()
	req.AddPartition([]byte("__cluster_metadata"), 0)

	var resp describequorum.Response
	if err := resp.Parse(send(&req, version), version); err != nil {
		log.Fatal(err)
	}
	if err := resp.ErrorCode().Err(); err != nil {
		log.Fatal(err)
	}
	for p := range resp.Partitions() {
		if err := p.ErrorCode().Err(); err != nil {
			log.Fatal(err)
		}
		fmt.Printf("leader %d, epoch %d\n", p.LeaderID(), p.LeaderEpoch())
		for voter := range p.CurrentVoters().All() {
			if end := voter.LogEndOffset(); end < 0 {
				fmt.Printf("voter %d hasn't fetched\n", voter.ReplicaID())
			} else {
				fmt.Printf("voter %d lacks %d committed records\n", voter.ReplicaID(), max(0, p.HighWatermark()-end))
			}
		}
	}
	// Output:
	// leader 1, epoch 4
	// voter 1 lacks 0 committed records
	// voter 2 lacks 0 committed records
	// voter 3 lacks 20 committed records
}

// send stands for a connection, such as one of package client. It returns the body of the response.
func send(req *describequorum.RequestData, version int16) []byte {
	resp := describequorum.NewResponseData()
	p := resp.AddPartition(req.Topics[0].Topic, 0)
	p.LeaderID, p.LeaderEpoch, p.HighWatermark = 1, 4, 500
	for i, end := range []int64{502, 500, 480} {
		voter := describequorum.NewResponseReplicaStateData()
		voter.ReplicaID, voter.LogEndOffset = int32(i+1), end
		p.CurrentVoters = append(p.CurrentVoters, voter)
	}
	body, err := resp.AppendTo(nil, version)
	if err != nil {
		log.Fatal(err)
	}
	return body
}
