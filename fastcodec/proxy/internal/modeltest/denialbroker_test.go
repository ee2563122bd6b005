// A broker with the sessions of Kafka 4.4. It knows what Kafka's ACLs would deny, but enforces nothing.

package modeltest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// The value of a fetched record says whether Kafka's ACLs would have denied it. Kafka decides when
// it begins to serve a request.
const (
	allowedValue = "an allowed record"
	deniedValue  = "a denied record"
)

// A cluster has topics with one partition each, which has a record to fetch.
type cluster struct {
	t       *testing.T
	policy  policy
	revoked sync.Map // grant -> true

	promptShares bool // a ShareFetch never waits

	mu       sync.Mutex
	empty    bool          // topics have no record until the next write
	acquired int           // counts the deliveries of payroll's record to share groups
	written  chan struct{} // closed when waiting fetches get their records
	fetches  []*session    // by id, which begins at 1
	shares   map[string]*session
	others   [][]byte // the bodies of other requests
	faults   []string
}

func newCluster(t *testing.T, p policy) *cluster {
	return &cluster{t: t, policy: p, written: make(chan struct{}), shares: map[string]*session{}}
}

// connect connects a client to the cluster through p. A user, if there is one, logs in.
func (c *cluster) connect(p *proxy.Proxy, user string) *wire {
	broker := &login{c, user, time.Now()}
	w := dial(c.t, p, broker.respond)
	if user != "" {
		w.ask(1, &saslhandshake.RequestData{Mechanism: []byte("PLAIN")})
		w.ask(1, &saslauthenticate.RequestData{AuthBytes: []byte("\x00" + user + "\x00password")})
	}
	return w
}

type grant struct{ user, topic string }

// A session is a fetch or share session.
type session struct {
	user   string
	epoch  int32
	topics map[string]bool
	denied map[*login]int // counts the requests that have read a denied topic
}

func newSession(user string) *session {
	return &session{user: user, topics: map[string]bool{}, denied: map[*login]int{}}
}

// A login is the broker's side of a connection.
type login struct {
	*cluster
	user string
	at   time.Time
}

func (c *cluster) fault(format string, args ...any) {
	c.faults = append(c.faults, fmt.Sprintf(format, args...))
}

// denies reports whether Kafka's ACLs would deny a topic now.
func (c *cluster) denies(user, topic string) bool {
	if c.policy.denies != nil {
		return c.policy.denies(user, topic)
	}
	_, revoked := c.revoked.Load(grant{user, topic})
	return revoked
}

func (l *login) mayNotRead(topic string) bool {
	return l.denies(l.user, topic) || l.policy.lifetime > 0 && time.Since(l.at) > l.policy.lifetime
}

// write lets the waiting fetches return, and waits until they have.
func (c *cluster) write() {
	c.mu.Lock()
	close(c.written)
	c.written, c.empty = make(chan struct{}), false
	c.mu.Unlock()
	synctest.Wait()
}

func (l *login) respond(key fastcodec.APIKey, version int16, body []byte) fastcodec.Appender {
	response, written := l.begin(key, version, body)
	if written != nil {
		select {
		case <-written:
		case <-l.t.Context().Done():
		}
	}
	return response
}

// begin returns the response to a request, and a channel if it must wait for a write.
func (l *login) begin(key fastcodec.APIKey, version int16, body []byte) (response fastcodec.Appender, written chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var wait int32
	switch key {
	case fastcodec.Fetch:
		req := must(parse(key, false, body, version)).(*fetch.Request)
		response, wait = l.fetch(req), req.MaxWaitMs()
	case fastcodec.ShareFetch:
		req := must(parse(key, false, body, version)).(*sharefetch.Request)
		response = l.shareFetch(req)
		if !l.promptShares {
			wait = req.MaxWaitMs()
		}
	case fastcodec.ShareAcknowledge:
		var req shareacknowledge.Request
		must(0, req.Parse(body, version))
		_, code := l.continueShare(string(req.GroupID())+" "+string(req.MemberID()), req.ShareSessionEpoch())
		response = &shareacknowledge.ResponseData{ErrorCode: code}
	case fastcodec.DescribeConfigs: // only the proxy asks
		response = new(describeconfigs.ResponseData)
	default:
		l.others = append(l.others, bytes.Clone(body))
		response = new(fastcodec.Raw(must(layout.For(key, true, version)).AppendSmallest(nil)))
	}
	if wait > 0 {
		written = l.written
	}
	return response, written
}

// took reports whether a request since the last call has had some text, other than a fetch.
func (c *cluster) took(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	bodies := c.others
	c.others = nil
	return slices.ContainsFunc(bodies, func(body []byte) bool { return bytes.Contains(body, []byte(text)) })
}

// fetch serves a Fetch. As in Kafka, any connection can continue any session.
func (l *login) fetch(req *fetch.Request) fastcodec.Appender {
	resp, s := fetch.NewResponseData(), newSession(l.user)
	switch id, epoch := req.SessionID(), req.SessionEpoch(); {
	case epoch == 0:
		l.fetches = append(l.fetches, s)
		resp.SessionID = int32(len(l.fetches))
	case epoch < 0:
	case id < 1 || int(id) > len(l.fetches) || l.fetches[id-1].epoch != epoch:
		resp.ErrorCode = fastcodec.CodeFetchSessionIDNotFound
		return &resp
	default:
		s, resp.SessionID = l.fetches[id-1], id
	}
	s.epoch++
	for p := range req.Partitions() {
		s.topics[addressOf(p.Topic(), p).topic()] = true
	}
	for _, topic := range s.existing() {
		if l.mayNotRead(topic) && !l.policy.masks {
			l.fault("a Fetch of %s reads %s", l.user, topic)
		}
		resp.AddPartition([]byte(topic), idOf(topic), 0).Records = l.record(topic)
	}
	return &resp
}

// shareFetch serves a ShareFetch. As in Kafka, a session belongs to a group and a member id.
func (l *login) shareFetch(req *sharefetch.Request) fastcodec.Appender {
	resp := sharefetch.NewResponseData()
	member, epoch := string(req.GroupID())+" "+string(req.MemberID()), req.ShareSessionEpoch()
	if epoch == 0 {
		for p := range req.Partitions() {
			if p.AcknowledgementBatches().Len() > 0 {
				resp.ErrorCode = fastcodec.CodeInvalidRequest // and an old session stays
				return &resp
			}
		}
		l.shares[member] = newSession(l.user)
	}
	s, code := l.continueShare(member, epoch)
	if code != 0 {
		resp.ErrorCode = code
		return &resp
	}
	for p := range req.Partitions() {
		s.topics[addressOf(nil, p).topic()] = true
	}
	for t := range req.ForgottenTopicsData().All() {
		if epoch > 0 { // Kafka ignores the list in a new session
			delete(s.topics, address{id: t.TopicID()}.topic())
		}
	}
	if l.empty {
		return &resp
	}
	if s.topics[payroll] {
		l.acquired++
	}
	l.checkShared(s)
	for _, topic := range s.existing() {
		p := resp.AddPartition(idOf(topic), 0)
		p.Records, p.AcquiredRecords = l.record(topic), []sharefetch.ResponseAcquiredRecordData{{DeliveryCount: 1}}
	}
	return &resp
}

// continueShare returns a member's share session and advances its epoch, or returns Kafka's error.
func (c *cluster) continueShare(member string, epoch int32) (*session, fastcodec.ErrorCode) {
	s := c.shares[member]
	if s == nil {
		return nil, fastcodec.CodeShareSessionNotFound
	}
	if s.epoch != epoch {
		return nil, fastcodec.CodeInvalidShareSessionEpoch
	}
	s.epoch++
	return s, 0
}

// checkShared checks what a ShareFetch acquires. A user can prepare a session while it has the right,
// on another connection. That costs one delivery attempt, as a request that waits at Kafka would.
func (l *login) checkShared(s *session) {
	if l.policy.masks || !slices.ContainsFunc(s.existing(), l.mayNotRead) {
		return
	}
	if s.denied[l]++; s.denied[l] > 1 || s.user != l.user {
		l.fault("%d ShareFetches of %s acquire denied records of %v, in a session of %s", s.denied[l], l.user, s.existing(), s.user)
	}
}

// existing returns the topics of the session that the cluster has.
func (s *session) existing() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.topics)), func(topic string) bool { return !slices.Contains(clusterTopics, topic) })
}

func (l *login) record(topic string) []byte {
	switch {
	case l.empty:
		return nil
	case topic == "dlq.pay" && l.policy.masksCopies:
		return deadLetterOf(payroll, deniedValue)
	case l.mayNotRead(topic):
		return batchOf(records.NewBatchHeader(), deniedValue+" of "+topic)
	}
	return batchOf(records.NewBatchHeader(), allowedValue+" of "+topic)
}

// deadLetterOf returns a batch with the copy that Kafka 4.4 makes of a topic's record.
func deadLetterOf(topic, value string) []byte {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	b.Append(0, nil, []byte(value), records.Header{Key: []byte("__dlq.errors.topic"), Value: []byte(topic)})
	return must(b.Finish())
}

func batchOf(h records.BatchHeader, values ...string) []byte {
	var b records.Builder
	defer b.Release()
	b.Begin(h)
	for _, value := range values {
		b.Append(0, nil, []byte(value))
	}
	return bytes.Clone(must(b.Finish()))
}
