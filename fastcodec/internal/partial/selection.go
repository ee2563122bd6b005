package partial

import (
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// MaxNames is the number of refused names above which the whole request is refused. Each takes
// many times the memory that it has in the request.
const MaxNames = 100_000

// Selection is a set of names and partitions to refuse. Unlike offsets, it stays valid if the
// request is replaced. The zero value is empty.
type Selection struct {
	Last       Cause // of the last name
	names      map[nameKey]Cause
	partitions map[partitionKey]Cause
}

type nameKey struct {
	entity layout.Entity
	match  layout.Match
	typ    int8
	text   string
	id     fastcodec.UUID
}

func keyOf(n layout.Name) nameKey { return nameKey{n.Entity, n.Match, n.Type, string(n.Text), n.ID} }

type partitionKey struct {
	topic     string
	partition int32
}

// AddName adds a name as the request has it.
func (s *Selection) AddName(n layout.Name, why Cause) {
	if s.names == nil {
		s.names = make(map[nameKey]Cause)
	}
	if len(s.names) <= MaxNames {
		s.names[keyOf(n)], s.Last = why, why
	}
}

// AddPartition adds a partition.
func (s *Selection) AddPartition(topic string, partition int32, why Cause) {
	if s.partitions == nil {
		s.partitions = make(map[partitionKey]Cause)
	}
	s.partitions[partitionKey{topic, partition}] = why
}

// ClearNames removes all names.
func (s *Selection) ClearNames() { s.names = nil }

// Has reports whether n was added.
func (s *Selection) Has(n layout.Name) bool { return s.names[keyOf(n)].Code != 0 }

// HasNames reports whether any name was added.
func (s *Selection) HasNames() bool { return len(s.names) > 0 }

// HasPartitions reports whether any partition was added.
func (s *Selection) HasPartitions() bool { return len(s.partitions) > 0 }

// Names returns the fields of a request's body with selected names.
func (s *Selection) Names(m *Message, body []byte) (fields []Refused, err error) {
	for n, err := range m.Names(body) {
		if err != nil {
			return nil, err
		}
		if why, ok := s.names[keyOf(n)]; ok {
			why.Outer = n.Entity != layout.EntityTopic
			fields = append(fields, Refused{Offset: n.Offset, Cause: why})
		}
		if max(len(fields), len(s.names)) > MaxNames {
			return []Refused{{Offset: len(body), Cause: s.Last}}, nil // outside of all elements
		}
	}
	return fields, nil
}

// Partitions returns the fields of a Produce or Fetch request with selected partitions. topic
// returns the name for what the request has of a topic.
func (s *Selection) Partitions(m *Message, body []byte, topic func(name []byte, id fastcodec.UUID) string) (fields []Refused, err error) {
	if _, err := m.Check(body); err != nil {
		return nil, err
	}
	var visit func(n *node, off int, name string)
	visit = func(n *node, off int, name string) {
		for i := range n.fields {
			f := &n.fields[i]
			switch {
			case f.answered:
				for start := range f.elements(body, off) {
					visit(f.node, start, name)
				}
			case f.Schema.Role == schema.RoleTopicID:
				id, _ := fastcodec.ConsumeUUID(body[off:])
				name = topic(nil, id)
			case f.Schema.IdentifiesTopic():
				op := message.NewOp(f.Field)
				start, end := message.Span(body, off, &op)
				name = topic(body[start:end], fastcodec.UUID{})
			case f.Schema.Role == schema.RolePartition:
				if why, ok := s.partitions[partitionKey{name, int32(binary.BigEndian.Uint32(body[off:]))}]; ok {
					fields = append(fields, Refused{Offset: off, Cause: why})
				}
			}
			off = skip(body, f.whole, off)
		}
	}
	visit(m.root, 0, "")
	return fields, nil
}
