// Share sessions (KIP-932). A ShareFetch names only the partitions that have changed, and unlike
// with Fetch, clients can't do without a session. Ending it would lose their acknowledgements.
//
// So a Session adds the other partitions to each ShareFetch, and the Handlers and edits decide on all.
// The broker is told to forget those that they have cut. A hostile client can still make the broker's
// session differ, so the response keeps only the partitions of the request that was forwarded.

package proxy

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
)

// shareSessions holds those of one connection. A broker ends them when the connection closes.
type shareSessions struct {
	byMember map[shareMember]*shareSession
	size     int // counts sessions and their partitions, and those of latest even if it is closed
	// latest is the session of the latest ShareFetch, or nil if the Proxy follows none. A ShareFetch waits
	// for its turn, so a response always belongs to the latest one.
	latest *shareSession
	pace   sharePace
}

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
