// The requests that wait for their responses.

package tap

import "github.com/kafkawire/kafkawire/fastcodec"

// entry is a request or SASL token that waits for its response.
type entry struct {
	head   uint64 // what the request begins with: key, version, correlation id
	token  bool   // it is a SASL token without a header
	inStep bool   // it directly follows the preceding entry
	login  []byte // what the client sent to authenticate, or nil
}

func (e *entry) key() fastcodec.APIKey { return fastcodec.APIKey(e.head >> 48) }
func (e *entry) version() int16        { return int16(e.head >> 32) }
func (e *entry) correlation() int32    { return int32(e.head) }

// inflight is a queue of entries.
type inflight struct {
	entries []entry
	oldest  int
}

// maxIdleEntries is how many entries an idle Tap keeps room for.
const maxIdleEntries = 256

func (q *inflight) len() int        { return len(q.entries) - q.oldest }
func (q *inflight) front() *entry   { return q.at(0) }
func (q *inflight) at(i int) *entry { return &q.entries[q.oldest+i] }

// index returns the position of the oldest request with a correlation id, or -1.
func (q *inflight) index(id int32) int {
	for i := range q.len() {
		if e := q.at(i); !e.token && e.correlation() == id {
			return i
		}
	}
	return -1
}

// push adds an entry and returns it.
func (q *inflight) push(head uint64, token bool) *entry {
	if q.oldest >= q.len() {
		q.entries, q.oldest = append(q.entries[:0], q.entries[q.oldest:]...), 0
	}
	q.entries = append(q.entries, entry{head: head, token: token})
	return q.at(q.len() - 1)
}

// pop removes the oldest entry. It is valid until the next push.
func (q *inflight) pop() *entry {
	q.oldest++
	return q.at(-1)
}

// trim releases memory that an idle Tap doesn't need.
func (q *inflight) trim() {
	if q.len() == 0 && cap(q.entries) > maxIdleEntries {
		*q = inflight{}
	}
}
