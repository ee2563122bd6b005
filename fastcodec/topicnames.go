package fastcodec

import "sync"

// TopicNames remembers the names of topics by their ids. Newer versions of Produce, Fetch
// and other APIs carry only the id of a topic. Metadata responses from version 10 on have
// both:
//
//	for t := range resp.Topics().All() {
//		names.Learn(t.Topic(), t.TopicID())
//	}
//
// Name suits statistics, where an unknown topic id may stand for itself. A rule, such as one that
// refuses a topic, must use Lookup, and refuse the ids that it doesn't know.
//
// The zero value is ready to use, and any number of goroutines may share it. Use one
// TopicNames per cluster. Its memory is bounded, whatever brokers and clients send: it keeps
// at most Max ids and Max names. If it is full, a new one replaces any other.
type TopicNames struct {
	// Max is the number of topics to remember; 0 means 131,072. Set it before the first
	// use.
	Max int

	mu    sync.RWMutex
	byID  map[UUID]string
	names map[string]string // each name by itself, so that all uses share one string
}

const (
	defaultTopicNames = 1 << 17
	maxTopicName      = 249 // the longest name that Kafka allows
)

// Learn remembers the name of a topic. It ignores a zero id, and a name that is empty or
// longer than Kafka allows. It allocates only for new ids.
func (t *TopicNames) Learn(name []byte, id UUID) {
	if id.IsZero() || len(name) == 0 || len(name) > maxTopicName {
		return
	}
	if known, _ := t.Lookup(id); known == string(name) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID == nil {
		t.byID = make(map[UUID]string)
	}
	replaceOne(t.byID, id, t.max())
	t.byID[id] = t.intern(name)
}

// Lookup returns the name of the topic with the id. ok is false if it is unknown. The id of
// __cluster_metadata is known from the start, since all clusters have the same.
func (t *TopicNames) Lookup(id UUID) (name string, ok bool) {
	t.mu.RLock()
	name, ok = t.byID[id]
	t.mu.RUnlock()
	if !ok && id == (UUID{Lo: 1}) {
		return "__cluster_metadata", true
	}
	return name, ok
}

// Name returns the name of a topic as a string. name and id are what a message has of the
// topic: older versions have only the name, newer ones only the id. If the id is unknown,
// Name returns its text, as UUID.Base64 does, so that unknown topics can be told apart. A rule
// about names must use Lookup, or it misses such topics. Name allocates only for new names and ids.
func (t *TopicNames) Name(name []byte, id UUID) string {
	if len(name) == 0 {
		if id.IsZero() {
			return ""
		}
		if known, ok := t.Lookup(id); ok {
			return known
		}
		var text [22]byte
		name = id.AppendBase64(text[:0])
	}
	if len(name) > maxTopicName {
		return string(name)
	}
	t.mu.RLock()
	s, ok := t.names[string(name)]
	t.mu.RUnlock()
	if ok {
		return s
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.intern(name)
}

// intern returns the one string for a name. The caller holds the lock.
func (t *TopicNames) intern(name []byte) string {
	if s, ok := t.names[string(name)]; ok {
		return s
	}
	if t.names == nil {
		t.names = make(map[string]string)
	}
	s := string(name)
	replaceOne(t.names, s, t.max())
	t.names[s] = s
	return s
}

func (t *TopicNames) max() int {
	if t.Max <= 0 {
		return defaultTopicNames
	}
	return t.Max
}

// replaceOne deletes any entry from a map that is full, unless it has the key already.
func replaceOne[K comparable](m map[K]string, key K, max int) {
	if len(m) < max {
		return
	}
	if _, ok := m[key]; ok {
		return
	}
	for other := range m {
		delete(m, other)
		return
	}
}
