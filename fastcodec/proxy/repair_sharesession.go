// The partitions of a share session, and what they change in requests. repair_share.go says why.

package proxy

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"hash/maphash"
	"iter"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
)

// shareMember has the hashes of a group's and a member's id, which a client can make 32 KB long.
type shareMember struct{ group, member uint64 }

// shareSession holds the state that lasts from one request of a member to the next.
type shareSession struct {
	partitions []sharePartition // sorted
	next       int              // see find
	group      uint64           // the hash of the broker's name for it
	epoch      int32            // of the latest request
	open       bool             // the broker's latest response had neither an error nor a foreign partition
	closed     bool             // it is only kept as the latest one
}

type sharePartition struct {
	topic fastcodec.UUID
	index int32

	wanted    bool // in the client's session
	named     bool // in the client's latest request
	forwarded bool // in the latest request that the broker got, and not denied since
	sent      bool // in any request that the broker got
}

func (p sharePartition) compare(q sharePartition) int {
	return cmp.Or(compareIDs(p.topic, q.topic), cmp.Compare(p.index, q.index))
}

func compareIDs(a, b fastcodec.UUID) int {
	return cmp.Or(cmp.Compare(a.Hi, b.Hi), cmp.Compare(a.Lo, b.Lo))
}

// unnamed reports whether the client wants p, although its latest request doesn't say so.
func (p sharePartition) unnamed() bool { return p.wanted && !p.named }

// cut reports whether the broker may have p in its session, and must not.
func (p sharePartition) cut() bool { return p.sent && !p.forwarded }

// find returns a partition of the session, or nil. An expanded request has nearly all partitions in
// order, so find first tries the one after its last result.
func (s *shareSession) find(topic fastcodec.UUID, index int32) *sharePartition {
	i := s.next
	if i >= len(s.partitions) || s.partitions[i].topic != topic || s.partitions[i].index != index {
		var found bool
		if i, found = slices.BinarySearchFunc(s.partitions, sharePartition{topic: topic, index: index}, sharePartition.compare); !found {
			return nil
		}
	}
	s.next = i + 1
	return &s.partitions[i]
}

// topics yields the session's partitions by topic.
func (s *shareSession) topics() iter.Seq2[fastcodec.UUID, []sharePartition] {
	return func(yield func(fastcodec.UUID, []sharePartition) bool) {
		for rest := s.partitions; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].topic == rest[0].topic {
				n++
			}
			if !yield(rest[0].topic, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// isForwarded reports whether the policy has let a partition through in the latest request.
func (s *shareSession) isForwarded(topic fastcodec.UUID, index int32) bool {
	p := s.find(topic, index)
	return p != nil && p.forwarded
}

// isBroken reports whether the client continues a session whose partitions at the broker are unknown.
func (s *shareSession) isBroken() bool { return s.epoch > 0 && !s.open }

func inShareSession(key fastcodec.APIKey) bool {
	return key == fastcodec.ShareFetch || key == fastcodec.ShareAcknowledge
}

func shareMemberOf(group, member []byte) shareMember {
	return shareMember{maphash.Bytes(topicSeed, group), maphash.Bytes(topicSeed, member)}
}

// of returns the session that the current request of an API fetches in, or nil.
func (all *shareSessions) of(key fastcodec.APIKey) *shareSession {
	if key != fastcodec.ShareFetch {
		return nil
	}
	return all.latest
}

// followFetch applies a client's ShareFetch to its session.
func (all *shareSessions) followFetch(body []byte, version int16) error {
	b := shareBuffers.Get().(*shareBuffer)
	defer shareBuffers.Put(b)
	if err := b.view.Parse(body, version); err != nil {
		return err
	}
	session := all.enter(shareMemberOf(b.view.GroupID(), b.view.MemberID()), b.view.ShareSessionEpoch())
	for i := range session.partitions {
		session.partitions[i].named = false
	}
	all.mark(&b.view, func(p *sharePartition) { p.wanted, p.named = true, true })
	if session.epoch == 0 { // Kafka ignores the forgotten topics
		return nil
	}
	for t := range b.view.ForgottenTopicsData().All() {
		for index := range t.Partitions().All() {
			if p := session.find(t.TopicID(), index); p != nil {
				p.wanted = false
			}
		}
	}
	return nil
}

// followAcknowledge forgets the session that a ShareAcknowledge closes.
func (all *shareSessions) followAcknowledge(body []byte, version int16) {
	b := shareBuffers.Get().(*shareBuffer)
	defer shareBuffers.Put(b)
	if b.acks.Parse(body, version) == nil && b.acks.ShareSessionEpoch() < 0 {
		all.close(shareMemberOf(b.acks.GroupID(), b.acks.MemberID()))
	}
}

// enter makes a member's session the latest one, and returns it. Epoch 0 begins a new session.
// A negative epoch closes the session, and gets an empty one that lasts for this request.
func (all *shareSessions) enter(member shareMember, epoch int32) *shareSession {
	if epoch <= 0 {
		all.close(member)
	}
	if all.latest != nil && all.latest.closed {
		all.size -= len(all.latest.partitions)
	}
	session := all.byMember[member]
	if session == nil {
		session = &shareSession{closed: epoch < 0}
		if !session.closed {
			if all.byMember == nil {
				all.byMember = make(map[shareMember]*shareSession)
			}
			all.byMember[member] = session
			all.size++
		}
	}
	all.latest, session.epoch = session, epoch
	return session
}

func (all *shareSessions) close(member shareMember) {
	session := all.byMember[member]
	if session == nil {
		return
	}
	delete(all.byMember, member)
	session.closed = true
	all.size--
	if session != all.latest {
		all.size -= len(session.partitions)
	}
}

// mark calls set for the partitions of a request, and adds those that the latest session lacks.
func (all *shareSessions) mark(request *sharefetch.Request, set func(*sharePartition)) {
	var added []sharePartition
	for named := range request.Partitions() {
		p := all.latest.find(named.TopicID(), named.Partition())
		if p == nil {
			added = append(added, sharePartition{topic: named.TopicID(), index: named.Partition()})
			p = &added[len(added)-1]
		}
		set(p)
	}
	if added != nil {
		partitions := append(all.latest.partitions, added...)
		slices.SortFunc(partitions, sharePartition.compare)
		all.setPartitions(slices.Compact(partitions))
	}
}

// setPartitions replaces the partitions of the latest session, and keeps count of them. That count leaves out
// spare capacity, so an array must be a quarter full. If it had to be half full, it could shrink
// right after growing.
func (all *shareSessions) setPartitions(partitions []sharePartition) {
	if cap(partitions) > 4*len(partitions) {
		partitions = slices.Clone(partitions)
	}
	all.size += len(partitions) - len(all.latest.partitions)
	all.latest.partitions = partitions
}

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

// noteForwarded notes the partitions that the Handlers and edits have let through, and makes
// the broker forget the others.
func (all *shareSessions) noteForwarded(r *Request) {
	b, session := shareBuffers.Get().(*shareBuffer), all.latest
	defer shareBuffers.Put(b)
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
}

// shareHead holds the first fields of ShareFetch and ShareAcknowledge, in all versions.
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
	frame, user := r.latest, r.session.RawPrincipal().Name
	head, err := readShareHead(r.body())
	if err != nil {
		r.Close(err)
		return
	}
	f := &r.session.requests
	out := f.Room(len(frame) + 1 + textSize + len(user))
	// The member's field begins with its length, so no two pairs give the same bytes.
	both := append(fastcodec.AppendCompactLength(out, len(head.member)), head.member...)
	sum := sha256.Sum256(append(both, user...))

	out = append(out, frame[:len(frame)-len(r.body())+head.memberAt]...)
	out = fastcodec.AppendCompactLength(out, textSize)
	out = base64.RawURLEncoding.AppendEncode(out, sum[:idSize])
	out, err = partial.Sized(append(out, r.body()[head.end:]...))
	r.replace(f.Keep(out), err)
}
