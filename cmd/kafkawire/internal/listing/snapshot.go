package listing

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// snapshot checks that a snapshot of the metadata log is complete. Unlike a segment, it gets its
// name only after its last byte was written, and Kafka doesn't repair it.
type snapshot struct {
	named     bool // the file's name says that it is a snapshot; otherwise only a header does
	bootstrap bool // Kafka reads the whole batches of this file, and needs no header or footer

	begun          bool
	header, footer bool // the first batch begins with one; the last batch so far ends with one
	version        bool // metadata.version is set
}

// newSnapshot returns nil if the records are in a frame, or in a file that may still be written.
func newSnapshot(o *origin) *snapshot {
	parts := strings.Split(filepath.Base(o.file), ".")
	if !o.segment || slices.Contains(parts[1:], "part") {
		return nil
	}
	named := slices.Contains(parts[1:], "checkpoint")
	return &snapshot{named: named, bootstrap: named && parts[0] == "bootstrap"}
}

// add takes the next whole batch.
func (s *snapshot) add(reader *records.Reader, b records.Batch) {
	if s == nil {
		return
	}
	if !s.named && s.footer { // a pipe can have several files
		*s = snapshot{}
	}
	s.begin(b.Bytes())
	s.footer = false
	if !s.bootstrap && !b.Control() || !s.named && !s.header {
		return
	}
	defer reader.Release()
	for reader.OpenBatch(b); reader.Next(); {
		r := reader.Record()
		if !b.Control() {
			s.version = s.version || setsMetadataVersion(r.Value())
			continue
		}
		_, t, _ := records.ParseControlKey(r.Key())
		s.footer = t == records.ControlSnapshotFooter
	}
}

// begin notes whether the first batch, which can be cut, begins with a snapshot header. That takes its
// first 70 bytes. A shorter snapshot that is piped or renamed counts as an unfinished segment.
func (s *snapshot) begin(b []byte) {
	first := !s.begun
	s.begun = true
	if !first || len(b) < records.BatchHeaderSize || binary.BigEndian.Uint64(b) != 0 ||
		b[atMagic] != byte(records.Magic2) || records.Attributes(b[atAttributes+1])&records.ControlBit == 0 {
		return
	}
	key := b[records.BatchHeaderSize:]
	for range 5 { // the record's length, attributes, timestamp, offset and key length
		_, n := binary.Uvarint(key)
		key = key[max(n, 0):]
	}
	_, t, _ := records.ParseControlKey(key)
	s.header = t == records.ControlSnapshotHeader
}

func setsMetadataVersion(value []byte) bool {
	m := newRecordMessage(layout.InternalTopic(metadataTopic).Value(nil, value))
	var feature struct{ Name string }
	return m.Name == "FeatureLevelRecord" && json.Unmarshal(m.Body, &feature) == nil && feature.Name == "metadata.version"
}

// end returns an error if the snapshot is incomplete. rest is the bytes after the last batch, and
// zeros says that all of them are 0.
func (s *snapshot) end(rest []byte, zeros bool) error {
	if s == nil {
		return nil
	}
	s.begin(rest)
	switch left := len(rest); {
	case !s.named && !s.header:
	case zeros && (!s.bootstrap || left > atMagic+1): // Kafka ignores less than the start of a batch
		return fmt.Errorf("the snapshot ends with %s of zeros", show.Count(left, "byte"))
	case s.bootstrap && !s.version:
		return errors.New("the bootstrap snapshot is cut: no whole batch sets metadata.version")
	case s.bootstrap:
	case left > 0:
		return fmt.Errorf("the snapshot is cut: it ends within a batch, after %s of it", show.Count(left, "byte"))
	case !s.footer:
		return errors.New("the snapshot is cut: it doesn't end with a footer")
	case !s.header:
		return errors.New("the snapshot doesn't begin with a header")
	}
	return nil
}
