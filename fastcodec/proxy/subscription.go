// How the members of consumer groups subscribe: by name, or by regular expression.
//
// A heartbeat has only the fields that have changed, and so has its response. If a member continues on
// a new connection, as after a restart of the proxy, neither shows its subscription, nor what was cut
// from its assignment. So the session asks the broker for both.

package proxy

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
)

// subscriptions holds those of one connection.
type subscriptions struct {
	byMember map[uint64]subscription // by the hash of the member id
}

type subscription struct {
	kind  subscriptionKind
	askIn int // heartbeats until the broker is asked again; 0 for never
}

type subscriptionKind uint8

const (
	unknownSubscription subscriptionKind = iota
	byName
	byPattern // with or without names
)

const (
	askAgainAfter   = 12 // heartbeats, which take a minute by default
	describeVersion = 0  // all versions have the regular expression
	firstPatterns   = 1  // version of ConsumerGroupHeartbeat
)

func (all *subscriptions) kindOf(member []byte) subscriptionKind {
	return all.byMember[maphash.Bytes(topicSeed, member)].kind
}

func (all *subscriptions) set(member uint64, sub subscription) {
	if all.byMember == nil || len(all.byMember) > cutMembersMost {
		all.byMember = make(map[uint64]subscription) // live members return with their next heartbeat
	}
	all.byMember[member] = sub
}

// describeOffer records whether the brokers of a Proxy serve ConsumerGroupDescribe. It isn't
// kept per connection, since some clients send ApiVersions only on their first one.
type describeOffer struct {
	served   atomic.Bool // by the latest offer that has consumer heartbeats
	known    atomic.Bool // there was such an offer
	patterns atomic.Bool // a member has subscribed by regular expression
}

// awaited reports whether to wait for an offer. A mock that nobody asks for its versions may know
// only the requests of its clients. But a cut assignment has to follow its member in any case.
func (o *describeOffer) awaited() bool { return !o.known.Load() && !o.patterns.Load() }

// lacking reports whether the brokers have left the API out of their offer.
func (o *describeOffer) lacking() bool { return o.known.Load() && !o.served.Load() }

var versionViews = sync.Pool{New: func() any { return new(apiversions.Response) }}

// note reads the body of an ApiVersions response. If it is a Handler's, the brokers may serve more.
func (o *describeOffer) note(body []byte, version int16, ofHandler bool) {
	view := versionViews.Get().(*apiversions.Response)
	defer versionViews.Put(view)
	if view.Parse(body, version) != nil || view.ErrorCode() != 0 {
		return
	}
	var beats, describes bool
	for api := range view.APIKeys().All() {
		switch api.APIKey() {
		case fastcodec.ConsumerGroupHeartbeat: // a controller has none
			beats = true
		case fastcodec.ConsumerGroupDescribe:
			describes = api.MinVersion() <= describeVersion
		}
	}
	if describes || beats && !ofHandler {
		o.served.Store(describes)
		o.known.Store(true)
	}
}

var heartbeats = sync.Pool{New: func() any { return new(consumergroupheartbeat.Request) }}

// checkSubscription notes how the sender of an edited heartbeat subscribes. It holds the request while
// the broker is asked.
func (r *Request) checkSubscription() {
	s := r.session
	q, _ := r.Value.(*question)
	r.Value = nil
	if s.edits().topics.Response == nil && !s.proxy.handler.hides() {
		return
	}
	beat := heartbeats.Get().(*consumergroupheartbeat.Request)
	defer heartbeats.Put(beat)
	r.current()
	if r.Parse(beat) != nil {
		return
	}
	member := maphash.Bytes(topicSeed, beat.MemberID())
	sub, seen := s.subscriptions.byMember[member]
	switch {
	case beat.MemberEpoch() <= 0 || hasAllFields(beat): // the broker then sends the assignment, if there is one
		sub.askIn = 0
	case r.Version() >= firstPatterns && (!seen || sub.askIn == 1):
		r.recallSubscription(&sub, q, beat)
	case sub.askIn > 1:
		sub.askIn--
	}
	if r.verdict == held {
		return
	}
	switch pattern := beat.SubscribedTopicRegex(); {
	case len(pattern) > 0:
		sub.kind = byPattern
		s.proxy.describeOffer.patterns.Store(true)
	case namesTopics(beat) && (sub.kind != byPattern || pattern != nil): // null leaves an expression in force
		sub.kind = byName
	}
	if sub.kind == byPattern {
		s.cutsAssignments()
	}
	if s.assignments != nil {
		r.entry.rule |= wholeResponse
	}
	if beat.MemberEpoch() < 0 {
		delete(s.subscriptions.byMember, member)
	} else {
		s.subscriptions.set(member, sub)
	}
}

// namesTopics reports whether a heartbeat subscribes to a topic by its name.
func namesTopics(beat *consumergroupheartbeat.Request) bool {
	for name := range beat.SubscribedTopicNames().All() {
		if len(name) > 0 {
			return true
		}
	}
	return false
}

// hasAllFields reports whether Kafka takes a heartbeat for a full one.
func hasAllFields(beat *consumergroupheartbeat.Request) bool {
	subscribes := !beat.SubscribedTopicNames().IsNull() || beat.SubscribedTopicRegex() != nil
	return subscribes && beat.RebalanceTimeoutMs() != -1 && !beat.Topics().IsNull()
}

// recallSubscription updates sub for a member that has joined on another connection, or holds r. If it
// subscribes by regular expression, the next response gets its assignment. q is the question of the
// previous call, or nil.
func (r *Request) recallSubscription(sub *subscription, q *question, beat *consumergroupheartbeat.Request) {
	s := r.session
	if s.proxy.alone || s.proxy.describeOffer.awaited() {
		sub.askIn = 1
		return
	}
	sub.askIn = 0
	if q == nil && !s.proxy.handler.allowsPatterns(s) {
		return // this spares the broker: a description has all members of the group
	}
	if q == nil && s.proxy.describeOffer.lacking() {
		// Clients then send all fields. That is the last resort, since a member is lost if it repeats
		// the name of a denied topic. Edits alone refuse any expression that could match a hidden one.
		if s.proxy.handler.hides() {
			r.Refuse(fastcodec.CodeNotCoordinator, "the proxy needs a full heartbeat on this connection")
		}
		return
	}
	if q == nil {
		q = new(question)
	}
	body := r.ask(q, &consumergroupdescribe.RequestData{GroupIDs: [][]byte{beat.GroupID()}}, describeVersion)
	if body == nil {
		r.Value = q
		return
	}
	whole, code, err := patternAssignment(body, beat.MemberID())
	switch {
	case code.Retriable(), code == fastcodec.CodeGroupIDNotFound: // usually the heartbeat fails too
		sub.askIn = 1
	case err != nil:
		sub.askIn = askAgainAfter
		s.warn("consumer group couldn't be described", fmt.Errorf("group %q: %w", beat.GroupID(), err))
	case code != 0:
		sub.askIn = askAgainAfter
		s.warn("consumer group couldn't be described", fmt.Errorf("group %q: %v: if member %q subscribes by regular expression, "+
			"a granted topic may not reach it: let the client have DESCRIBE on the group and all its topics at the brokers", beat.GroupID(), code, beat.MemberID()))
	case whole == nil:
		sub.kind = byName
	default:
		sub.kind = byPattern
		if err := s.cutsAssignments().remember(beat.MemberID(), cutAssignment{whole: whole}); err != nil {
			r.Close(err)
		}
	}
}

// patternAssignment returns a member's assignment from the body of a ConsumerGroupDescribe response,
// or nil unless the member is in the group and subscribes by regular expression.
func patternAssignment(body, member []byte) (*consumergroupheartbeat.ResponseAssignmentData, fastcodec.ErrorCode, error) {
	var view consumergroupdescribe.Response
	if err := view.Parse(body, describeVersion); err != nil {
		return nil, 0, err
	}
	for group := range view.Groups().All() {
		if group.ErrorCode() != 0 {
			return nil, group.ErrorCode(), nil
		}
		for m := range group.Members().All() {
			if bytes.Equal(m.MemberID(), member) && len(m.SubscribedTopicRegex()) > 0 {
				return assignmentOf(m), 0, nil
			}
		}
	}
	return nil, 0, nil
}

// assignmentOf returns what the broker has last sent to a member.
func assignmentOf(m consumergroupdescribe.ResponseMember) *consumergroupheartbeat.ResponseAssignmentData {
	whole := new(consumergroupheartbeat.ResponseAssignmentData)
	for t := range m.Assignment().Topics().All() {
		whole.Topics = append(whole.Topics, consumergroupheartbeat.ResponseTopicData{TopicID: t.TopicID(), Partitions: slices.Collect(t.Partitions().All())})
	}
	return whole
}
