package oldfile

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/writertest"
)

func TestOldFileWritesAllVersions(t *testing.T) {
	w := writertest.New(new(Produced), append_Produced_fallback,
		produce.NewResponseData(), produce.NewResponseTopicData(), produce.NewResponsePartitionData())
	w.Sweep(t, rand.New(rand.NewPCG(1, 2)), 100, 9)
}

func TestOldFileLosesNoTopic(t *testing.T) {
	x := &Produced{Topics: []Topic{{Name: "orders"}}}
	if _, err := x.AppendTo(nil, 12); err != nil {
		t.Errorf("v12 has names, but gives %v", err)
	}
	if _, err := x.AppendTo(nil, 13); !errors.Is(err, fastcodec.ErrNotInVersion) {
		t.Errorf("v13 has only ids, but gives %v", err)
	}
}
