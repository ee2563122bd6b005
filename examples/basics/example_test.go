package basics

import (
	"bytes"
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
	if errA != nil || errB != nil || !bytes.Equal(a, b) {
		fmt.Println(" got", layout.ShowData(got, 0))
		fmt.Println("want", layout.ShowData(&want, 0))
	}
	// Output:
}
