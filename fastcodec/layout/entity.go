package layout

import (
	"iter"
	"strconv"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Entity says what a field contains, whatever Kafka calls the field.
type Entity uint8

// The entities. Later releases may add more.
const (
	NoEntity           Entity = iota
	EntityTopic               // the name of a topic
	EntityTopicID             // the id of a topic
	EntityGroup               // the id of a group
	EntityTransaction         // a transactional id
	EntityResource            // a name whose type is in another field; Names resolves it if it can
	EntityProducer            // the id of a producer
	EntityBroker              // the id of a broker or controller
	EntityCluster             // the id of a cluster
	EntityPartition           // the index of a partition
	EntityErrorCode           // a fastcodec.ErrorCode
	EntityErrorMessage        // the text that goes with an error code
	EntityThrottleTime        // the time for which the client should pause, in ms
	EntityMaxWait             // the time for which the broker may wait for records, in ms
	EntityAPIKey              // a fastcodec.APIKey
	EntitySecret              // can contain a password, a token or a key
)

var entityNames = [...]string{
	"none", "topic", "topic id", "group", "transaction", "resource", "producer", "broker", "cluster", "partition",
	"error code", "error message", "throttle time", "maximum wait", "API key", "secret",
}

// String returns the entity in words, such as "topic id".
func (e Entity) String() string {
	if int(e) < len(entityNames) {
		return entityNames[e]
	}
	return "Entity(" + strconv.Itoa(int(e)) + ")"
}

var roleEntities = [...]Entity{
	schema.RoleTopicID: EntityTopicID, schema.RolePartition: EntityPartition, schema.RoleErrorCode: EntityErrorCode,
	schema.RoleErrorMessage: EntityErrorMessage, schema.RoleThrottleTime: EntityThrottleTime,
	schema.RoleMaxWait: EntityMaxWait, schema.RoleAPIKey: EntityAPIKey, schema.RoleSecret: EntitySecret,
	schema.RoleCursor: EntityTopic,
}

// entityOfKind converts the Kind of a schema.Entity.
func entityOfKind(kind string) Entity {
	for e := EntityTopic; e <= EntityCluster; e++ {
		if entityNames[e] == kind {
			return e
		}
	}
	return NoEntity
}

func entityOf(f *schema.Field) Entity {
	switch {
	case len(f.Entities) == 1 && f.Entities[0].Condition == "":
		return entityOfKind(f.Entities[0].Kind)
	case len(f.Entities) > 1: // alternatives, each with a condition
		return EntityResource
	}
	return roleEntities[f.Role]
}

// Entity returns what a field or an array element contains. It is NoEntity for arrays, structs,
// parts of the encoding and of record batches, and regular expressions.
func (n *Node) Entity() Entity {
	if n.field == nil || n.Kind >= Struct {
		return NoEntity
	}
	return entityOf(n.field.Schema)
}

// Has reports whether the message has a field with the entity e.
func (m *Message) Has(e Entity) bool { return m.finder(e).slots != nil }

// Find iterates over the fields and array elements of body that have the entity e, tagged ones
// too. It yields the bytes of a number or id, or the content of a string, which is nil for null.
// They alias body, and the caller may overwrite them.
//
// Find checks the body as it goes, and ends like [Message.Names] if it is cut short or malformed.
// An inlined loop allocates nothing.
func (m *Message) Find(body []byte, e Entity) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) { m.find(body, e, yield) }
}

func (m *Message) find(body []byte, e Entity, yield func([]byte, error) bool) {
	var s message.Scanner
	f := m.finder(e)
	if s.Run(body, f.scan, func(i int) bool { return yield(s.Values[f.slots[i]].Bytes(body), nil) }) == message.Malformed {
		yield(nil, m.scanError(&s, body))
	}
}

// scans has the scans of a message. Each is compiled when it is first needed.
type scans struct {
	entities [len(entityNames)]atomic.Pointer[entityScan]
	names    atomic.Pointer[nameScan]
	actions  atomic.Pointer[actionScan]
	codes    atomic.Pointer[codeScan]
}

// entityScan finds the fields with one entity.
type entityScan struct {
	scan  *message.Scan
	slots []message.Slot // by the number of the report
}

func (m *Message) finder(e Entity) *entityScan {
	if int(e) >= len(entityNames) {
		e = NoEntity
	}
	if found := m.scans.entities[e].Load(); found != nil {
		return found
	}
	var q message.Query
	found := new(entityScan)
	eachStruct(m.root, func(in scope) {
		for f := range in[0].All() {
			if e != NoEntity && entityOf(f.Schema) == e {
				found.slots = append(found.slots, q.Keep(f))
				q.Report(len(found.slots)-1, in[0], f)
			}
		}
	})
	found.scan = q.Compile(m.root)
	m.scans.entities[e].Store(found)
	return found
}

// scope is a struct, followed by the enclosing ones.
type scope []*message.Struct

// eachStruct calls visit once for each struct type in a message.
func eachStruct(root *message.Struct, visit func(scope)) {
	seen := map[*message.Struct]bool{}
	var walk func(scope)
	walk = func(in scope) {
		seen[in[0]] = true
		visit(in)
		for f := range in[0].All() {
			if f.Struct != nil && !seen[f.Struct] {
				walk(append(scope{f.Struct}, in...))
			}
		}
	}
	walk(scope{root})
}

// scanError returns the error for a body that a scan has refused: fastcodec.ErrShort itself if
// more bytes could complete it, and otherwise that of Check.
func (m *Message) scanError(s *message.Scanner, body []byte) error {
	if s.Short() {
		return fastcodec.ErrShort
	}
	_, err := m.Check(body)
	return err
}
