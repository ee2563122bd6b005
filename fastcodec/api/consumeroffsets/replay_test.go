package consumeroffsets_test

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// TestExampleSkipsOnlyValuesThatAreNoCommits: an error of replay ends the example.
func TestExampleSkipsOnlyValuesThatAreNoCommits(t *testing.T) {
	const (
		groupKey  = "\x00\x02" + "\x00\x07billing"
		commitKey = "\x00\x01" + "\x00\x07billing" + "\x00\x06orders" + "\x00\x00\x00\x00"
		redpanda  = "\x00\x03" + "\x00\x08consumer" + "\x00\x00\x00\x01" + "\x00\x05range" + "\x00\x08reader-1" +
			"\x00\x00\x01\xa0\x00\x00\x00\x00" + "\x00\x00\x00\x01" +
			"\x00\x03" + // Kafka has no version before each member
			"\x00\x08reader-1" + "\xff\xff" + "\x00\x06reader" + "\x00\x09127.0.0.1" +
			"\x00\x00\xea\x60" + "\x00\x00\x27\x10" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"
	)
	for _, c := range []struct {
		name, key, value string
		want             error
	}{
		{"a group of Redpanda", groupKey, redpanda, nil},
		{"a group of a later version", groupKey, "\x00\x63", nil},
		{"a commit that is cut", commitKey, "\x00\x03\x00", fastcodec.ErrShort},
		{"a commit of a later version", commitKey, "\x00\x63", fastcodec.ErrVersion},
		{"a key that is cut", commitKey[:6], "\x00\x03", fastcodec.ErrShort},
	} {
		var b records.Builder
		b.Begin(records.NewBatchHeader())
		b.Append(1, []byte(c.key), []byte(c.value))
		data, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		batch, err := records.ParseBatch(data)
		if err != nil {
			t.Fatal(err)
		}
		if err := newState().replay(batch); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
		b.Release()
	}
}
