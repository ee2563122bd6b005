package layout

import (
	"math/bits"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// actionScan has the needs of a message at one version.
type actionScan struct {
	needs     []need
	on        [len(resources)]needSet // by subject
	always    needSet                 // those without a condition
	undecided Action

	names      *nameScan
	replica    message.Slot  // in names: the replica id of a Fetch, where it is a tagged field
	conditions *message.Scan // reports the index of a need; nil if the scan for names is enough
	created    *message.Scan // reports the slot of a topic with the mark created

	response bool
	lists    bool                 // the request does nothing but list names
	filtered [len(resources)]bool // the subjects that the response has a need for
}

// needSet has a bit for each index in actionScan.needs.
type needSet uint64

type need struct {
	action Action
	slot   message.Slot // of the field in the condition
	holds  func(field []byte) bool
}

// resources has the resource type of each subject, and the code of a denial.
var resources = [...]struct {
	typ  int8
	code fastcodec.ErrorCode
}{
	schema.OnCluster:     {fastcodec.ACLResourceCluster, fastcodec.CodeClusterAuthorizationFailed},
	schema.OnAnyTopic:    {fastcodec.ACLResourceTopic, fastcodec.CodeClusterAuthorizationFailed},
	schema.OnTopic:       {fastcodec.ACLResourceTopic, fastcodec.CodeTopicAuthorizationFailed},
	schema.OnGroup:       {fastcodec.ACLResourceGroup, fastcodec.CodeGroupAuthorizationFailed},
	schema.OnTransaction: {fastcodec.ACLResourceTransactionalID, fastcodec.CodeTransactionalIDAuthorizationFailed},
	schema.OnOther:       {fastcodec.ACLResourceCluster, fastcodec.CodeClusterAuthorizationFailed},
	schema.OnConfigTopic: {fastcodec.ACLResourceTopic, fastcodec.CodeTopicAuthorizationFailed},
	schema.OnCreated:     {fastcodec.ACLResourceTopic, fastcodec.CodeTopicAuthorizationFailed},
}

func (m *Message) compileActions() *actionScan {
	key, _ := m.Key()
	p := &actionScan{response: m.schema.Kind != schema.Request, lists: m.schema.Lists != nil}
	p.undecided = Action{Key: key, Resource: fastcodec.ACLResourceCluster, Operation: fastcodec.ACLOperationClusterAction, Optional: p.response}
	var names, conditions, created message.Query
	for i, n := range m.schema.NeedsAt(m.version) {
		r := resources[n.Subject]
		if key == fastcodec.Fetch {
			r.code = fastcodec.CodeTopicAuthorizationFailed // also for a replica
		}
		a := Action{Key: key, Resource: r.typ, Operation: n.Operation, OrCluster: n.Or, Code: r.code, Optional: p.response || n.Subject == schema.OnCreated}
		p.needs = append(p.needs, need{action: a})
		p.on[n.Subject] |= 1 << i
		if n.Field == "" {
			p.always |= 1 << i
		}
		eachStruct(m.root, func(in scope) {
			for f := range in[0].All() {
				if f.Schema.Name == n.Field {
					p.needs[i].slot, p.needs[i].holds = conditions.Keep(f), hasValue(f.Schema.Type, n.Value)
					conditions.Report(i, in[0], f)
					if key == fastcodec.Fetch && in[0] != m.root {
						p.replica = names.Keep(f)
					}
				}
			}
		})
		if p.needs[i].holds != nil || n.Subject == schema.OnCluster {
			p.conditions = conditions.Compile(m.root)
		}
	}
	eachStruct(m.root, func(in scope) {
		for f := range in[0].All() {
			if f.Schema.Role == schema.RoleCreated {
				created.Report(int(created.Keep(f)), in[0], f)
				p.created = created.Compile(m.root)
			}
		}
	})
	if !p.response {
		for _, n := range m.schema.API.Messages[1].NeedsAt(m.version) {
			p.filtered[n.Subject] = true
		}
	}
	p.names = m.compileNames(&names)
	m.scans.actions.Store(p)
	return p
}

// hasValue returns a function that compares a field with the Value of a schema.Need.
func hasValue(t schema.Type, value string) func([]byte) bool {
	switch value {
	case "null":
		return func(b []byte) bool { return b == nil }
	case "true":
		return func(b []byte) bool { return message.Integer(t, b) != 0 }
	case "0+":
		return func(b []byte) bool { return message.Integer(t, b) >= 0 }
	}
	number, _ := strconv.ParseInt(value, 10, 64) // package schema has checked it
	return func(b []byte) bool { return message.Integer(t, b) == number }
}

// whole returns the needs that replace those of the names.
func (p *actionScan) whole() needSet { return p.on[schema.OnCluster] | p.on[schema.OnAnyTopic] }

// endsLikeConsumer guesses that a Fetch has no ReplicaState, which as a tagged field follows all
// partitions. That saves a scan for it. The scan for names finds out if the guess was wrong.
func endsLikeConsumer(body []byte) bool {
	const tag, size = 1, 13
	at := len(body) - size - 2
	return at >= 0 && body[len(body)-1] == 0 && (body[at] != tag || body[at+1] != size)
}

// applying returns the needs whose conditions hold. ok is false if it finds body malformed.
func (p *actionScan) applying(s *message.Scanner, body []byte) (set needSet, ok bool) {
	set = p.always
	if p.conditions == nil {
		return set, true
	}
	open := needSet(1)<<len(p.needs) - 1 - set
	end := s.Run(body, p.conditions, func(i int) bool {
		if n := &p.needs[i]; n.holds(s.Values[n.slot].Bytes(body)) {
			set |= 1 << i
		}
		open &^= 1 << i
		return open != 0 || set&p.whole() != 0 // otherwise the scan for names checks the rest
	})
	return set, end != message.Malformed
}

// yield yields an Action for each need in a set.
func (p *actionScan) yield(set needSet, name []byte, offset int, yield func(Action, error) bool) bool {
	for ; set != 0; set &= set - 1 {
		a := p.needs[bits.TrailingZeros64(uint64(set))].action
		a.Name, a.Offset = name, offset
		if !yield(a, nil) {
			return false
		}
	}
	return true
}
