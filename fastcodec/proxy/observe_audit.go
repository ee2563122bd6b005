// The names that Options.Audit gets with each request, and their memory.

package proxy

import (
	"bytes"
	"hash/maphash"
	"iter"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// A nameList has the names of a request. They never change, so requests with the same names share a list.
type nameList struct {
	packed []byte                // see appendName
	all    iter.Seq[layout.Name] // the method each, which would allocate whenever it is passed
	users  int                   // requests that count it in auditor.kept; guarded by auditor.mu
}

// noNames is the list of a request without names.
var noNames = newNameList(nil)

func newNameList(packed []byte) *nameList {
	l := &nameList{packed: packed}
	l.all = l.each
	return l
}

// size returns about how much memory l takes.
func (l *nameList) size() int {
	if len(l.packed) == 0 {
		return 0
	}
	return cap(l.packed) + 2*keySize
}

// appendName appends the Entity, Match and Type of n, a 0 or else a 1 and its id, and its Text.
func appendName(b []byte, n *layout.Name) []byte {
	b = append(b, byte(n.Entity), byte(n.Match), byte(n.Type), 0)
	if !n.ID.IsZero() {
		b[len(b)-1] = 1
		b = fastcodec.AppendUUID(b, n.ID)
	}
	return fastcodec.AppendNullableCompactBytes(b, n.Text)
}

func (l *nameList) each(yield func(layout.Name) bool) {
	for b := l.packed; len(b) > 0; {
		n := layout.Name{Entity: layout.Entity(b[0]), Match: layout.Match(b[1]), Type: int8(b[2])}
		hasID := b[3] != 0
		b = b[4:]
		if hasID {
			n.ID, _ = fastcodec.ConsumeUUID(b)
			b = b[fastcodec.SizeUUID:]
		}
		var size int
		n.Text, size = fastcodec.ConsumeNullableCompactBytes(b)
		b = b[size:]
		if !yield(n) {
			return
		}
	}
}

// An auditor has what the connections of a Proxy share for Options.Audit.
type auditor struct {
	audit func(Exchange, iter.Seq[layout.Name])
	// recent has lists by their hash, so that steady traffic allocates nothing. It keeps none from being collected.
	recent [1 << 15]atomic.Pointer[weak.Pointer[nameList]]

	limit int
	mu    sync.Mutex
	kept  int // bytes of the lists that wait for responses, apart from each connection's ownNames
}

// ownNames is how many bytes of names a connection may keep whatever others do.
const ownNames = 2 << 10

// list returns a list with a copy of packed.
func (a *auditor) list(packed []byte) *nameList {
	if len(packed) == 0 {
		return noNames
	}
	slot := &a.recent[maphash.Bytes(topicSeed, packed)%uint64(len(a.recent))]
	if old := slot.Load(); old != nil {
		if l := old.Value(); l != nil && bytes.Equal(l.packed, packed) {
			return l
		}
	}
	l := newNameList(bytes.Clone(packed))
	slot.Store(new(weak.Make(l)))
	return l
}

// keep counts a list, and reports whether there is room for it. Fetches wait longest, and leave half to others.
func (a *auditor) keep(l *nameList, key fastcodec.APIKey) bool {
	limit := a.limit
	if fetches(key) {
		limit /= 2
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.users == 0 {
		if a.kept+l.size() > limit {
			return false
		}
		a.kept += l.size()
	}
	l.users++
	return true
}

func (a *auditor) release(l *nameList) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l.users--
	if l.users == 0 {
		a.kept -= l.size()
	}
}

// size returns the bytes that keep has counted. a may be nil.
func (a *auditor) size() int {
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.kept
}

// keptNames are the names of one request, until Audit gets them.
type keptNames struct {
	list  *nameList // nil once Audit has had them
	inSum bool      // they count in auditor.kept, and not in sessionNames.size
}

// sessionNames holds the state of a Session for Options.Audit.
type sessionNames struct {
	size int // of the lists that count towards ownNames
	// undecided is the request that the chain has got, until it is forwarded or answered. Its rule is then 0.
	undecided entry
}

var nameBuffers = sync.Pool{New: func() any { return new([]byte) }}

// readNames returns the names in a request as its client has sent it. After an error, it returns those before it.
func (q *clientFrame) readNames() (_ *nameList, err error) {
	buffer := nameBuffers.Get().(*[]byte)
	defer nameBuffers.Put(buffer)
	packed := (*buffer)[:0]
	m, _ := layout.For(q.key(), false, q.version()) // only known versions are served
	for n, cause := range m.Names(q.payload[len(q.header.Bytes()):]) {
		if err = cause; err != nil {
			break
		}
		if onlyID(n) {
			n.Text, _ = q.session.topicText(n.ID)
		}
		packed = appendName(packed, &n)
	}
	*buffer = packed
	return q.session.proxy.auditor.list(packed), err
}

// audit notes the names of a request before the chain gets it. It refuses one that can't be read,
// since a broker might find names in it that the log lacks.
func (q *clientFrame) audit() bool { return q.check(q.keepNames()) }

// keepNames makes q the undecided request, unless it is already.
// If there is no room for its names, Audit gets them at once. So nobody waits for that memory, or loses a connection for it.
func (q *clientFrame) keepNames() error {
	s, a := q.session, q.session.proxy.auditor
	if a == nil || s.names.undecided.rule != 0 {
		return nil
	}
	if !q.reserved {
		q.keepUnread()
		return nil
	}
	list, err := q.readNames()
	s.names.undecided = q.entry
	switch names := &s.names.undecided.names; {
	case list.size() <= ownNames-s.names.size:
		s.names.size += list.size()
		*names = keptNames{list: list}
	case a.keep(list, q.key()):
		*names = keptNames{list: list, inSum: true}
	default:
		s.audit(s.exchange(&q.entry, 0, nil), list)
	}
	return err
}

// keepUnread makes a request that is refused before its body is read the undecided one. A Server needs no
// such line, since it reports the request as the failure of its connection.
func (q *clientFrame) keepUnread() {
	if s := q.session; !s.proxy.reportsFailures && !s.acks.refused {
		s.names.undecided = q.entry
		s.names.undecided.rule, s.names.undecided.names = served, keptNames{list: noNames}
	}
}

// decided returns the entry of a request that is forwarded or answered, with its names.
func (q *clientFrame) decided() *entry {
	if q.session.proxy.auditor == nil {
		return &q.entry
	}
	q.names, q.reserved = keptNames{list: noNames}, false
	if n := &q.session.names; n.undecided.rule != 0 {
		q.names, n.undecided = n.undecided.names, entry{}
	}
	return &q.entry
}

// auditUndecided gives Audit the request that was paused or refused when the connection ended, if there is one.
func (s *Session) auditUndecided(cause error) {
	e := s.names.undecided
	s.names.undecided = entry{}
	s.audit(s.exchange(&e, 0, cause), s.takeNames(&e))
}

// takeNames removes the names from a request, and returns them. The result is nil if Audit isn't to be called.
func (s *Session) takeNames(e *entry) *nameList {
	names := e.names
	e.names = keptNames{}
	if names.inSum {
		s.proxy.auditor.release(names.list)
	} else if names.list != nil {
		s.names.size -= names.list.size()
	}
	return names.list
}

// audit calls Options.Audit, unless names is nil.
func (s *Session) audit(x Exchange, names *nameList) {
	if names != nil {
		s.complete(&x)
		s.proxy.auditor.audit(x, names.all)
	}
}
