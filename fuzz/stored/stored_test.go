// Package stored tests the packages for the records of internal topics against package layout and
// against Kafka's own results.
package stored

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/storedtest"
)

var topics = []string{storedtest.Offsets, storedtest.Transactions}

// A record has a key and a value that Kafka wrote.
type record struct {
	name       string // of its type
	key, value []byte
}

// vectors returns a record for each reference value of a topic.
func vectors(t testing.TB, topic string) (all []record) {
	api, err := schema.Topic(topic)
	if err != nil {
		t.Fatal(err)
	}
	lines, err := conform.Vectors("topics")
	if err != nil {
		t.Fatal(err)
	}
	prefixed := func(prefix int16, body []byte) []byte {
		return append(binary.BigEndian.AppendUint16(nil, uint16(prefix)), body...)
	}
	for _, m := range api.Messages {
		name, isValue := strings.CutSuffix(m.Name, "Value")
		if !isValue {
			continue
		}
		keys := slices.DeleteFunc(slices.Clone(lines), func(v conform.Vector) bool { return v.Name != name+"Key" })
		for i, v := range lines {
			if v.Name == m.Name {
				all = append(all, record{name, prefixed(m.Record, keys[i%len(keys)].Bytes), prefixed(v.Version, v.Bytes)})
			}
		}
	}
	return all
}

// FuzzStored compares both packages with package layout; see storedtest.Checker.
func FuzzStored(f *testing.F) {
	for _, topic := range topics {
		for _, r := range vectors(f, topic) {
			if len(r.key)+len(r.value) <= 128 {
				f.Add(r.key, r.value)
			}
		}
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		for _, topic := range topics {
			// A Record that has parsed before takes other paths than a new one.
			c := storedtest.New(topic)
			for _, value := range [][]byte{value, nil, value} {
				if _, err := c.Check(key, value); err != nil {
					t.Fatalf("%s: key %x, value %x: %v", topic, key, value, err)
				}
			}
		}
	})
}

func TestVectorsAreWrittenAgain(t *testing.T) {
	types := map[string]bool{}
	for _, topic := range topics {
		c := storedtest.New(topic)
		for _, v := range vectors(t, topic) {
			r, err := c.Check(v.key, v.value)
			if err := errors.Join(err, r.Refusal); err != nil {
				t.Fatalf("%s: %x, %x: %v", v.name, v.key, v.value, err)
			}
			types[r.Type] = true
			if r.Type != storedtest.Unknown && (!bytes.Equal(r.Key, v.key) || !bytes.Equal(r.Value, v.value)) {
				t.Errorf("%s: %x, %x written as %x, %x", v.name, v.key, v.value, r.Key, r.Value)
			}
		}
	}
	if len(types) != 12 {
		t.Errorf("types %v, want 11 and Unknown", types)
	}
}

// TestDamagedRecords cuts, lengthens and changes short records at every byte.
func TestDamagedRecords(t *testing.T) {
	for _, topic := range topics {
		c := storedtest.New(topic)
		check := func(key, value []byte) {
			r, err := c.Check(key, value)
			if err != nil {
				t.Fatalf("%s: key %x, value %x: %v", topic, key, value, err)
			}
			if e, ok := errors.AsType[*fastcodec.Error](r.Refusal); r.Refusal != nil && (!ok || e.Path.Len() == 0 && e.Want == "" && e.Err != fastcodec.ErrVersion) {
				t.Fatalf("%s: key %x, value %x: the error names no field: %v", topic, key, value, r.Refusal)
			}
		}
		for _, v := range vectors(t, topic) {
			if len(v.key)+len(v.value) > 128 {
				continue
			}
			for _, key := range damaged(v.key) {
				check(key, v.value)
			}
			for _, value := range damaged(v.value) {
				check(v.key, value)
			}
		}
	}
}

func damaged(b []byte) [][]byte {
	all := [][]byte{nil, append(bytes.Clone(b), 0)}
	for i := range b {
		all = append(all, b[:i:i])
		for _, c := range []byte{b[i] - 1, b[i] + 1, b[i] ^ 0x80} {
			changed := bytes.Clone(b)
			changed[i] = c
			all = append(all, changed)
		}
	}
	return all
}

// TestSegmentsOfABroker compares the segments in testdata with what kafka-dump-log printed for them.
func TestSegmentsOfABroker(t *testing.T) {
	root, err := conform.Root()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, topic := range topics {
		file := topic + "-0/00000000000000000000.log"
		dumped := map[int64]storedtest.Dumped{}
		err := conform.EachLine("segments/dumped.jsonl.gz", func(text []byte) error {
			var line struct {
				File       string
				Offset     int64
				Key, Value struct{ Body json.RawMessage }
			}
			err := json.Unmarshal(text, &line)
			if line.File == file {
				dumped[line.Offset] = storedtest.Dumped{Key: line.Key.Body, Value: line.Value.Body}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		segment, err := os.ReadFile(filepath.Join(root, "testdata", "segments", file))
		if err != nil {
			t.Fatal(err)
		}
		if err := storedtest.New(topic).CheckSegment(segment, dumped, counts); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
	t.Log(counts)
	for _, kind := range []string{"OffsetCommit", "OffsetCommit tombstone", "GroupMetadata", "ConsumerGroupMemberMetadata", "TransactionLog", storedtest.Unknown} {
		if counts[kind] == 0 {
			t.Errorf("no %s among %v", kind, counts)
		}
	}
}
