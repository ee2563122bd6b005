// Package storedtest compares the packages consumeroffsets and transactionstate with package
// layout, and with the output of Kafka's kafka-dump-log.
package storedtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumeroffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/transactionstate"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// The topics that have a package.
const (
	Offsets      = "__consumer_offsets"
	Transactions = "__transaction_state"
)

// Unknown is the Type of a record that the topic's package doesn't read.
const Unknown = "Unknown"

// A Checker checks records of one topic. It reuses one Record, as a program does.
type Checker struct {
	topic  string
	record interface{ Parse(key, value []byte) error }
}

// New returns a Checker for Offsets or Transactions.
func New(topic string) *Checker {
	if topic == Transactions {
		return &Checker{topic, new(transactionstate.Record)}
	}
	return &Checker{topic, new(consumeroffsets.Record)}
}

// A Result is what the topic's package made of a record.
type Result struct {
	Type       string
	Refusal    error  // of Parse
	Key, Value []byte // written again from the structs; Value is nil for a tombstone
}

// Check parses a record and writes it again. It returns an error unless package layout finds the
// same type, the same fault or the same values, and writes the same bytes.
func (c *Checker) Check(key, value []byte) (Result, error) {
	r := Result{Refusal: c.record.Parse(key, value)}
	record := reflect.ValueOf(c.record)
	r.Type = fmt.Sprint(record.MethodByName("Type").Call(nil)[0])
	want, refusal := c.messages(key, value)
	if !reflect.DeepEqual(r.Refusal, refusal) {
		return r, fmt.Errorf("the error is %v, but that of layout %v", r.Refusal, refusal)
	}
	wantType := Unknown
	if want != nil {
		wantType = strings.TrimSuffix(want[0].Name(), "Key")
	}
	if r.Type != wantType {
		return r, fmt.Errorf("type %s, want %s", r.Type, wantType)
	}
	if want == nil {
		return r, nil
	}
	views := record.MethodByName(r.Type).Call(nil)
	if views[1].IsNil() != (value == nil) {
		return r, fmt.Errorf("the view of the value is %v", views[1])
	}
	written := []*[]byte{&r.Key, &r.Value}
	for i, m := range want {
		var err error
		if *written[i], err = m.compare(views[i]); err != nil {
			return r, fmt.Errorf("%s v%d: %w", m.Name(), m.Version(), err)
		}
	}
	return r, nil
}

// A message is a key or value as package layout reads it.
type message struct {
	*layout.Message
	whole []byte // with its prefix
}

func (m message) body() []byte { return m.whole[2:] }

// messages returns the key and, unless it is null, the value. It returns none for a record that the
// topic's package should skip.
func (c *Checker) messages(key, value []byte) ([]message, error) {
	topic := layout.InternalTopic(c.topic)
	if key == nil {
		key = []byte{} // Kafka refuses a record without a key
	}
	k, body, err := topic.Key(key)
	if k == nil || strings.HasPrefix(k.Name(), "Share") || strings.HasPrefix(k.Name(), "Streams") {
		return nil, err
	}
	if _, err := k.Check(body); err != nil {
		return nil, err
	}
	if value == nil {
		return []message{{k, key}}, nil
	}
	v, body, err := topic.Value(key, value)
	if c.topic == Transactions && errors.Is(err, fastcodec.ErrVersion) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if _, err := v.Check(body); err != nil {
		return nil, err
	}
	return []message{{k, key}, {v, value}}, nil
}

// compare copies a view to its struct, compares that with m, and returns what the struct writes.
func (m message) compare(view reflect.Value) (written []byte, err error) {
	copyTo := view.MethodByName("CopyTo")
	data := reflect.New(copyTo.Type().In(0).Elem())
	copyTo.Call([]reflect.Value{data})
	fields := fieldComparer{data: data}
	end, err := m.Walk(m.body(), &fields)
	if err := errors.Join(err, fields.err); err != nil {
		return nil, err
	}
	parsed, trailing := view.Interface().(fastcodec.Message), m.body()[end:]
	if parsed.Version() != m.Version() || !bytes.Equal(parsed.Body(), m.body()) || !bytes.Equal(parsed.Trailing(), trailing) {
		return nil, fmt.Errorf("the view has version %d, body %x and trailing bytes %x", parsed.Version(), parsed.Body(), parsed.Trailing())
	}
	switch data := data.Interface().(type) {
	case interface{ AppendKey([]byte) ([]byte, error) }:
		written, err = data.AppendKey(nil)
	case interface {
		AppendValue([]byte, int16) ([]byte, error)
	}:
		written, err = data.AppendValue(nil, m.Version())
	}
	if err != nil {
		return nil, err
	}
	canonical, err := m.AppendCanonical(bytes.Clone(m.whole[:2]), m.body())
	if err != nil || !bytes.Equal(written, bytes.TrimSuffix(canonical, trailing)) {
		return nil, fmt.Errorf("the struct writes %x, layout %x, %v", written, canonical, err)
	}
	return written, nil
}

// fieldComparer is a visitor that compares each field with that of Kafka's name in a struct.
type fieldComparer struct {
	data reflect.Value
	err  error
}

func (c *fieldComparer) Open(n *layout.Node) {
	if n.Kind == layout.Array {
		if f := c.field(n); f.Kind() != reflect.Slice || int64(f.Len()) != max(n.Value, 0) || n.Null && !f.IsNil() {
			c.differs(n, f)
		}
	}
}

func (c *fieldComparer) Close(*layout.Node) {}

func (c *fieldComparer) Leaf(n *layout.Node) {
	if n.Kind > layout.Records {
		return // a part of the encoding
	}
	f, same := c.field(n), false
	switch {
	case !f.IsValid():
	case n.Kind == layout.UUID:
		same = f.Interface() == fastcodec.UUID{Hi: binary.BigEndian.Uint64(n.Content), Lo: binary.BigEndian.Uint64(n.Content[8:])}
	case f.CanInt():
		same = f.Int() == n.Value
	default:
		same = bytes.Equal(f.Bytes(), n.Content) && f.IsNil() == n.Null
	}
	if !same {
		c.differs(n, f)
	}
}

func (c *fieldComparer) differs(n *layout.Node, f reflect.Value) {
	if c.err == nil {
		c.err = fmt.Errorf("%v is %v, but layout reads %d, %x", n.Path, f, n.Value, n.Content)
	}
}

// field returns the value at the path of n, or the zero Value if the struct has none.
func (c *fieldComparer) field(n *layout.Node) reflect.Value {
	v := c.data
	for _, step := range n.Path {
		v = fieldNamed(reflect.Indirect(v), step.Name)
		if step.Index >= 0 {
			if !v.IsValid() || int(step.Index) >= v.Len() {
				return reflect.Value{}
			}
			v = v.Index(int(step.Index))
		}
	}
	return v
}

// fieldNamed returns the field of a generated struct that has one of Kafka's names.
func fieldNamed(s reflect.Value, name string) reflect.Value {
	if s.IsValid() {
		for f, v := range s.Fields() {
			if kafka, _, _ := strings.Cut(f.Tag.Get("kafka"), " "); kafka == name || kafka == "" && f.Name == name {
				return v
			}
		}
	}
	return reflect.Value{}
}
