package api_test

import (
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestLocalStructWithSeveralPartitionsAllocatesNothing(t *testing.T) {
	if !testenv.Plain {
		t.Skip("these builds allocate on purpose")
	}
	name := strings.Repeat("a", 100) // too long for a conversion to copy it to the stack
	buf := make([]byte, 0, 2048)
	h := &fastcodec.ResponseHeaderData{Key: fastcodec.Produce, Version: 9}
	n := testenv.Allocations(5, func() {
		p := produce.NewResponsePartitionData()
		d := produce.ResponseData{Topics: []produce.ResponseTopicData{
			{Topic: []byte(name), Partitions: []produce.ResponsePartitionData{p, p}},
			{Topic: []byte(name[1:]), Partitions: []produce.ResponsePartitionData{p}},
		}}
		if _, err := d.AppendFrame(buf, h); err != nil {
			t.Fatal(err)
		}
	})
	if n > 0 {
		t.Errorf("%d allocations", n)
	}
}
