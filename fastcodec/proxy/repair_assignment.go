// The assignments of group members, which a broker sends only when they change.
//
// A member that subscribes by name gets its whole assignment, as in Kafka: it was allowed those
// topics when it subscribed, and an id gives access to nothing. A regular expression also matches
// topics that the member was never allowed to see. Those are left out, and the proxy repeats the
// assignment in each response until nothing in it is hidden.
//
// A response can't wait for the names of its ids. If one is unknown, the assignment is postponed to
// the next heartbeat, before which the session asks for them. Passing the id on would stop Java's
// consumer if the topic is hidden: it drops a Metadata response with a refused id.

package proxy

import (
	"fmt"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/topicid"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// assignments holds what a connection knows of its group members. Its zero value is ready.
type assignments struct {
	subscriptions map[uint64]subscriptionKind // by memberHash
	forgot        bool                        // there were too many, so an unknown member needn't be new

	// cut is nil until a member has subscribed by regular expression.
	cut     map[uint64]cutAssignment // by memberHash
	cutSize int                      // the sum of their sizes

	// These describe the broker's current response.
	body    []byte // before anything is cut; empty unless it has an assignment that can be
	version int16
	stays   bool // nothing is to be cut, since the member subscribes by name
}

// cutAssignment is one that its member doesn't have in full.
type cutAssignment struct {
	whole     *consumergroupheartbeat.ResponseAssignmentData // as the broker sent it
	postponed bool                                           // the last response had none of it
}

func (a cutAssignment) waitedFor(id fastcodec.UUID) bool {
	return a.postponed && slices.ContainsFunc(a.whole.Topics, func(t consumergroupheartbeat.ResponseTopicData) bool { return t.TopicID == id })
}

const (
	cutMembersMost = 10_000 // per connection
	postponeMs     = 100    // the heartbeat interval while an assignment is postponed
)

var errManyMembers = fmt.Errorf("more than %d group members with hidden topics in their assignments", cutMembersMost)

// remember keeps a member's whole assignment, to be sent with the next response.
func (all *assignments) remember(member []byte, a cutAssignment) error {
	all.forget(memberHash(member))
	all.cut[memberHash(member)] = a
	all.cutSize += a.size()
	if len(all.cut) > cutMembersMost {
		return errManyMembers
	}
	return nil
}

func (all *assignments) forget(member uint64) {
	all.cutSize -= all.cut[member].size()
	delete(all.cut, member)
}

// size returns about how much memory the assignments take.
func (all *assignments) size() int { return all.cutSize + cap(all.body) }

func (a cutAssignment) size() (size int) {
	if a.whole == nil {
		return 0
	}
	for _, t := range a.whole.Topics {
		size += keySize + 4*cap(t.Partitions)
	}
	return 2*keySize + size
}

// keeps reports whether the current response, of the given API, carries an assignment that stays whole.
func (all *assignments) keeps(key fastcodec.APIKey) bool {
	if key == fastcodec.ConsumerGroupHeartbeat {
		return all.cut == nil || all.stays
	}
	return key == fastcodec.ShareGroupHeartbeat
}

var heartbeatResponses = sync.Pool{New: func() any { return new(consumergroupheartbeat.Response) }}

// choose returns a response that repeats the member's cut assignment, or postpones one. It
// returns nil if the broker's response can go on to the filters.
func (all *assignments) choose(p *Proxy, names *lookups, e *entry, frame []byte) ([]byte, error) {
	if all.cut == nil || e.key() != fastcodec.ConsumerGroupHeartbeat {
		return nil, nil
	}
	view := heartbeatResponses.Get().(*consumergroupheartbeat.Response)
	defer heartbeatResponses.Put(view)
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], e.key(), e.version())
	if err == nil {
		err = view.Parse(body, e.version())
	}
	if err != nil {
		return nil, err
	}
	all.version = e.version()
	member := memberHash(view.MemberID())
	last := all.cut[member]
	all.stays = last.whole == nil && all.subscriptions[member] == byName
	if all.stays || view.ErrorCode() != 0 {
		return nil, nil
	}
	all.forget(member) // until noteCut finds that a topic is still hidden
	repeats := view.Assignment().IsNull()
	if view.MemberEpoch() < 0 || repeats && last.whole == nil {
		return nil, nil
	}
	if !repeats && !last.missesNames(p, names, body, all.version) {
		all.body = append(all.body, body...)
		return nil, nil
	}
	data := new(consumergroupheartbeat.ResponseData)
	view.CopyTo(data)
	if repeats {
		data.Assignment = last.whole
		if all.body, err = data.AppendTo(all.body, all.version); err != nil {
			return nil, err
		}
	}
	if !repeats || last.missesNames(p, names, all.body, all.version) {
		if err := all.postpone(data); err != nil {
			return nil, err
		}
	}
	return writeFrame(nil, header.Bytes(), data, all.version)
}

// postpone takes the assignment out of a response, and asks for the next heartbeat soon. Until then,
// the member keeps the partitions that it has.
func (all *assignments) postpone(data *consumergroupheartbeat.ResponseData) error {
	whole := data.Assignment
	data.Assignment, data.HeartbeatIntervalMs = nil, min(data.HeartbeatIntervalMs, postponeMs)
	all.forgetBody()
	return all.remember(data.MemberID, cutAssignment{whole: whole, postponed: true})
}

// forgetBody empties all.body. Only a small buffer stays for the next response.
func (all *assignments) forgetBody() {
	all.body = all.body[:0]
	if cap(all.body) > budget.MediumBuffer {
		all.body = nil
	}
}

// missesNames reports whether the body of a heartbeat's response has an id without a known name. Then
// the next request makes sure of all its names: the Proxy may forget some while it learns the others.
// An id that a, the member's last assignment, has already waited for doesn't count: its topic is deleted, or the
// broker won't tell its name.
func (a cutAssignment) missesNames(p *Proxy, names *lookups, body []byte, version int16) (misses bool) {
	topicid.Each(body, fastcodec.ConsumerGroupHeartbeat, true, version, func(id fastcodec.UUID, _ []byte) {
		if !names.knows(p, id) && !id.IsZero() && !a.waitedFor(id) {
			misses = true
		}
	})
	if misses {
		topicid.Each(body, fastcodec.ConsumerGroupHeartbeat, true, version, func(id fastcodec.UUID, _ []byte) { names.miss(id) })
	}
	return misses
}

// noteCut notes that names were left out of a response.
func (all *assignments) noteCut(key fastcodec.APIKey) error {
	if key != fastcodec.ConsumerGroupHeartbeat || len(all.body) == 0 {
		return nil
	}
	var view consumergroupheartbeat.Response
	if err := view.Parse(all.body, all.version); err != nil {
		return err
	}
	var data consumergroupheartbeat.ResponseData
	view.CopyTo(&data)
	all.forgetBody() // further filters cut from the same assignment
	return all.remember(data.MemberID, cutAssignment{whole: data.Assignment})
}

// How the members of consumer groups subscribe: by name, or by regular expression.
//
// A heartbeat has only the fields that have changed, and so has its response. If a member continues on
// a new connection, as after a restart of the proxy, neither shows its subscription, nor what was cut
// from its assignment. So the session makes the client send all fields again.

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
	if c := s.edits(); c.editsTopics {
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
	if !s.proxy.policy.checksNames {
		return // edits allow no expression that matches a topic which they hide
	}
	beat := heartbeats.Get().(*consumergroupheartbeat.Request)
	defer heartbeats.Put(beat)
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
