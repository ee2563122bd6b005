package api_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// The index of this message has more than 4 MiB, which a view keeps only for another large one.
func TestSecondParseOfALargeMessageAllocatesNothing(t *testing.T) {
	if life.Debug {
		t.Skip("debug builds allocate")
	}
	var d metadata.ResponseData
	d.Reset()
	nodes := []int32{1, 2, 3}
	for i := range int32(200_000) {
		p := d.AddPartition([]byte("orders"), fastcodec.UUID{Lo: uint64(1 + i/20)}, i%20)
		p.ReplicaNodes, p.IsrNodes = nodes, nodes
	}
	body := written(t, &d, 12)
	var view metadata.Response
	parse := func() {
		if err := view.Parse(body, 12); err != nil {
			t.Fatal(err)
		}
	}
	parse()
	if n := testenv.Allocations(1, parse); n > 0 {
		t.Errorf("%d allocations", n)
	}
}
