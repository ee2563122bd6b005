// The subscriptions and assignments that members of a classic group send each other.
//
// Brokers store any bytes there. Bytes that can't be read could contain a hidden name, so they aren't
// forwarded. An error would let one member keep the others out of their group, so they are replaced.

package proxy

import (
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// emptySubscription is a subscription of version 0 without topics and user data. Leaders fail at empty bytes.
const emptySubscription = "\x00\x00" + "\x00\x00\x00\x00" + "\xff\xff\xff\xff"

// withoutUnreadableSubscriptions returns a leader's JoinGroup response in which the members with
// unreadable subscriptions subscribe to nothing. If there are none, it returns cause, the error of the edits.
func (s *Session) withoutUnreadableSubscriptions(e *entry, frame []byte, cause error) ([]byte, error) {
	var view joingroup.Response
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], e.key(), e.version())
	if err != nil || readsTopics(e, frame) || view.Parse(body, e.version()) != nil {
		return nil, cause
	}
	var data joingroup.ResponseData
	view.CopyTo(&data)
	single := joingroup.ResponseData{ProtocolType: data.ProtocolType, ProtocolName: []byte{}}
	var room []byte
	for i := range data.Members {
		single.Members = data.Members[i : i+1]
		if room, err = writeFrame(room[:0], header.Bytes(), &single, e.version()); err != nil {
			return nil, err
		}
		if !readsTopics(e, room) {
			data.Members[i].Metadata = []byte(emptySubscription)
		}
	}
	s.warn("a group member's subscription can't be read: its leader sees no topics in it", cause)
	return writeFrame(nil, header.Bytes(), &data, e.version())
}

// withoutUnreadableAssignment returns a SyncGroup response with empty bytes, which brokers send for
// no assignment. If the assignment can be read, it returns cause, the error of the edits.
func (s *Session) withoutUnreadableAssignment(e *entry, frame []byte, cause error) ([]byte, error) {
	var view syncgroup.Response
	header, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], e.key(), e.version())
	if err != nil || readsTopics(e, frame) || view.Parse(body, e.version()) != nil {
		return nil, cause
	}
	var data syncgroup.ResponseData
	view.CopyTo(&data)
	data.Assignment = []byte{}
	s.warn("a group member's assignment can't be read: the member gets an empty one", cause)
	return writeFrame(nil, header.Bytes(), &data, e.version())
}

// readsTopics reports whether a Rewriter can read the topics in a response to e.
func readsTopics(e *entry, frame []byte) bool {
	_, _, err := topicReader().Response(nil, frame, &e.context)
	return err == nil
}

// topicReader returns a Rewriter that reads the topics in responses, and keeps them all.
var topicReader = sync.OnceValue(func() *rewrite.Rewriter {
	keep := func(_, _ []byte) ([]byte, rewrite.Action) { return nil, rewrite.Keep }
	r, _ := rewrite.Compile(rewrite.Edits{Topics: rewrite.Names{Response: keep}}) // only Versions can be invalid
	return r
})
