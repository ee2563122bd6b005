package layout

import (
	"iter"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Action is an operation on a resource: one question of a broker to its authorizer.
type Action struct {
	Key       fastcodec.APIKey
	Resource  int8 // fastcodec.ACLResourceTopic, Group, TransactionalID or Cluster
	Operation int8 // such as fastcodec.ACLOperationRead
	// Name is nil for the cluster. For a topic, nil asks whether the operation is allowed on at
	// least one topic. It is valid until the next Action.
	Name []byte

	// OrCluster is an operation on the cluster that is enough instead, or 0.
	OrCluster int8
	// Optional says that the request can succeed without this right: it decides what a response
	// shows, whether a missing topic is created, or it is the first of two alternatives.
	Optional bool
	// Code is the error with which a denial is answered.
	Code fastcodec.ErrorCode
	// Offset is that of the [Name] in the body, or -1 if the Action is about the whole message.
	Offset int
}

// String returns the action for a log, such as `READ on TOPIC "orders"`.
func (a Action) String() string {
	text := schema.EnumNamed("ACLOperation").NameOf(int64(a.Operation)) + " on "
	switch resource := schema.EnumNamed("ACLResource").NameOf(int64(a.Resource)); {
	case a.Name != nil:
		return text + resource + " " + strconv.Quote(string(a.Name))
	case a.Resource == fastcodec.ACLResourceCluster:
		return text + resource
	default:
		return text + "any " + resource
	}
}

// Actions iterates over the rights that Kafka requires for a request. As with [Message.Names], an
// inlined loop allocates nothing, and if the body is malformed, the last pair has an error.
//
// topicName returns the name of a topic id, or nil if it is unknown. It may be nil itself.
//
// What the body doesn't decide needs CLUSTER_ACTION: an unknown topic id, a subscription by regular
// expression, and delegation tokens. A request for a list, such as all topics, needs no right.
// Call Actions on its response, where it yields the right that a client needs to see each name.
func (m *Message) Actions(body []byte, topicName func(fastcodec.UUID) []byte) iter.Seq2[Action, error] {
	return func(yield func(Action, error) bool) { m.actions(body, topicName, yield) }
}

func (m *Message) actions(body []byte, topicName func(fastcodec.UUID) []byte, yield func(Action, error) bool) {
	p := m.scans.actions.Load()
	if p == nil {
		p = m.compileActions()
	}
	applies, ok := p.always, true
	var conditions message.Scanner
	if p.replica == 0 || !endsLikeConsumer(body) {
		applies, ok = p.applying(&conditions, body)
	}
	if !ok {
		yield(Action{}, m.scanError(&conditions, body))
		return
	}
	if whole := applies & p.whole(); whole != 0 {
		p.yield(whole, nil, -1, yield)
		return
	}
	var names message.Scanner
	m.scanNames(&names, p.names, body, func(n Name, err error) bool {
		if err != nil {
			yield(Action{}, err)
			ok = false
		} else {
			ok = p.yieldName(&n, applies, topicName, yield)
		}
		return ok
	})
	if ok && p.replica != 0 && names.Values[p.replica].End != 0 {
		applies, _ = p.applying(&conditions, body)
		ok = p.yield(applies&p.whole(), nil, -1, yield)
	}
	if needs := applies & p.on[schema.OnCreated]; ok && needs != 0 {
		var s message.Scanner
		s.Run(body, p.created, func(slot int) bool {
			name := s.Values[slot].Bytes(body)
			return len(name) == 0 || p.yield(needs, name, int(s.Values[slot].At), yield)
		})
	}
}

// metadataLog is the topic that controllers serve only to other nodes. It contains credentials.
const metadataLog = "__cluster_metadata"

// yieldName yields the Actions for one name.
func (p *actionScan) yieldName(n *Name, applies needSet, topicName func(fastcodec.UUID) []byte, yield func(Action, error) bool) bool {
	subject := subjectOf(n)
	needs, code := applies&p.on[subject], resources[subject].code
	switch {
	case p.response && (needs == 0 || n.Match != MatchExact):
		return true
	case p.filtered[subject] && (n.Match == MatchAll || p.lists):
		return true
	case needs == 0:
	case subject == schema.OnOther:
		return p.yield(needs, nil, n.Offset, yield)
	case n.Match == MatchExact:
		name := n.Text
		if name == nil && topicName != nil {
			name = topicName(n.ID)
		}
		if n.Text == nil && len(name) == 0 {
			code = fastcodec.CodeUnknownTopicID
		} else if p.undecided.Key != fastcodec.Fetch || string(name) != metadataLog {
			return p.yield(needs, name, n.Offset, yield)
		}
	}
	a := p.undecided
	a.Code, a.Offset = code, n.Offset
	return yield(a, nil)
}

func subjectOf(n *Name) schema.Subject {
	switch {
	case n.Entity == EntityTopic && n.Type == fastcodec.ConfigResourceGroup:
		return schema.OnConfigTopic
	case n.Entity == EntityTopic:
		return schema.OnTopic
	case n.Entity == EntityGroup:
		return schema.OnGroup
	case n.Entity == EntityTransaction:
		return schema.OnTransaction
	}
	return schema.OnOther
}
