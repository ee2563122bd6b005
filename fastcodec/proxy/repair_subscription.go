// How the members of consumer groups subscribe: by name, or by regular expression.
//
// A heartbeat has only the fields that have changed, and so has its response. If a member continues on
// a new connection, as after a restart of the proxy, neither shows its subscription, nor what was cut
// from its assignment. So the session makes the client send all fields again.

package proxy

import (
	"hash/maphash"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

type subscriptionKind uint8

const (
	unknownSubscription subscriptionKind = iota
	byName
	byPattern // with or without names
)

const firstPatterns = 1 // version of ConsumerGroupHeartbeat

// memberHash returns the key for a member's id, which a client can make 32 KB long.
func memberHash(id []byte) uint64 { return maphash.Bytes(topicSeed, id) }

func (all *assignments) subscribe(member uint64, kind subscriptionKind) {
	if len(all.subscriptions) > cutMembersMost {
		all.subscriptions, all.forgot = nil, true // live members return with their next heartbeat
	}
	if all.subscriptions == nil {
		all.subscriptions = make(map[uint64]subscriptionKind)
	}
	all.subscriptions[member] = kind
}

var heartbeats = sync.Pool{New: func() any { return new(consumergroupheartbeat.Request) }}

// patternBeat is the frame of a heartbeat with a regular expression.
var patternBeat, _ = fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.ConsumerGroupHeartbeat, Version: firstPatterns},
	&consumergroupheartbeat.RequestData{SubscribedTopicRegex: []byte(".*")})

// allowsPatterns reports whether the client may subscribe by regular expression. Only a Rewriter can
// tell whether edits of topics allow that.
func (s *Session) allowsPatterns() bool {
	if c := s.edits(); c.editsTopics() {
		topics := s.proxy.onlyRecords.With(rewrite.Edits{Topics: c.topics})
		if _, _, err := topics.Request(nil, patternBeat, new(rewrite.Context)); err != nil {
			return false
		}
	}
	return s.proxy.handler.allowsPatterns(s)
}

// check notes how the sender of an edited heartbeat subscribes. It refuses the first
// heartbeat of a member that continues from another connection, and might have a regular expression.
// After any error, the protocol requires a heartbeat with all fields, which gets the assignment.
func (all *assignments) check(r *Request) {
	s := r.session
	if !s.proxy.handler.hides() {
		return // edits allow no expression that matches a topic which they hide
	}
	beat := heartbeats.Get().(*consumergroupheartbeat.Request)
	defer heartbeats.Put(beat)
	r.current()
	if r.Parse(beat) != nil {
		return
	}
	member := memberHash(beat.MemberID())
	kind, seen := all.subscriptions[member]
	continues := !seen && !all.forgot && beat.MemberEpoch() > 0 && !hasAllFields(beat)
	if continues && r.Version() >= firstPatterns && !s.proxy.alone && s.allowsPatterns() {
		all.subscribe(member, unknownSubscription)
		r.Refuse(fastcodec.CodeNotCoordinator, "the proxy needs a full heartbeat on this connection")
		return
	}
	switch pattern := beat.SubscribedTopicRegex(); {
	case len(pattern) > 0:
		kind = byPattern
	case namesTopics(beat) && (kind != byPattern || pattern != nil): // null leaves an expression in force
		kind = byName
	}
	if kind == byPattern && all.cut == nil {
		all.cut = make(map[uint64]cutAssignment)
	}
	if all.cut != nil {
		r.entry.rule |= wholeResponse
	}
	if beat.MemberEpoch() < 0 {
		delete(all.subscriptions, member)
	} else {
		all.subscribe(member, kind)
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
