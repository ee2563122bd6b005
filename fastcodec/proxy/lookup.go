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
	asked topicid.Set      // nil unless a lookup is in flight
	omits bool             // the broker has left ids out
	all   bool             // the latest lookup has therefore asked for all topics
}

// askForNames sends a lookup. The current request, of the given API, waits for it.
func (s *Session) askForNames(b *batch, key fastcodec.APIKey, ids []fastcodec.UUID) {
	l := &s.ids.lookup
	l.key, l.all = key, l.omits
	for _, id := range ids {
		l.asked.Add(id)
	}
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
	for id := range l.asked {
		if _, known := s.topicText(id); known {
			continue
		}
		switch code, listed := codes[id]; {
		case !listed && !l.all:
			l.omits = true
		case len(codes) == 0:
			s.warnOfLookup(id, "lists no topic ids")
		case !listed, code == fastcodec.CodeUnknownTopicID, code == fastcodec.CodeUnknownTopicOrPartition:
			// The topic is deleted, or too new. So is one that the list of all topics lacks.
		case code == 0:
			s.warnOfLookup(id, "gives no name")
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
