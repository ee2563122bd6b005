// What a Session changes in ShareFetch and ShareAcknowledge requests. repair_sharesession.go says why.

package proxy

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
)

// shareBuffer is the memory for changing a ShareFetch.
type shareBuffer struct {
	view     sharefetch.Request
	acks     shareacknowledge.Request
	borrowed sharefetch.RequestData
	changed  sharefetch.RequestData // a copy of borrowed with the arrays below
	topics   []sharefetch.RequestTopicData
	parts    []sharefetch.RequestPartitionData
	forget   []sharefetch.RequestForgottenTopicData
	indexes  []int32
}

var shareBuffers = sync.Pool{New: func() any { return new(shareBuffer) }}

// expand adds to a ShareFetch the partitions of the client's session that it doesn't name. It precedes the chain.
func (all *shareSessions) expand(r *Request) {
	if session := all.of(r.Key()); session != nil && slices.ContainsFunc(session.partitions, sharePartition.unnamed) {
		r.changeShareFetch(session.addUnnamed)
	}
}

// addUnnamed makes b.changed name all partitions that the client wants.
func (s *shareSession) addUnnamed(b *shareBuffer) {
	var added sharefetch.RequestPartitionData
	if b.view.Version() == 0 {
		added.PartitionMaxBytes = b.borrowed.MaxBytes
	}
	for topic, partitions := range s.topics() {
		start := len(b.parts)
		for _, p := range partitions {
			if p.unnamed() {
				added.Partition = p.index
				b.parts = append(b.parts, added)
			}
		}
		if len(b.parts) > start {
			b.topics = append(b.topics, sharefetch.RequestTopicData{TopicID: topic, Partitions: b.parts[start:]})
		}
	}
	// If the client has named a topic, its element gets the added partitions.
	byID := func(a, b sharefetch.RequestTopicData) int { return compareIDs(a.TopicID, b.TopicID) }
	n := len(b.topics)
	for _, t := range b.borrowed.Topics {
		if i, ok := slices.BinarySearchFunc(b.topics[:n], t, byID); ok && b.topics[i].Partitions != nil {
			start := len(b.parts)
			b.parts = append(append(b.parts, t.Partitions...), b.topics[i].Partitions...)
			t.Partitions, b.topics[i].Partitions = b.parts[start:], nil
		}
		b.topics = append(b.topics, t)
	}
	moved := func(t sharefetch.RequestTopicData) bool { return t.Partitions == nil }
	remaining := len(slices.DeleteFunc(b.topics[:n], moved))
	b.topics = slices.Delete(b.topics, remaining, n)
	b.changed.Topics = b.topics
}

// check refuses what the Handlers have let through, but the broker must not get. It precedes the edits.
func (all *shareSessions) check(r *Request) {
	session := all.of(r.Key())
	if session != nil && session.isBroken() {
		r.refuseAll(fastcodec.CodeShareSessionNotFound, "")
		return
	}
	r.refuseHiddenShares()
	if session != nil && r.forwards() {
		r.session.proxy.stopped.refuse(r, session)
	}
}

// refuseHiddenShares answers the hidden and unknown ids of a request. For a substitute, a broker would
// fail the whole request.
func (r *Request) refuseHiddenShares() {
	s := r.session
	if len(s.ids.hide) == 0 {
		return
	}
	for n := range r.message().Names(r.body) {
		if onlyID(n) && s.ids.hide[n.ID] {
			r.refused.AddName(n, partial.Cause{Code: fastcodec.CodeUnknownTopicID})
			s.ids.substitutes.Add(s.proxy.secret, n.ID) // see hidesUnknown
		}
	}
	r.withoutRefusedNames()
}

// forward makes the last changes to a request that has passed the chain and the edits.
func (all *shareSessions) forward(r *Request) {
	if all.of(r.Key()) != nil {
		all.noteForwarded(r)
	}
	if r.forwards() {
		r.bindShareMember()
	}
}

// noteForwarded notes the partitions that the Handlers and edits have let through, and makes
// the broker forget the others.
func (all *shareSessions) noteForwarded(r *Request) {
	b, session := shareBuffers.Get().(*shareBuffer), all.latest
	defer shareBuffers.Put(b)
	r.current()
	if r.Parse(&b.view) != nil {
		return
	}
	for i := range session.partitions {
		session.partitions[i].forwarded = false
	}
	all.mark(&b.view, func(p *sharePartition) { p.forwarded, p.sent = true, true })
	if slices.ContainsFunc(session.partitions, sharePartition.cut) {
		r.changeShareFetch(session.forgetCut)
	}
	all.setPartitions(slices.DeleteFunc(session.partitions, func(p sharePartition) bool { return !p.wanted && !p.forwarded }))
	r.entry.rule |= wholeResponse // for withoutForeign
}

// forgetCut adds the partitions that were cut to those that the broker is to forget.
func (s *shareSession) forgetCut(b *shareBuffer) {
	b.forget = append(b.forget, b.borrowed.ForgottenTopicsData...)
	for topic, partitions := range s.topics() {
		start := len(b.indexes)
		for _, p := range partitions {
			if p.cut() {
				b.indexes = append(b.indexes, p.index)
			}
		}
		if len(b.indexes) > start {
			b.forget = append(b.forget, sharefetch.RequestForgottenTopicData{TopicID: topic, Partitions: b.indexes[start:]})
		}
	}
	b.changed.ForgottenTopicsData = b.forget
}

// changeShareFetch replaces the request by what change makes of b.changed.
func (r *Request) changeShareFetch(change func(b *shareBuffer)) {
	b := shareBuffers.Get().(*shareBuffer)
	defer shareBuffers.Put(b)
	r.current()
	if r.Parse(&b.view) != nil {
		return
	}
	b.view.BorrowTo(&b.borrowed)
	// Elements beyond the new lengths would keep earlier arrays and frames in memory.
	clear(b.topics)
	clear(b.parts)
	clear(b.forget)
	b.changed, b.topics, b.parts, b.forget, b.indexes = b.borrowed, b.topics[:0], b.parts[:0], b.forget[:0], b.indexes[:0]
	change(b)
	r.Replace(&b.changed)
	if r.verdict == replaced {
		r.forwarded = r.frame
	}
}

// shareHead is what the bodies of ShareFetch and ShareAcknowledge begin with, in all versions.
type shareHead struct {
	group, member []byte
	memberAt, end int // the offsets of the member's field, and after it
}

func readShareHead(body []byte) (shareHead, error) {
	group, at := fastcodec.ConsumeNullableCompactString(body)
	if at < 0 {
		return shareHead{}, fastcodec.ConsumeError(at)
	}
	member, n := fastcodec.ConsumeNullableCompactString(body[at:])
	if n < 0 {
		return shareHead{}, fastcodec.ConsumeError(n)
	}
	return shareHead{group, member, at, at + n}, nil
}

// bindShareMember gives the broker a member id that depends on the principal, so that no other user can
// continue or close the share session. Brokers don't compare this id with those of the group's members.
// It can't depend on the connection or the process: franz-go 1.21 acknowledges on a second connection.
func (r *Request) bindShareMember() {
	const idSize, textSize = 16, 22 // of a UUID; brokers parse the member id as one
	frame, user := r.current(), r.session.Principal().Name
	head, err := readShareHead(r.body)
	if err != nil {
		r.Close(err)
		return
	}
	f := &r.session.requests
	out := f.Room(len(frame) + 1 + textSize + len(user))
	// The member's field begins with its length, so no two pairs give the same bytes.
	both := append(fastcodec.AppendCompactLength(out, len(head.member)), head.member...)
	sum := sha256.Sum256(append(both, user...))

	out = append(out, frame[:len(frame)-len(r.body)+head.memberAt]...)
	out = fastcodec.AppendCompactLength(out, textSize)
	out = base64.RawURLEncoding.AppendEncode(out, sum[:idSize])
	out, err = partial.Sized(append(out, r.body[head.end:]...))
	r.decide(replaced, f.Keep(out), err)
	r.forwarded = r.frame
}
