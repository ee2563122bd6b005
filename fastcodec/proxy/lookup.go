// Lookups: Metadata requests by which a session asks its broker for the names of topic ids.
//
// Kafka answers each id, with a name or an error. Other brokers leave out the ids that they don't know.
// Some leave out every id, and give names only in the list of all topics. That list can be large, so a
// session asks for it only for omitted ids, and only until it knows that the broker answers by id.

package proxy

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/topicid"
)

// nameLookup holds the state of a Session's lookups. At most one is in flight.
type nameLookup struct {
	key   fastcodec.APIKey // of the request that waits
	twice bool             // that request may wait for a second lookup

	asked   topicid.Set // nil unless a lookup is in flight
	all     bool        // the latest lookup has asked for all topics
	omitted topicid.Set // the ids that its response lacks

	omits   bool           // the broker has left ids out
	sample  fastcodec.UUID // an id that it has named, to test whether it answers by id
	noLists bool           // it has passed that test, or its list is too large
}

// askForNames sends a lookup. The current request, of the given API, waits for it. silent says that it has acks 0.
func (s *Session) askForNames(b *batch, key fastcodec.APIKey, ids []fastcodec.UUID, silent bool) {
	l := &s.ids.lookup
	// The first omission can wait until the client tries again, which it won't with acks 0.
	l.key, l.twice = key, l.omits || silent
	hasNew := slices.ContainsFunc(ids, func(id fastcodec.UUID) bool { return !l.omitted[id] })
	s.sendLookup(b, ids, !hasNew && !l.noLists)
}

// askAgain sends a second lookup if the first has left ids out, and reports whether it did.
// One of the two asks by id, and the other for all topics.
func (s *Session) askAgain(b *batch) bool {
	l := &s.ids.lookup
	if !l.twice || len(l.omitted) == 0 || !l.all && l.noLists {
		return false
	}
	l.twice = false
	s.sendLookup(b, slices.Collect(maps.Keys(l.omitted)), !l.all)
	return true
}

// sendLookup asks for the names of ids, by id or by asking for all topics.
func (s *Session) sendLookup(b *batch, ids []fastcodec.UUID, all bool) {
	l := &s.ids.lookup
	l.all = all
	for _, id := range ids {
		l.asked.Add(id)
	}
	if all {
		ids = nil
	} else if l.omits && !l.noLists && !l.sample.IsZero() && !l.asked[l.sample] {
		ids = append(ids, l.sample)
	}
	s.lookUp(b, topicid.Question(ids))
}

// isNameLookup reports whether an entry is that of sendLookup.
func (s *Session) isNameLookup(e *entry) bool { return e.rule.has(lookup) && s.ids.lookup.asked != nil }

// readLookup learns the names in the response to a lookup, and notes the ids that it lacks.
func (s *Session) readLookup(body []byte) error {
	l := &s.ids.lookup
	sample := l.sample
	err := topicid.Names(body, topicid.QuestionVersion, func(name []byte, id fastcodec.UUID, code fastcodec.ErrorCode) {
		if id == sample && l.omits && !l.all {
			l.noLists = true
		}
		if len(name) > 0 {
			l.sample = id
		}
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
	if l.all && l.sample.IsZero() {
		reaction = "lists no topic ids"
	}
	s.endLookup(reaction)
	return nil
}

// skipList drops a list of all topics that exceeds Limits.Response, as it arrives. The client hasn't
// asked for it, and so keeps its connection. size is that of the payload.
func (s *Session) skipList(size int) {
	s.skipUnasked(size)
	s.ids.lookup.noLists = true
	s.endLookup("omits it, and has a list of topics that exceeds Limits.Response")
	s.requests.pause.end()
}

// endLookup notes the ids that the broker hasn't answered. It warns of them if reaction isn't empty.
func (s *Session) endLookup(reaction string) {
	l := &s.ids.lookup
	l.omitted = nil
	for id := range l.asked {
		if _, known := s.topicText(id); known {
			continue
		}
		l.omits = true
		l.omitted.Add(id)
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
