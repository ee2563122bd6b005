package basics

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func ExampleQuorumHandler() {
	req, want := describequorum.NewRequestData(), describequorum.NewResponseData()
	req.AddPartition([]byte("__cluster_metadata"), 0)
	want.AddPartition([]byte("__cluster_metadata"), 0).LeaderID = 3

	body, err := req.AppendTo(nil, 0)
	if err != nil {
		panic(err)
	}
	got, err := new(QuorumHandler).Answer(&Quorum{Leader: 3}, body, 0)
	if err != nil {
		panic(err)
	}
	a, errA := got.AppendTo(nil, 0)
	b, errB := want.AppendTo(nil, 0)
	fmt.Println(bytes.Equal(a, b), errors.Join(errA, errB))
	fmt.Println(layout.ShowData(&req, 0))
	// Output:
	// true <nil>
	// DescribeQuorumRequest v0 {Topics: [{TopicName: "__cluster_metadata", Partitions: [{PartitionIndex: 0}]}]}
}
