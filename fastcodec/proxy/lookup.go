// Lookups: Metadata requests by which a session asks its broker for the names of topic ids.
//
// Kafka answers each id, with a name or an error. Other brokers leave out the ids that they don't know.
// Some leave out every id, and give names only in the list of all topics. That list can be large, so a
// session always asks by id first.

package proxy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/topicid"
)

// omittedMost is how many omitted ids a session remembers. A list of all topics settles them.
const omittedMost = 1000

// nameLookup holds the state of a Session's lookups. At most one is in flight.
type nameLookup struct {
	key     fastcodec.APIKey // of the request that waits
	asked   topicid.Set      // nil unless a lookup is in flight
	all     bool             // the latest lookup has asked for all topics
	left    []fastcodec.UUID // the ids that the broker has left out for the request that waits
	omitted topicid.Set      // those for earlier requests, since the last list of all topics
}

// askForNames sends a lookup by id. The current request, of the given API, waits for it.
func (s *Session) askForNames(b *batch, key fastcodec.APIKey, ids []fastcodec.UUID) {
	l := &s.ids.lookup
	l.key, l.all = key, false
	for _, id := range ids {
		l.asked.Add(id)
	}
	s.lookUp(b, topicid.Question(ids))
}

// askForAll asks for all topics if the broker has left an id out again, and reports whether it did.
// A first omission waits until the client tries again, unless the request is silent: it has acks 0.
func (s *Session) askForAll(b *batch, silent bool) bool {
	l := &s.ids.lookup
	ids := l.left
	if ids == nil {
		return false
	}
	l.left = nil
	again := slices.ContainsFunc(ids, func(id fastcodec.UUID) bool { return l.omitted[id] })
	if !again && !silent && len(l.omitted)+len(ids) <= omittedMost {
		for _, id := range ids {
			l.omitted.Add(id)
		}
		return false
	}
	l.all, l.omitted = true, nil
	for _, id := range ids {
		l.asked.Add(id)
	}
	s.lookUp(b, topicid.Question(nil))
	return true
}

// isNameLookup reports whether an entry is that of askForNames or askForAll.
func (s *Session) isNameLookup(e *entry) bool { return e.rule.has(lookup) && s.ids.lookup.asked != nil }

// readLookup learns the names in the response to a lookup, and notes the ids that it lacks.
func (s *Session) readLookup(body []byte) error {
	l := &s.ids.lookup
	listed := false
	err := topicid.Names(body, topicid.QuestionVersion, func(name []byte, id fastcodec.UUID, code fastcodec.ErrorCode) {
		listed = true
		if l.asked[id] {
			delete(l.asked, id)
			s.learnTopic(name, id, true)
			s.checkNamed(id, code)
		} else if !s.proxy.mayForget() { // a list must not displace the names in use
			s.learnTopic(name, id, false)
		}
	})
	if err != nil {
		return err
	}
	reaction := ""
	if l.all && !listed {
		reaction = "lists no topic ids"
	}
	s.endLookup(reaction)
	return nil
}

// skipList drops a list of all topics that exceeds Limits.Response, as it arrives. The client hasn't
// asked for it, and so keeps its connection. size is that of the payload.
func (s *Session) skipList(size int) {
	s.skipUnasked(size)
	s.endLookup("omits it, and has a list of topics that exceeds Limits.Response")
	s.requests.pause.end()
}

// endLookup notes the ids that the broker hasn't answered. It warns of them if reaction isn't empty.
func (s *Session) endLookup(reaction string) {
	l := &s.ids.lookup
	for id := range l.asked {
		if _, known := s.topicText(id); known {
			continue
		}
		if !l.all {
			l.left = append(l.left, id)
		}
		if reaction != "" {
			s.warnOfLookup(id, reaction)
		}
	}
	l.asked = nil
}

// checkNamed warns if an id that the broker has answered with a code still has no name.
func (s *Session) checkNamed(id fastcodec.UUID, code fastcodec.ErrorCode) {
	switch _, known := s.topicText(id); {
	case known:
	case code == fastcodec.CodeUnknownTopicID, code == fastcodec.CodeUnknownTopicOrPartition:
		// The topic is deleted, or too new.
	case code == 0:
		s.warnOfLookup(id, "gives no name")
	default:
		s.warnOfLookup(id, "answers "+code.String())
	}
}

// checkUnansweredLookup warns if the client gave up while the broker owed the response to a lookup.
// cause is the error that has ended the connection.
func (s *Session) checkUnansweredLookup(cause error) {
	for id := range s.ids.lookup.asked {
		if errors.Is(cause, errLeft) && s.inflight.front().rule.has(lookup) {
			s.warnOfLookup(id, "doesn't answer")
			return
		}
	}
}

// warnOfLookup logs what the broker did in place of naming a topic, if that costs the client records.
func (s *Session) warnOfLookup(id fastcodec.UUID, reaction string) {
	key := s.ids.lookup.key
	if !fetches(key) && key != fastcodec.Produce {
		return
	}
	s.warn("records can't pass without their topic's name", fmt.Errorf("%v: the proxy asked for the name of topic %v, and the broker %s: "+
		"give the client's user DESCRIBE on the topic, and let the broker answer Metadata v%d; "+
		"or set Handler.NoLookups if only response functions that count or log cause the lookup", key, id, reaction, topicid.QuestionVersion))
}
