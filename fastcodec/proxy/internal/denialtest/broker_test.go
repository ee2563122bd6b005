// Package denialtest checks that no way to deny a topic gives a client more than Kafka's ACLs would.
// Its tests use only the public API, and check what a client gets or what a broker is made to do.
package denialtest

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

var (
	openID, secretID = fastcodec.UUID{Hi: 7, Lo: 1}, fastcodec.UUID{Hi: 7, Lo: 2}
	topics           = map[fastcodec.UUID]string{openID: "a.open", secretID: "a.secret"}
)

// broker keeps sessions as Kafka 4.4 does, and serves a connection's requests one at a time.
// Only the secret topic has records.
type broker struct {
	t      *testing.T
	denied atomic.Bool

	mu       sync.Mutex
	written  chan struct{} // closed at the next write
	end      int64         // of the secret topic
	fetches  map[int32]map[fastcodec.UUID]int64
	shares   map[string]*shareSession
	acquired int                // responses with acquired records
	got      []fastcodec.APIKey // of the clients' other requests
	bodies   []byte             // of those
}

type shareSession struct {
	epoch  int32
	topics map[fastcodec.UUID]bool
}

// withBroker runs a subtest with a new broker and a fake clock.
func withBroker(t *testing.T, name string, f func(*testing.T, *broker)) {
	t.Run(name, func(t *testing.T) {
		defer slog.SetDefault(slog.Default())
		slog.SetDefault(slog.New(slog.DiscardHandler))
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(time.Minute) }) // for the proxy's timers
			f(t, &broker{t: t, written: make(chan struct{}), fetches: map[int32]map[fastcodec.UUID]int64{}, shares: map[string]*shareSession{}})
		})
	})
}

// write appends a record to the secret topic, and waits until the waiting requests are answered.
func (k *broker) write() {
	k.mu.Lock()
	k.end++
	close(k.written)
	k.written = make(chan struct{})
	k.mu.Unlock()
	synctest.Wait()
}

func secretBatch() []byte {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	b.Append(0, nil, []byte("SALARY"))
	batch, _ := b.Finish()
	return batch
}

// framesOf reads ahead, as a socket's buffer does.
func framesOf(c net.Conn) chan []byte {
	frames := make(chan []byte, 1000)
	go func() {
		defer close(frames)
		for size := make([]byte, 4); ; {
			if _, err := io.ReadFull(c, size); err != nil {
				return
			}
			b := make([]byte, binary.BigEndian.Uint32(size))
			if _, err := io.ReadFull(c, b); err != nil {
				return
			}
			frames <- b
		}
	}()
	return frames
}

func (k *broker) serve(c net.Conn) {
	for frame := range framesOf(c) {
		h, body, _ := fastcodec.ParseRequest(frame)
		k.mu.Lock()
		answer := k.answer(h.Key(), h.Version(), body)
		k.mu.Unlock()
		out, err := fastcodec.AppendResponse(nil, h.Reply(), answer)
		if err != nil {
			panic(err)
		}
		c.Write(out)
	}
}

func (k *broker) check(err error) {
	if err != nil {
		k.t.Errorf("at the broker: %v", err)
	}
}

func (k *broker) answer(key fastcodec.APIKey, v int16, body []byte) fastcodec.Appender {
	switch key {
	case fastcodec.Metadata:
		a := metadata.NewResponseData()
		a.Brokers = []metadata.ResponseBrokerData{{NodeID: 1, Host: []byte("broker"), Port: 1}}
		for id, name := range topics {
			topic := metadata.NewResponseTopicData()
			topic.Topic, topic.TopicID = []byte(name), id
			a.Topics = append(a.Topics, topic)
		}
		return &a
	case fastcodec.DescribeConfigs:
		return &describeconfigs.ResponseData{}
	case fastcodec.Fetch:
		return k.fetch(v, body)
	case fastcodec.ShareFetch:
		return k.shareFetch(v, body)
	case fastcodec.ShareAcknowledge:
		var q shareacknowledge.Request
		k.check(q.Parse(body, v))
		if s := k.shares[string(q.GroupID())+" "+string(q.MemberID())]; s != nil && s.epoch == q.ShareSessionEpoch() {
			s.epoch++
			return &shareacknowledge.ResponseData{}
		}
		return &shareacknowledge.ResponseData{ErrorCode: fastcodec.CodeShareSessionNotFound}
	}
	k.got, k.bodies = append(k.got, key), append(k.bodies, body...)
	m, _ := layout.For(key, true, v)
	return new(fastcodec.Raw(m.AppendSmallest(nil)))
}

func (k *broker) fetch(v int16, body []byte) fastcodec.Appender {
	var q fetch.Request
	k.check(q.Parse(body, v))
	a, offsets := fetch.NewResponseData(), map[fastcodec.UUID]int64{}
	if epoch := q.SessionEpoch(); epoch == 0 {
		a.SessionID = int32(len(k.fetches) + 1)
		k.fetches[a.SessionID] = offsets
	} else if epoch > 0 {
		if a.SessionID, offsets = q.SessionID(), k.fetches[q.SessionID()]; offsets == nil {
			a.SessionID, a.ErrorCode = 0, fastcodec.CodeFetchSessionIDNotFound
			return &a
		}
	}
	for p := range q.Partitions() {
		if p.TopicID() == secretID || string(p.Topic()) == topics[secretID] {
			offsets[secretID] = p.FetchOffset()
		}
	}
	offset, has := offsets[secretID]
	for has && offset >= k.end && q.MaxWaitMs() > 0 && k.t.Context().Err() == nil {
		written := k.written
		k.mu.Unlock()
		select {
		case <-written:
		case <-k.t.Context().Done():
		}
		k.mu.Lock()
	}
	if has && offset < k.end {
		a.AddPartition([]byte(topics[secretID]), secretID, 0).Records = secretBatch()
	}
	return &a
}

func (k *broker) shareFetch(v int16, body []byte) fastcodec.Appender {
	var q sharefetch.Request
	k.check(q.Parse(body, v))
	a, member := sharefetch.NewResponseData(), string(q.GroupID())+" "+string(q.MemberID())
	s, epoch := k.shares[member], q.ShareSessionEpoch()
	switch {
	case epoch == 0:
		for p := range q.Partitions() {
			if p.AcknowledgementBatches().Len() > 0 {
				a.ErrorCode = fastcodec.CodeInvalidRequest // and the old session stays
				return &a
			}
		}
		s = &shareSession{topics: map[fastcodec.UUID]bool{}}
		k.shares[member] = s
	case s == nil:
		a.ErrorCode = fastcodec.CodeShareSessionNotFound
		return &a
	case s.epoch != epoch:
		a.ErrorCode = fastcodec.CodeInvalidShareSessionEpoch
		return &a
	}
	s.epoch++
	for p := range q.Partitions() {
		s.topics[p.TopicID()] = true
	}
	for t := range q.ForgottenTopicsData().All() {
		if epoch > 0 { // Kafka ignores the list at epoch 0
			delete(s.topics, t.TopicID())
		}
	}
	if s.topics[secretID] && k.end > 0 {
		p := a.AddPartition(secretID, 0)
		p.Records, p.AcquiredRecords = secretBatch(), []sharefetch.ResponseAcquiredRecordData{{DeliveryCount: 1}}
		k.acquired++
	}
	return &a
}
