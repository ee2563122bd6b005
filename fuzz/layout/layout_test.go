// Package layout has fuzz targets for the nodes of frames. It has a package of its own, because
// every execution of a fuzz target costs time for all code in the binary.
package layout

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// check prints the nodes of a frame, and checks that they cover it.
func check(t *testing.T, f layout.Frame) {
	nodes, _, _ := f.Nodes()
	if err := conform.Tile(nodes, f.Data); err != nil {
		t.Fatalf("%x: %v\n%s", f.Data, err, layout.AppendTree(nil, nodes))
	}
	layout.AppendTree(nil, nodes)
}

// FuzzNodes shows any frame.
func FuzzNodes(f *testing.F) {
	captures, err := conform.Captures()
	if err != nil {
		f.Fatal(err)
	}
	type message struct {
		key      fastcodec.APIKey
		response bool
	}
	seen := map[message]bool{}
	for _, c := range captures {
		if m := (message{c.Key, c.Response()}); len(c.Frame) < 400 && !seen[m] {
			seen[m] = true
			f.Add([]byte(c.Frame), c.Response(), int16(c.Key), c.Version)
		}
	}
	f.Add([]byte("\xff\xff\xff\xff\x00\x12"), false, int16(0), int16(0)) // a negative size
	f.Fuzz(func(t *testing.T, data []byte, response bool, key, version int16) {
		check(t, layout.Frame{Data: data, Response: response, Key: fastcodec.APIKey(key), Version: version})
	})
}

// FuzzRecordNodes shows any keys and values in the records of internal topics.
func FuzzRecordNodes(f *testing.F) {
	topics := []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}
	f.Add(uint8(0), uint8(records.None), []byte("\x00\x01\x00\x04shop\x00\x06orders\x00\x00\x00\x02"), append([]byte("\x00\x00"), make([]byte, 18)...))
	f.Add(uint8(1), uint8(records.Zstd), []byte("\x00\x00\x00\x01t"), make([]byte, 2+8+2+4+1+4+8+8))
	f.Add(uint8(3), uint8(records.Gzip), []byte(nil), []byte("\x01\x02\x00\x02t\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00"))
	f.Fuzz(func(t *testing.T, topic, codec uint8, key, value []byte) {
		var b records.Builder
		defer b.Release()
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(records.Codec(codec % 5))
		b.Begin(h)
		b.Append(0, key, value, records.Header{Key: key, Value: value})
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		req := produce.NewRequestData()
		req.AddPartition([]byte(topics[int(topic)%len(topics)]), fastcodec.UUID{}, 0).Records = batch
		frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 9}, &req)
		if err != nil {
			t.Fatal(err)
		}
		check(t, layout.Frame{Data: frame})
	})
}
