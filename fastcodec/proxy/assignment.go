// The assignments of group members, which a broker sends only when they change.
//
// A member that subscribes by name gets its whole assignment, as in Kafka: it was allowed those
// topics when it subscribed, and an id gives access to nothing. A regular expression also matches
// topics that the member was never allowed to see. Those are left out, and the proxy repeats the
// assignment in each response until nothing in it is hidden.

package proxy

import (
	"fmt"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
)

// assignments is the state of a connection on which a consumer has subscribed by regular expression.
type assignments struct {
	cut map[string]*consumergroupheartbeat.ResponseAssignmentData // by member id, as the broker sent them

	// These describe the broker's latest response.
	member string
	whole  *consumergroupheartbeat.ResponseAssignmentData
}

const cutMembersMost = 10_000 // per connection

var errManyMembers = fmt.Errorf("more than %d group members with hidden topics in their assignments", cutMembersMost)

var heartbeats = sync.Pool{New: func() any { return new(consumergroupheartbeat.Request) }}

// keepsAssignment reports whether responses carry an assignment that stays whole.
func (s *Session) keepsAssignment(key fastcodec.APIKey) bool {
	return key == fastcodec.ShareGroupHeartbeat || key == fastcodec.ConsumerGroupHeartbeat && s.assignments == nil
}

// noteSubscription looks for a regular expression in a consumer's heartbeat that is forwarded.
func (s *Session) noteSubscription(body []byte, version int16) error {
	if s.assignments != nil || s.edits().topics.Response == nil && !s.proxy.handler.hides() {
		return nil
	}
	view := heartbeats.Get().(*consumergroupheartbeat.Request)
	defer heartbeats.Put(view)
	err := view.Parse(body, version)
	if err == nil && len(view.SubscribedTopicRegex()) > 0 {
		s.assignments = &assignments{cut: make(map[string]*consumergroupheartbeat.ResponseAssignmentData)}
	}
	return err
}

// repeatAssignment returns a response with the member's assignment if the broker has sent none and
// the last one was cut. Otherwise it returns nil.
func (s *Session) repeatAssignment(e *entry, frame []byte) ([]byte, error) {
	all := s.assignments
	if all == nil || e.key() != fastcodec.ConsumerGroupHeartbeat {
		return nil, nil
	}
	var view consumergroupheartbeat.Response
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], e.key(), e.version())
	if err == nil {
		err = view.Parse(body, e.version())
	}
	if err != nil {
		return nil, err
	}
	var data consumergroupheartbeat.ResponseData
	view.CopyTo(&data)
	all.member, all.whole = string(data.MemberID), data.Assignment
	last := all.cut[all.member]
	if last == nil || data.ErrorCode != 0 {
		return nil, nil
	}
	delete(all.cut, all.member) // until noteCut finds that a topic is still hidden
	if data.Assignment != nil || data.MemberEpoch < 0 {
		return nil, nil
	}
	all.whole, data.Assignment = last, last
	return writeFrame(nil, header.Bytes(), &data, e.version())
}

// noteCut notes that names were left out of a response.
func (s *Session) noteCut(key fastcodec.APIKey) error {
	if all := s.assignments; key == fastcodec.ConsumerGroupHeartbeat && all != nil && all.whole != nil {
		if all.cut[all.member] = all.whole; len(all.cut) > cutMembersMost {
			return errManyMembers
		}
	}
	return nil
}
