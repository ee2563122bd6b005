package consumeroffsets

import (
	"errors"
	"runtime"
	"testing"
	"weak"

	"github.com/kafkawire/kafkawire/fastcodec/internal/encode"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

type keyData interface {
	AppendKey(dst []byte) ([]byte, error)
}

type valueData interface {
	AppendValue(dst []byte, version int16) ([]byte, error)
}

var allTypes = []struct {
	key     keyData
	value   valueData
	version int16
}{
	{&LegacyOffsetCommitKeyData{}, new(NewLegacyOffsetCommitValueData()), 0},
	{&GroupMetadataKeyData{}, &GroupMetadataValueData{Members: make([]GroupMetadataValueMemberData, 30)}, 4},
	{&ConsumerGroupMetadataKeyData{}, &ConsumerGroupMetadataValueData{}, 0},
	{&ConsumerGroupPartitionMetadataKeyData{}, &ConsumerGroupPartitionMetadataValueData{}, 0},
	{&ConsumerGroupMemberMetadataKeyData{}, &ConsumerGroupMemberMetadataValueData{}, 0},
	{&ConsumerGroupTargetAssignmentMetadataKeyData{}, &ConsumerGroupTargetAssignmentMetadataValueData{}, 0},
	{&ConsumerGroupTargetAssignmentMemberKeyData{}, &ConsumerGroupTargetAssignmentMemberValueData{}, 0},
	{&ConsumerGroupCurrentMemberAssignmentKeyData{}, &ConsumerGroupCurrentMemberAssignmentValueData{}, 0},
	{&ConsumerGroupRegularExpressionKeyData{}, &ConsumerGroupRegularExpressionValueData{}, 0},
	{&OffsetCommitKeyData{}, new(NewOffsetCommitValueData()), 3}, // takes the fast path
}

// parseAllTypes parses a record of each type, all of which it writes into frame.
func parseAllTypes(t *testing.T, r *Record, frame []byte) {
	for _, c := range allTypes {
		key, keyErr := c.key.AppendKey(frame[:0])
		value, valueErr := c.value.AppendValue(key[len(key):], c.version)
		if err := errors.Join(keyErr, valueErr, r.Parse(key, value)); err != nil {
			t.Fatal(err)
		}
	}
}

// A Record has a pair of views per type, and each pair has its own last record.
func TestResetForgetsTheRecordsOfAllTypes(t *testing.T) {
	r, frame := new(Record), make([]byte, 4096)
	alive := weak.Make(&frame[0])
	parseAllTypes(t, r, frame)
	r.Reset()
	runtime.GC()
	if alive.Value() != nil {
		t.Error("the frame is alive")
	}
	if r.Type() != TypeUnknown {
		t.Errorf("the type is %v", r.Type())
	}
}

func TestParseAfterResetAllocatesNothing(t *testing.T) {
	r, frame := new(Record), make([]byte, 4096)
	n := testenv.Allocations(10, func() {
		parseAllTypes(t, r, frame)
		r.Reset()
	})
	if n > 0 && !encode.Debug {
		t.Errorf("%d allocations", n)
	}
}
