package storedtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Dumped has the fields of a key and a value as kafka-dump-log prints them, but with the number of
// a transaction's status. Value is nil for a tombstone.
type Dumped struct{ Key, Value json.RawMessage }

// CheckSegment checks each record of a log segment. A record of a known type must have the values
// that are dumped for its offset, and be written again byte for byte. CheckSegment adds to counts
// the number of records by type, such as "OffsetCommit" and "OffsetCommit tombstone".
func (c *Checker) CheckSegment(segment []byte, dumped map[int64]Dumped, counts map[string]int) error {
	var r records.Reader
	defer r.Release()
	for r.Open(segment); r.Next(); {
		x := r.Record()
		kind, err := c.checkDumped(x.Key(), x.Value(), dumped[x.Offset()])
		if err != nil {
			return fmt.Errorf("offset %d: key %x, value %x: %w", x.Offset(), x.Key(), x.Value(), err)
		}
		counts[kind]++
	}
	return r.Err()
}

func (c *Checker) checkDumped(key, value []byte, dumped Dumped) (kind string, err error) {
	r, err := c.Check(key, value)
	if err := errors.Join(err, r.Refusal); err != nil || r.Type == Unknown {
		return r.Type, err
	}
	if !bytes.Equal(r.Key, key) || !bytes.Equal(r.Value, value) {
		return "", fmt.Errorf("written again as %x, %x", r.Key, r.Value)
	}
	if (value == nil) != (dumped.Value == nil) {
		return "", fmt.Errorf("the dump has the value %s", dumped.Value)
	}
	// Check has shown that the structs have the values that layout reads.
	messages, err := c.messages(key, value)
	if err != nil {
		return "", err
	}
	for i, m := range messages {
		want := []json.RawMessage{dumped.Key, dumped.Value}[i]
		got, _, err := m.AppendRecordJSON(nil, m.body())
		if err != nil || !sameJSON(got, want) {
			return "", fmt.Errorf("read %s, %v, but Kafka prints %s", got, err, want)
		}
	}
	if value == nil {
		return r.Type + " tombstone", nil
	}
	return r.Type, nil
}

// sameJSON reports whether two texts are objects with the same members. Numbers aren't rounded.
func sameJSON(a, b []byte) bool {
	var objects [2]map[string]any
	for i, text := range [][]byte{a, b} {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if d.Decode(&objects[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(objects[0], objects[1])
}
