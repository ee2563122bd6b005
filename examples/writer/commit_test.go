package writer

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetcommit"
)

func TestCommitEqualsThatOfTheStructs(t *testing.T) {
	id := [16]byte{1}
	own := &Commit{Group: "billing", Topics: []Progress{{"orders", id, []Position{{ID: 3, Next: 42}}}}}
	plain := offsetcommit.NewRequestData()
	plain.GroupID = []byte("billing")
	plain.AddPartition([]byte("orders"), fastcodec.UUIDFrom(id), 3).CommittedOffset = 42
	lowest, highest, _ := fastcodec.OffsetCommit.Versions()
	for version := lowest; version <= highest; version++ {
		if got, want := must(own.AppendTo(nil, version)), must(plain.AppendTo(nil, version)); !bytes.Equal(got, want) {
			t.Errorf("v%d: got %x, want %x", version, got, want)
		}
	}
}
