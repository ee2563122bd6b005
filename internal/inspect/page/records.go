package page

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// recordsTable is the name of the table of recordFields.
const recordsTable = "Record batches"

//go:embed records.txt
var recordsText string

// recordFields returns the fields of record batches. Their versions are those of the format.
func recordFields() []field {
	var rows []field
	for line := range strings.Lines(recordsText) {
		head, about, ok := strings.Cut(strings.TrimSpace(line), ": ")
		words := strings.Fields(head)
		if !ok || len(words) != 3 {
			continue
		}
		versions, _ := schema.ParseVersions(words[2]) // a test compares the rows with the nodes of frames
		rows = append(rows, field{Depth: (len(line) - len(strings.TrimLeft(line, " "))) / 2, Name: words[0], Type: words[1],
			Versions: versions, Null: schema.None, Compact: schema.None, About: about})
	}
	return rows
}

// Records writes the page of the formats of record batches.
func (p *Pages) Records(w io.Writer) error {
	v := &view{Title: "Record batches", Facts: []string{"They hold the records in Produce and Fetch, and in the segments of a log"}, Kinds: []string{"plain", "gzip"}}
	v.Data.Frames = make([][]frame, 1)
	v.addTable(recordsTable)
	for magic := range records.Magic2 + 1 {
		v.First = int16(magic)
		v.Versions = append(v.Versions, v.First)
		for codec, kind := range v.Kinds {
			batch, err := someRecords(magic, records.Codec(codec))
			if err != nil {
				return err
			}
			nodes, err := recordNodes(batch)
			if err != nil {
				return err
			}
			v.addFrame(frame{Version: v.First, Kind: kind, Origin: inventedOrigin, Bytes: batch}, nodes)
		}
	}
	return v.write(w, p.site)
}

// recordNodes returns the nodes of record batches. Package layout shows them in frames, so
// they are taken out of one.
func recordNodes(batches []byte) ([]layout.Node, error) {
	m, err := schema.ByName("ProduceRequest")
	if err != nil {
		return nil, err
	}
	body, err := encode(m, 0, map[string]any{"topicData": []any{map[string]any{"partitionData": []any{map[string]any{"records": batches}}}}})
	if err != nil {
		return nil, err
	}
	data, err := frameOf(m, 0, 0, nil, body)
	if err != nil {
		return nil, err
	}
	nodes, _, err := layout.Frame{Data: data}.Nodes()
	for i, field := range nodes {
		if field.Kind != layout.Records {
			continue
		}
		nodes = nodes[i:]
		for i := range nodes {
			n := &nodes[i]
			n.Depth -= field.Depth
			if !n.Unpacked {
				n.Offset -= field.Offset + field.LengthSize
			}
		}
		nodes[0] = layout.Node{Kind: layout.Part, Name: "Records", Index: -1, Size: len(batches)}
		return nodes, err
	}
	return nil, errors.Join(err, errors.New("no records"))
}

const recordTime = 1764583200000 // 2025-12-01, in ms

// someRecords returns two records in a version of the format.
func someRecords(magic int8, codec records.Codec) ([]byte, error) {
	keys, value := [][]byte{[]byte("order-17"), []byte("order-18")}, []byte(`{"item":"tea","count":2}`)
	if magic == records.Magic2 {
		h := records.NewBatchHeader()
		h.BaseOffset = 1200
		h.Attributes = h.Attributes.WithCodec(codec)
		var b records.Builder
		b.Begin(h)
		b.Append(recordTime, keys[0], value, records.Header{Key: []byte("trace"), Value: []byte("a81f")})
		b.Append(recordTime+250, keys[1], nil)
		return b.Finish()
	}
	all := appendMessage(nil, magic, records.None, 1200, keys[0], value)
	all = appendMessage(all, magic, records.None, 1201, keys[1], nil)
	if codec == records.None {
		return all, nil
	}
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write(all)
	err = errors.Join(err, z.Close())
	return appendMessage(nil, magic, codec, 1201, nil, packed.Bytes()), err
}

// appendMessage appends a message of magic 0 or 1.
func appendMessage(dst []byte, magic int8, codec records.Codec, offset uint64, key, value []byte) []byte {
	message := []byte{byte(magic), byte(codec)}
	if magic == records.Magic1 {
		message = binary.BigEndian.AppendUint64(message, recordTime)
	}
	for _, b := range [][]byte{key, value} {
		length := len(b)
		if b == nil {
			length = -1
		}
		message = append(fastcodec.AppendInt32Length(message, length), b...)
	}
	dst = binary.BigEndian.AppendUint64(dst, offset)
	dst = binary.BigEndian.AppendUint32(dst, uint32(crc32.Size+len(message)))
	dst = binary.BigEndian.AppendUint32(dst, crc32.ChecksumIEEE(message))
	return append(dst, message...)
}
