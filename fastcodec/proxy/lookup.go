// Lookups: Metadata requests by which a session asks its broker for the names of topic ids.

package proxy

import (
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/topicid"
)

// nameLookup holds the state of a Session's lookups. At most one is in flight.
type nameLookup struct {
	key   fastcodec.APIKey // of the request that waits
	asked []fastcodec.UUID // nil unless a lookup is in flight
	all   bool             // the broker has left ids out, and is now asked for all topics
}

// askForNames sends a lookup. The current request, of the given API, waits for it.
func (s *Session) askForNames(b *batch, key fastcodec.APIKey, ids []fastcodec.UUID) {
	l := &s.ids.lookup
	l.key, l.asked = key, ids
	if l.all {
		ids = nil
	}
	s.lookUp(b, topicid.Question(ids))
}

// checkLookup finds out why ids still have no name, after learnTopics has read the response to a lookup.
func (s *Session) checkLookup(body []byte) error {
	codes, err := topicid.Codes(body)
	if err != nil {
		return err
	}
	l := &s.ids.lookup
	askedForAll := l.all
	for _, id := range l.asked {
		if _, known := s.topicText(id); known {
			continue
		}
		switch code, listed := codes[id]; {
		case !listed && !askedForAll:
			l.all = true
			if s.unacknowledged.Load() { // other clients try again
				s.warnOfLookup(id, "leaves it out")
			}
		case len(codes) == 0:
			s.warnOfLookup(id, "lists no topic ids")
		case code == 0, code == fastcodec.CodeUnknownTopicID, code == fastcodec.CodeUnknownTopicOrPartition:
			// The topic is deleted, or too new. So is one that the list of all topics lacks.
		default:
			s.warnOfLookup(id, "answers "+code.String())
		}
	}
	l.asked = nil
	return nil
}

// checkUnansweredLookup warns if the client gave up while the broker owed the response to a lookup.
// cause is the error that has ended the connection.
func (s *Session) checkUnansweredLookup(cause error) {
	if asked := s.ids.lookup.asked; asked != nil && errors.Is(cause, errLeft) && s.inflight.front().rule.has(lookup) {
		s.warnOfLookup(asked[0], "doesn't answer")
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
