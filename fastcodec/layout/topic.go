package layout

import (
	"encoding/binary"
	"math"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Topic finds the messages in the records of one of Kafka's internal topics. It is
// immutable: any number of goroutines may use one.
type Topic struct {
	name         string
	keys, values map[int16]*versions // by record type
}

// The topics aren't an initialized variable, for the same reason as the glossary.
var (
	readTopics     sync.Once
	internalTopics map[string]*Topic
)

// InternalTopic returns the topic __consumer_offsets, __transaction_state,
// __share_group_state, __cluster_metadata or __remote_log_metadata. It returns nil for any
// other name.
func InternalTopic(name string) *Topic {
	// All are read at once, so that other names cost little: frames can have many and long ones.
	readTopics.Do(func() {
		internalTopics = map[string]*Topic{}
		for _, name := range schema.Topics() {
			internalTopics[name] = newTopic(name)
		}
	})
	return internalTopics[name]
}

func newTopic(name string) *Topic {
	t := &Topic{name, map[int16]*versions{}, map[int16]*versions{}}
	api, _ := schema.Topic(name) // tests read all of them
	for _, m := range api.Messages {
		v, _ := byName.add(m.Name, func() (*schema.Message, error) { return m, nil })
		if m.Kind == schema.RecordKey {
			t.keys[m.Record] = v
		} else {
			t.values[m.Record] = v
		}
	}
	return t
}

// Key returns the message in the key of a record, and its body within key. m is nil if
// the key is null, or of a type that only later releases of Kafka have. The keys of control
// records aren't messages, so don't pass them.
func (t *Topic) Key(key []byte) (m *Message, body []byte, err error) {
	if key == nil || t.framed() {
		return nil, nil, nil
	}
	record, body, err := t.prefix(key, "record type")
	if err != nil {
		return nil, nil, err
	}
	return t.message(t.keys, record, 0, body)
}

// Value is like Key for the value of a record. The key determines its type. A null value
// deletes what an earlier record with the same key has set.
func (t *Topic) Value(key, value []byte) (m *Message, body []byte, err error) {
	if value == nil {
		return nil, nil, nil
	}
	if t.framed() {
		return t.framedValue(value)
	}
	record, _, err := t.prefix(key, "record type")
	if err != nil {
		return nil, nil, err
	}
	version, body, err := t.prefix(value, "version")
	if err != nil {
		return nil, nil, err
	}
	return t.message(t.values, record, version, body)
}

// framed reports whether the topic is a metadata log, whose keys are no messages.
func (t *Topic) framed() bool { return len(t.keys) == 0 }

// framedValue is Value for a metadata log. A value begins with the version of this
// frame, the record type and the version of the message.
func (t *Topic) framedValue(b []byte) (*Message, []byte, error) {
	var frame [3]int16
	for i, what := range []string{"frame version", "record type", "version"} {
		v, n := fastcodec.ConsumeUvarint(b)
		if n < 0 {
			return nil, nil, t.malformed(what, fastcodec.ConsumeError(n))
		}
		if v > math.MaxInt16 {
			return nil, nil, t.malformed(what, fastcodec.ErrVarint)
		}
		frame[i], b = int16(v), b[n:]
	}
	if frame[0] != 1 {
		return nil, nil, fastcodec.VersionError("frame of "+t.name, frame[0], 1, 1)
	}
	return t.message(t.values, frame[1], frame[2], b)
}

// message returns the message of a record type at a version.
func (t *Topic) message(messages map[int16]*versions, record, version int16, body []byte) (*Message, []byte, error) {
	v := messages[record]
	if v == nil {
		return nil, nil, nil
	}
	m, err := v.at(version)
	if err != nil {
		return nil, nil, err
	}
	return m, body, nil
}

// prefix reads the int16 at the start of a key or value.
func (t *Topic) prefix(b []byte, what string) (int16, []byte, error) {
	if len(b) < 2 {
		return 0, nil, t.malformed(what, fastcodec.ErrShort)
	}
	return int16(binary.BigEndian.Uint16(b)), b[2:], nil
}

// malformed returns the error for what comes before the body of a key or value.
func (t *Topic) malformed(what string, err error) error {
	return &fastcodec.Error{Message: "record of " + t.name, Version: fastcodec.NoVersion, Offset: -1, Err: err, Want: "a " + what}
}

// AppendRecordJSON is like AppendJSON, but for people. A GroupMetadataValue has messages in
// bytes fields if the group consists of consumers. AppendRecordJSON shows them as fields of
// a ConsumerProtocolSubscription and a ConsumerProtocolAssignment. AppendFromJSON doesn't
// accept these.
func (m *Message) AppendRecordJSON(dst, body []byte) (text []byte, end int, err error) {
	if m.Name() != "GroupMetadataValue" {
		return m.AppendJSON(dst, body)
	}
	j := groupWriter{jsonWriter: jsonWriter{m: m, dst: append(dst, '{'), body: body, members: []bool{false}}}
	j.texts = map[string][]byte{}
	end, err = m.walkBounded(body, &j)
	if err != nil {
		return dst, 0, err
	}
	return append(j.dst, '}'), end, nil
}

// groupWriter is the visitor of AppendRecordJSON.
type groupWriter struct {
	jsonWriter
	texts  map[string][]byte // the message's own strings, which conditions refer to
	fields fieldCounter      // in embedded messages
}

func (j *groupWriter) Leaf(n *Node) {
	if n.Kind == String && n.Depth == 0 {
		j.texts[n.Name] = n.Content
	}
	if n.Kind == Bytes && len(n.field.Schema.Entities) > 0 {
		c := conditionOf(n.field.Schema.Entities[0])
		if string(j.texts[c.Field]) == c.Value && j.embedded(n, c.Arg) {
			return
		}
	}
	j.jsonWriter.Leaf(n)
}

// embedded appends the message in a bytes field, which follows its version. It returns
// false if there is none. It finds the version that ParseVersioned of package consumerprotocol
// does. Where that refuses a damaged field of a later version, the fields of the versions before
// it are still shown: Kafka's coordinator reads only those of version 0.
func (j *groupWriter) embedded(n *Node, name string) bool {
	if len(n.Content) < 2 {
		return false
	}
	m, err := Named(name, 0)
	if err != nil {
		return false
	}
	_, newest := m.Versions()
	for v := min(newest, int16(binary.BigEndian.Uint16(n.Content))); v >= 0; v-- {
		if m, err = Named(name, v); err != nil {
			return false
		}
		if _, err = m.Walk(n.Content[2:], &j.fields); err != nil {
			continue
		}
		if j.fields > maxFields {
			return false // see ErrFields
		}
		j.name(n)
		j.dst, _, _ = m.AppendJSON(j.dst, n.Content[2:])
		return true
	}
	return false
}
