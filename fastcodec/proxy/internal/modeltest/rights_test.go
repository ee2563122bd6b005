// Rights that are revoked and granted while a client is in share sessions, fetch sessions and a group.

package modeltest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

var allPartitions = []partition{{"t0", 0}, {"t0", 1}, {"t1", 0}, {"t1", 1}, {"t1", 2}, {"t2", 0}, {"t3", 0}}

var policies = []string{"Permit", "Authorize", "RefuseNames", "Hide in requests", "Hide in responses", "Hide in both"}

// A member is a client like Java's, which tells the broker only what has changed.
type member struct {
	dice
	t       *testing.T
	policy  string
	revoked sync.Map // topic -> true
	proxy   *proxy.Proxy
	broker  *statefulBroker
	conn    net.Conn

	wants, inSession map[partition]bool
	shareEpoch       int32
	reconnected      bool                // since the last ShareFetch
	received, acked  map[partition]int64 // in the share group
	accepted         map[partition]int64 // acknowledged without an error

	fetchVersion        int16
	fetchID, fetchEpoch int32
	position, told      map[partition]int64

	memberEpoch int32
	owned       []consumergroupheartbeat.RequestTopicData
	reported    bool
	continues   bool // on a new connection
}

func TestRefusalsEndWhenRightsAreGranted(t *testing.T) {
	end := *firstSeed + cmp.Or(*seeds, uint64(testenv.Scale(12, 60)))
	for seed := *firstSeed; seed < end; seed++ {
		m := &member{dice: newDice(seed), policy: policies[seed%uint64(len(policies))]}
		t.Run(fmt.Sprint(seed, " ", m.policy), m.run)
	}
}

func (m *member) run(t *testing.T) {
	m.t, m.wants, m.fetchVersion = t, map[partition]bool{}, pick[int16](m.dice, 12, 15)
	m.broker = &statefulBroker{prefix: pick(m.dice, "", "a."), assignment: allPartitions}
	for _, offsets := range []*map[partition]int64{&m.received, &m.acked, &m.accepted, &m.position, &m.told, &m.broker.end, &m.broker.acquired, &m.broker.acknowledged} {
		*offsets = map[partition]int64{}
	}
	m.proxy = newSidecar(m.options())
	m.connect()
	defer func() { m.conn.Close() }()
	m.heartbeat()
	for range 300 {
		m.change()
		pick(m.dice, m.shareFetch, m.shareFetch, m.fetch, m.heartbeat)()
	}
	m.revoked.Clear()
	for _, p := range allPartitions {
		m.wants[p] = true
	}
	for range 3 {
		m.shareFetch()
		m.fetch()
	}
	for p, end := range m.broker.end {
		if m.received[p] != end || m.position[p] != end || m.accepted[p] != m.broker.acknowledged[p] {
			t.Errorf("%v has %d records: %d shared, %d fetched; %d acknowledged, %d at the broker", p, end, m.received[p], m.position[p], m.accepted[p], m.broker.acknowledged[p])
		}
	}
}

// change changes the world between two requests.
func (m *member) change() {
	m.broker.mu.Lock()
	defer m.broker.mu.Unlock()
	m.broker.end[pick(m.dice, allPartitions...)]++
	switch p := pick(m.dice, allPartitions...); m.IntN(12) {
	case 0:
		m.revoked.Store(p.topic, true)
	case 1, 2:
		m.revoked.Delete(p.topic)
	case 3, 4, 5:
		m.wants[p] = !m.oneIn(3)
	case 6:
		m.broker.assignment = slices.DeleteFunc(slices.Clone(allPartitions), func(partition) bool { return m.oneIn(3) })
	case 7:
		if !m.oneIn(3) {
			break
		}
		m.conn.Close()
		if m.connect(); m.oneIn(2) { // else the broker hasn't noticed yet
			m.broker.shared = nil
		}
	}
}

func (m *member) denies(topic string) bool {
	_, revoked := m.revoked.Load(topic)
	return revoked
}

func (m *member) options() (o proxy.Options) {
	if m.broker.prefix != "" {
		o.Edits.Topics, o.Edits.Groups = rewrite.Prefix(m.broker.prefix), rewrite.Prefix(m.broker.prefix)
	}
	code := func(n layout.Name) fastcodec.ErrorCode {
		if m.denies(string(n.Text)) {
			return fastcodec.CodeNotLeaderOrFollower
		}
		return 0
	}
	hiding := func(edit rewrite.NameFunc) rewrite.NameFunc {
		edit = except(edit, "", rewrite.Keep)
		return func(name, scratch []byte) ([]byte, rewrite.Action) {
			if m.denies(strings.TrimPrefix(string(name), m.broker.prefix)) {
				return nil, rewrite.Hide
			}
			return edit(name, scratch)
		}
	}
	switch names := &o.Edits.Topics; m.policy {
	case "Permit":
		o.Handler = proxy.Permit(func(_ *proxy.Session, a layout.Action) bool {
			return a.Resource != fastcodec.ACLResourceCluster && !m.denies(string(a.Name))
		})
	case "Authorize":
		o.Handler = proxy.Authorize(func(_ *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode { return code(n) })
	case "RefuseNames":
		o.Handler = new(proxy.Handler)
		o.Handler.HandleRequest(proxy.AnyAPI, func(r *proxy.Request) {
			if r.RefuseNames(code); r.Value == nil {
				r.Value = "held once"
				r.Hold()()
			}
		})
	case "Hide in requests":
		names.Request = hiding(names.Request)
	case "Hide in responses":
		names.Response = hiding(names.Response)
	default:
		names.Request, names.Response = hiding(names.Request), hiding(names.Response)
	}
	o.Limits.Topics = pick(m.dice, 0, 2)
	return o
}

func (m *member) connect() {
	client, front := net.Pipe()
	back, broker := net.Pipe()
	client.SetDeadline(time.Now().Add(patience))
	go serve(broker, m.broker.respond)
	go m.proxy.ServeConn(m.t.Context(), front, func(context.Context) (net.Conn, error) { return back, nil })
	m.conn, m.reconnected, m.continues = client, true, m.memberEpoch > 0
}

func (m *member) ask(req fastcodec.Appender, version int16, resp fastcodec.Message) {
	m.conn.Write(must(fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: req.APIKey(), Version: version, CorrelationID: 1}, req)))
	frame, err := readFrame(m.conn)
	if err != nil {
		m.t.Fatal(req.APIKey(), err)
	}
	_, body, err := fastcodec.ParseResponse(frame, req.APIKey(), version)
	must(0, err)
	must(0, resp.Parse(body, version))
}

// shareFetch expects an error for each revoked partition, and all records and acknowledgements of the others.
func (m *member) shareFetch() {
	req, acks := sharefetch.NewRequestData(), map[partition]int64{}
	if req.GroupID, req.MemberID, req.ShareSessionEpoch = []byte("g"), []byte("m"), m.shareEpoch; m.shareEpoch == 0 {
		m.inSession = map[partition]bool{}
	}
	for _, p := range allPartitions {
		if m.shareEpoch > 0 && m.acked[p] < m.received[p] && !m.oneIn(4) {
			req.AddPartition(m.broker.id(p), p.index).AcknowledgementBatches = []sharefetch.RequestAcknowledgementBatchData{{FirstOffset: m.acked[p], LastOffset: m.received[p] - 1, AcknowledgeTypes: []int8{1}}}
			acks[p], m.acked[p] = m.received[p]-m.acked[p], m.received[p]
		} else if m.wants[p] && !m.inSession[p] {
			req.AddPartition(m.broker.id(p), p.index)
		}
		if !m.wants[p] && (m.inSession[p] || acks[p] > 0) {
			req.ForgottenTopicsData = append(req.ForgottenTopicsData, sharefetch.RequestForgottenTopicData{TopicID: m.broker.id(p), Partitions: []int32{p.index}})
		}
		m.inSession[p] = m.wants[p]
	}
	var resp sharefetch.Response
	m.ask(&req, pick[int16](m.dice, 1, 2), &resp)
	reconnected := m.reconnected
	if m.shareEpoch, m.reconnected = m.shareEpoch+1, false; resp.ErrorCode() != 0 {
		if m.shareEpoch = 0; !reconnected || resp.ErrorCode() != fastcodec.CodeShareSessionNotFound {
			m.t.Fatalf("ShareFetch failed as a whole: %v", resp.ErrorCode())
		}
		return
	}
	failed := map[partition]bool{}
	for result := range resp.Partitions() {
		p := m.broker.partition(nil, result.TopicID(), result.Partition())
		if failed[p] = result.ErrorCode() != 0; result.AcknowledgeErrorCode() == 0 {
			m.accepted[p] += acks[p]
		} else if !m.denies(p.topic) {
			m.t.Fatalf("%v lost its acknowledgements", p)
		}
		for r := range result.AcquiredRecords().All() {
			if m.received[p] += r.LastOffset() - r.FirstOffset() + 1; m.denies(p.topic) || !m.wants[p] {
				m.t.Fatalf("%v is revoked or forgotten, but has records", p)
			}
		}
	}
	for _, p := range allPartitions {
		if m.wants[p] && (failed[p] != m.denies(p.topic) || !failed[p] && m.received[p] != m.broker.end[p]) {
			m.t.Fatalf("%v: revoked: %t, failed: %t, %d of %d records", p, m.denies(p.topic), failed[p], m.received[p], m.broker.end[p])
		}
	}
}

// fetch expects all records of the allowed partitions, and none of the others, also in a session.
func (m *member) fetch() {
	req := fetch.NewRequestData()
	req.SessionID, req.SessionEpoch = m.fetchID, m.fetchEpoch
	for _, p := range allPartitions {
		if m.fetchEpoch == 0 || m.told[p] != m.position[p] {
			req.AddPartition([]byte(p.topic), m.broker.id(p), p.index).FetchOffset, m.told[p] = m.position[p], m.position[p]
		}
	}
	var resp fetch.Response
	m.ask(&req, m.fetchVersion, &resp)
	if m.fetchID, m.fetchEpoch = resp.SessionID(), m.fetchEpoch+1; m.fetchID == 0 {
		m.fetchEpoch = 0
	}
	if resp.ErrorCode() == fastcodec.CodeFetchSessionIDNotFound && req.SessionEpoch > 0 {
		return
	}
	for result := range resp.Partitions() {
		if p := m.broker.partition(result.Topic(), result.TopicID(), result.Partition()); result.ErrorCode() == 0 {
			if m.position[p] = result.HighWatermark(); m.denies(p.topic) {
				m.t.Fatalf("%v is revoked, but was fetched", p)
			}
		}
	}
	for _, p := range allPartitions {
		if !m.denies(p.topic) && m.position[p] != m.broker.end[p] {
			m.t.Fatalf("%v: fetched %d of %d records", p, m.position[p], m.broker.end[p])
		}
	}
}

// heartbeat expects that the member has what the broker has assigned to it.
func (m *member) heartbeat() {
	req := consumergroupheartbeat.NewRequestData()
	if req.GroupID, req.MemberID, req.MemberEpoch = []byte("g"), []byte("m"), m.memberEpoch; !m.reported {
		req.Topics, m.reported = m.owned, true
	}
	var resp consumergroupheartbeat.Response
	var data consumergroupheartbeat.ResponseData
	m.ask(&req, 1, &resp)
	if m.continues && m.policy == "Authorize" { // the only one that hides topics and allows regular expressions
		if resp.ErrorCode() != fastcodec.CodeNotCoordinator {
			m.t.Fatalf("first heartbeat of a connection: %v", resp.ErrorCode())
		}
		m.ask(&req, 1, &resp)
	}
	m.continues = false
	if resp.CopyTo(&data); data.Assignment != nil {
		m.owned, m.reported = nil, false
		for _, t := range data.Assignment.Topics {
			m.owned = append(m.owned, consumergroupheartbeat.RequestTopicData{TopicID: t.TopicID, Partitions: t.Partitions})
		}
	}
	var owned []partition
	for _, t := range m.owned {
		for _, index := range t.Partitions {
			owned = append(owned, m.broker.partition(nil, t.TopicID, index))
		}
	}
	if m.memberEpoch = data.MemberEpoch; data.ErrorCode != 0 || !slices.Equal(owned, m.broker.assignment) {
		m.t.Fatalf("heartbeat: %v, the member has %v of %v", data.ErrorCode, owned, m.broker.assignment)
	}
}
