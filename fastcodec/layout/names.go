package layout

import (
	"bytes"
	"encoding/base64"
	"iter"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Name is a topic, a group, a transactional id or another resource that a message refers to.
type Name struct {
	// Entity is EntityTopic (also for an id), EntityGroup or EntityTransaction. It is EntityBroker
	// for the configuration of a broker, and EntityResource for other types and unknown ones.
	Entity Entity
	Match  Match
	// Type is the resource type or key type if the message has one, such as
	// fastcodec.ACLResourceUser or fastcodec.ConfigResourceClientMetrics. A topic with
	// fastcodec.ConfigResourceGroup is the dead-letter topic in the config of a group.
	Type int8
	// Text is the name, prefix or pattern. It aliases the body, and is nil if there is none.
	Text []byte
	// ID is the id of a topic, or zero. If a request has both a name and an id, they come as two
	// Names: a client can send some that don't belong together.
	ID fastcodec.UUID
	// Offset is where the field or array element begins in the body.
	Offset int
}

// Match says which names a [Name] stands for.
type Match uint8

// A policy must decide about each of these, not only about MatchExact.
const (
	MatchExact   Match = iota // the one in Text or ID
	MatchPrefix               // those that begin with Text
	MatchPattern              // those that match the regular expression in Text
	MatchAll                  // any name, as with a null array of topics or an ACL for "*"
)

// String returns the name for a log, such as `topic "orders"` or `any group`.
func (n Name) String() string {
	text := strconv.Quote(string(n.Text))
	switch {
	case n.Entity == NoEntity:
		return "no name"
	case n.Match == MatchAll:
		return "any " + n.Entity.String()
	case n.Match == MatchPrefix:
		text = "prefix " + text
	case n.Match == MatchPattern:
		text = "pattern " + text
	case n.Text == nil:
		text = "id " + n.ID.String()
	}
	return n.Entity.String() + " " + text
}

// Names iterates over the names in body, in wire order. It allocates nothing, if the compiler
// inlines the loop: see docs/allocations.md.
//
//	for name, err := range m.Names(body) {
//		if err != nil || !allowed(name) {
//			return false
//		}
//	}
//
// Names checks the body as it goes, so the last pair can have an error. It is [fastcodec.ErrShort]
// itself if the body is cut short. The names before it are complete; if the cut is within a name,
// the last Name has its start, with MatchPrefix. Any other error is that of [Message.Check].
//
// An ACL filter for any resource type yields a Name for each entity. An Envelope yields MatchAll
// for each. Names doesn't look into records, nor into the subscriptions and assignments that
// members of a classic group exchange as bytes.
func (m *Message) Names(body []byte) iter.Seq2[Name, error] {
	return func(yield func(Name, error) bool) { m.names(body, yield) }
}

func (m *Message) names(body []byte, yield func(Name, error) bool) {
	p := m.scans.names.Load()
	if p == nil {
		p = m.compileNames(new(message.Query))
		m.scans.names.Store(p)
	}
	m.scanNames(new(message.Scanner), p, body, yield)
}

func (m *Message) scanNames(s *message.Scanner, p *nameScan, body []byte, yield func(Name, error) bool) {
	for _, e := range p.lists {
		if !yield(Name{Entity: e, Match: MatchAll}, nil) {
			return
		}
	}
	end := s.Run(body, p.scan, func(i int) bool {
		r := p.rules[i]
		switch text := s.Values[r.text]; {
		case r.config && text.End > text.Start:
			return r.yieldResources(body, s, yield)
		case !r.plain:
		case r.text == 0:
			return r.yieldIDs(body, s, yield)
		case text.End > text.Start && s.Repeats > 0:
			return r.yieldRepeats(body, s, yield)
		case text.End > text.Start:
			return r.yieldTexts(body, s, yield)
		case r.id == 0 && text.End == 0:
			return true // null
		}
		return r.yield(body, &s.Values, yield)
	})
	if end != message.Malformed {
		return
	}
	var last Name
	err := m.scanError(s, body)
	for _, r := range p.rules {
		if text := s.Values[r.text]; err == fastcodec.ErrShort && text.End > s.Reported {
			last = r.begun(body, &s.Values)
		}
	}
	yield(last, err)
}

func uuid(b []byte) fastcodec.UUID {
	id, _ := fastcodec.ConsumeUUID(b)
	return id
}

// read returns the Name in the rule's fields, and the form of its text. Its Entity is NoEntity
// if they name nothing.
func (r *nameRule) read(body []byte, v *message.Values) (Name, schema.Form) {
	n := Name{Entity: r.entity, Text: v[r.text].Bytes(body), Offset: int(v[r.text].At)}
	form := r.form
	if r.types != nil {
		t := r.typeOf(r.typ.read(body, v))
		n.Type, n.Entity, form = t.number, t.entity, t.form
	}
	switch {
	case r.id != 0:
		if n.ID = uuid(v[r.id].Bytes(body)); n.Text == nil || len(n.Text) == 0 && !n.ID.IsZero() {
			n.Text, n.Offset = nil, int(v[r.id].At)
		}
	case form == schema.ConfigValue:
		n.Type, n.Text = fastcodec.ConfigResourceGroup, schema.Trim(n.Text)
		if len(n.Text) == 0 || string(v[r.key].Bytes(body)) != r.wantKey {
			return Name{}, form
		}
	case n.Text == nil && r.allIfNull, n.Text != nil && (len(n.Text) == 0 && r.allIfEmpty || form == schema.EmbeddedForm):
		n.Match, n.Text = MatchAll, nil
	case n.Text == nil, len(n.Text) == 0 && (r.array || form == schema.Pattern):
		return Name{}, form
	case form == schema.Pattern:
		n.Match = MatchPattern
	case form == schema.ACLName:
		n.Match = aclMatch(n.Text, r.pattern.read(body, v))
	case form == schema.Decimal && len(n.Text) == 0: // the defaults of all brokers
		n.Match, n.Text = MatchAll, nil
	}
	return n, form
}

// aclMatch returns the names that an ACL applies to, or the ACLs that a filter selects (KIP-290).
func aclMatch(name []byte, pattern int8) Match {
	switch wildcard := string(name) == "*"; {
	case pattern == fastcodec.PatternLiteral && !wildcard:
		return MatchExact
	case pattern == fastcodec.PatternPrefixed, pattern == fastcodec.PatternAny && !wildcard:
		return MatchPrefix
	}
	return MatchAll // PatternMatch also selects the ACLs for "*"
}

// yield yields the Names in the rule's fields.
func (r *nameRule) yield(body []byte, v *message.Values, yield func(Name, error) bool) bool {
	n, form := r.read(body, v)
	switch {
	case n.Entity == NoEntity:
		return true
	case form == schema.EmbeddedForm, form == schema.ACLName && n.Type == fastcodec.ACLResourceAny:
		for _, n.Entity = range [...]Entity{EntityTopic, EntityGroup, EntityTransaction, EntityResource} {
			if !yield(n, nil) {
				return false
			}
		}
		return true
	case form == schema.ShareKey:
		if n.Text, n.ID = splitShareKey(n.Text); !n.ID.IsZero() {
			return yieldApart(n, n.Offset, yield)
		}
	case r.request && n.Text != nil && !n.ID.IsZero():
		return yieldApart(n, int(v[r.id].At), yield)
	}
	return yield(n, nil)
}

// yieldApart yields the text and the topic id of n as two Names, in wire order.
func yieldApart(n Name, idAt int, yield func(Name, error) bool) bool {
	id := Name{Entity: EntityTopic, Type: n.Type, ID: n.ID, Offset: idAt}
	n.ID = fastcodec.UUID{}
	if idAt < n.Offset {
		n, id = id, n
	}
	return yield(n, nil) && yield(id, nil)
}

// splitShareKey returns the parts of GROUP:TOPICID:PARTITION.
func splitShareKey(key []byte) (group []byte, topic fastcodec.UUID) {
	group, rest := schema.CutShareKey(key)
	if group == nil {
		return key, topic
	}
	var id [18]byte
	if text := bytes.TrimRight(rest[1:bytes.LastIndexByte(rest, ':')], "="); len(text) <= base64.RawURLEncoding.EncodedLen(len(id)) {
		if n, err := base64.RawURLEncoding.Decode(id[:], text); err == nil && n >= 16 {
			topic = uuid(id[:])
		}
	}
	return group, topic
}

// begun returns what is known of a name if the body ends before the last of the rule's fields.
func (r *nameRule) begun(body []byte, v *message.Values) Name {
	if r.form == schema.EmbeddedForm || r.form == schema.Pattern || r.form == schema.ConfigValue {
		return Name{}
	}
	n := Name{Entity: r.entity, Match: MatchPrefix, Text: v[r.text].Bytes(body), Offset: int(v[r.text].At)}
	if r.types != nil && !r.typeFollows {
		typed, _ := r.read(body, v)
		n.Entity, n.Type = typed.Entity, typed.Type
	}
	return n
}
