// Lookups: Metadata requests by which a session asks its broker for the names of topic ids.
//
// Kafka answers each id, with a name or an error. Other brokers leave out the ids that they don't know.
// Some leave out every id, and give names only in the list of all topics. That list can be large, so a
// session asks for it only for the sake of ids that the broker has left out.

package proxy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/topicid"
)

// omittedMost is how many omitted ids a session remembers.
const omittedMost = 1000

// nameLookup holds the state of a Session's lookups. At most one is in flight.
type nameLookup struct {
	key   fastcodec.APIKey // of the request that waits
	asked topicid.Set      // nil unless a lookup is in flight
	all   bool             // the latest lookup has asked for all topics
	left  []fastcodec.UUID // the ids that the broker has just left out of a lookup by id

	omitted   topicid.Set // ids that it left out for earlier requests; no list has been requested for them yet
	listHelps bool        // a list has named an id that it had left out
}

// askForNames sends a lookup. The current request, of the given API, waits for it. silent says that it has acks 0.
func (s *Session) askForNames(b *batch, key fastcodec.APIKey, ids []fastcodec.UUID, silent bool) {
	l := &s.ids.lookup
	l.key = key
	hasNew := slices.ContainsFunc(ids, func(id fastcodec.UUID) bool { return !l.omitted[id] })
	s.sendLookup(b, ids, !hasNew && !silent)
}

// askForAll asks for all topics if a lookup by id has left some out, and reports whether it did.
// An id that is left out for the first time may be deleted, so it waits until the client tries again.
// The exceptions are acks 0, a broker whose list has helped before, and too many ids to remember.
func (s *Session) askForAll(b *batch, silent bool) bool {
	l := &s.ids.lookup
	ids := l.left
	if ids == nil {
		return false
	}
	l.left = nil
	switch {
	case len(l.omitted)+len(ids) > omittedMost:
		l.omitted = nil
	case !silent && !l.listHelps && !slices.ContainsFunc(ids, func(id fastcodec.UUID) bool { return l.omitted[id] }):
		for _, id := range ids {
			l.omitted.Add(id)
		}
		return false
	}
	s.sendLookup(b, ids, true)
	return true
}

// sendLookup asks for the names of ids, by id or by asking for all topics.
func (s *Session) sendLookup(b *batch, ids []fastcodec.UUID, all bool) {
	l := &s.ids.lookup
	l.all = all
	for _, id := range ids {
		l.asked.Add(id)
		if all {
			delete(l.omitted, id)
		}
	}
	if all {
		ids = nil
	}
	s.lookUp(b, topicid.Question(ids))
}

// isNameLookup reports whether an entry is that of sendLookup.
func (s *Session) isNameLookup(e *entry) bool { return e.rule.has(lookup) && s.ids.lookup.asked != nil }

// readLookup learns the names in the response to a lookup, and notes the ids that it lacks.
func (s *Session) readLookup(body []byte) error {
	l := &s.ids.lookup
	listed := false
	err := topicid.Names(body, topicid.QuestionVersion, func(name []byte, id fastcodec.UUID, code fastcodec.ErrorCode) {
		listed = true
		if l.asked[id] {
			delete(l.asked, id)
			l.listHelps = l.listHelps || l.all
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
	s.endLookup("omits it, and has a list of topics that exceeds Limits.Response, which you can raise")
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
