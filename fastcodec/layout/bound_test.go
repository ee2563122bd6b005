package layout_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func messageFor(t *testing.T, key fastcodec.APIKey, response bool, version int16) *layout.Message {
	t.Helper()
	m, err := layout.For(key, response, version)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestMillionsOfTagsAreRefused(t *testing.T) {
	m := messageFor(t, fastcodec.ListGroups, false, 3) // it has only a tag section
	for tags, want := range map[int]error{300_000: nil, 1_200_000: fastcodec.ErrIndexLimit} {
		body := append(fastcodec.AppendUvarint(nil, uint32(tags)), bytes.Repeat([]byte{5, 0}, tags)...)
		text, _, err := m.AppendJSON([]byte("dst"), body)
		if !errors.Is(err, want) || (err != nil) != (string(text) == "dst") {
			t.Errorf("%d tags: %d bytes of JSON, %v", tags, len(text), err)
		}
		canonical, err := m.AppendCanonical(nil, body)
		if !errors.Is(err, want) || (err == nil) != bytes.Equal(canonical, body) {
			t.Errorf("%d tags: %d canonical bytes, %v", tags, len(canonical), err)
		}
	}
}

func TestJSONOfTinyElementsIsRefused(t *testing.T) {
	testenv.Load(t)
	const groups = 5_000_000 // each has 5 bytes, and 64 of JSON
	body := fastcodec.AppendUvarint(make([]byte, 6), groups+1)
	body = append(append(body, bytes.Repeat([]byte{1, 1, 1, 1, 0}, groups)...), 0)
	_, _, err := messageFor(t, fastcodec.ListGroups, true, 5).AppendJSON(nil, body)
	if !errors.Is(err, fastcodec.ErrIndexLimit) {
		t.Errorf("error %v", err)
	}
}

func TestJSONOfAMillionTopicsIsWritten(t *testing.T) {
	topics, replicas := testenv.Scale(20_000, 1_000_000), []int32{1}
	d := metadata.NewResponseData()
	for i := range topics {
		p := d.AddPartition(fmt.Appendf(nil, "t%d", i), fastcodec.UUID{Lo: uint64(2 + i)}, 0)
		p.ReplicaNodes, p.IsrNodes = replicas, replicas
	}
	body, err := d.AppendTo(nil, 13)
	if err != nil {
		t.Fatal(err)
	}
	text, _, err := messageFor(t, fastcodec.Metadata, true, 13).AppendJSON(nil, body)
	if n := bytes.Count(text, []byte(`"partitionIndex"`)); n != topics || err != nil {
		t.Errorf("%d partitions, %v", n, err)
	}
}
