// Share consumers that are slowed down, and groups that are kept from a topic, because records are refused.
//
// A broker counts each delivery of a record, also one that the proxy withholds. After a few, it gives
// the record up, along with the valid ones beside it. So the group's requests must stop reaching it.

package proxy

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// stoppedShares holds the stops of a Proxy. Its zero value is ready.
//
// Clients choose the groups, so there are two generations of limited size. A stop that is asked for
// moves to the recent one, and only those of absent groups are forgotten. That costs them one more delivery.
type stoppedShares struct {
	used          atomic.Bool // a group has ever been stopped
	mu            sync.Mutex
	recent, older map[groupTopic]shareStop
}

// stopsMost is the size of a generation. Both together take about 10 MB.
const stopsMost = 50_000

type groupTopic struct {
	group uint64 // see shareSession
	topic fastcodec.UUID
}

// shareStop says why and how long a group is stopped.
type shareStop struct {
	code  fastcodec.ErrorCode
	until time.Time // zero means until the proxy restarts
}

func (a shareStop) outlasts(b shareStop) bool {
	return a.until.IsZero() || !b.until.IsZero() && a.until.After(b.until)
}

// lastDelivery is the default of share.delivery.count.limit. After it, brokers give a record up.
const lastDelivery = 5

// sharePause returns how long a code stops a group if records are withheld at a repeated delivery,
// or 0 for a stop without an end.
func sharePause(code fastcodec.ErrorCode, delivery int16) time.Duration {
	switch {
	case !code.Retriable() || delivery > 3:
		return 0
	case delivery == 3:
		return 10 * time.Minute
	}
	return time.Minute
}

// add stops a group for a pause, unless it is stopped for longer.
func (all *stoppedShares) add(key groupTopic, code fastcodec.ErrorCode, pause time.Duration) {
	stop := shareStop{code: code}
	if pause > 0 {
		stop.until = time.Now().Add(pause)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if old, ok := all.find(key); !ok || !old.outlasts(stop) {
		all.put(key, stop)
	}
	all.used.Store(true)
}

// code returns the code that a group gets for a topic, or 0.
func (all *stoppedShares) code(key groupTopic) fastcodec.ErrorCode {
	all.mu.Lock()
	defer all.mu.Unlock()
	if stop, _ := all.find(key); stop.until.IsZero() || time.Until(stop.until) > 0 {
		return stop.code
	}
	return 0
}

// find returns a stop, and moves it to the recent generation. The caller holds mu, as for put.
func (all *stoppedShares) find(key groupTopic) (stop shareStop, ok bool) {
	if stop, ok = all.recent[key]; ok {
		return stop, true
	}
	if stop, ok = all.older[key]; ok {
		all.put(key, stop)
	}
	return stop, ok
}

func (all *stoppedShares) put(key groupTopic, stop shareStop) {
	if all.recent == nil || len(all.recent) >= stopsMost {
		all.older, all.recent = all.recent, make(map[groupTopic]shareStop)
	}
	all.recent[key] = stop
}

// refuse notes the group of a ShareFetch in its session, and refuses the topics for which it is stopped.
func (all *stoppedShares) refuse(r *Request, session *shareSession) {
	s := r.session
	head, _ := readShareHead(r.body()) // bindShareMember reports an error
	// Two tenants can have the same name for different groups.
	edit, _ := s.requestFunc(layout.Name{Entity: layout.EntityGroup})
	session.group = maphash.Bytes(topicSeed, s.ids.edited(edit, head.group))
	if !all.used.Load() {
		return
	}
	r.Reason("the proxy has refused records of this topic repeatedly")
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode { return all.code(groupTopic{session.group, n.ID}) })
	r.withoutRefusedNames()
}

// Share consumers repeat a ShareFetch as soon as it is answered, also after an error. They rely on the
// broker's wait for records. A refusal comes without that wait, so the next request makes up for it.

// sharePace keeps the refused share consumers of a connection from spinning.
type sharePace struct {
	due     time.Time // when a broker without records would answer the latest ShareFetch
	refused bool      // the proxy has given that request an error, and no records
}

// sharePauseMost is the default of fetch.max.wait.ms. A longer pause could add up with the broker's wait to a timeout.
const sharePauseMost = 500 * time.Millisecond

// admit returns how long a new ShareFetch still has to wait. If that is 0, it becomes the latest one.
func (p *sharePace) admit(body []byte) time.Duration {
	now := time.Now()
	if p.refused && now.Before(p.due) {
		return p.due.Sub(now)
	}
	*p = sharePace{due: now.Add(min(shareMaxWait(body), sharePauseMost))}
	return 0
}

// shareMaxWait returns the MaxWaitMs of a ShareFetch, or 0 if it is malformed.
func shareMaxWait(body []byte) time.Duration {
	head, err := readShareHead(body)
	at := head.end + 4 // ShareSessionEpoch
	if err != nil || len(body) < at+4 {
		return 0
	}
	return time.Duration(int32(binary.BigEndian.Uint32(body[at:]))) * time.Millisecond
}

// noteWithheld logs records that a share group has been kept from. If they have been delivered before, it
// stops the group.
func (s *Session) noteWithheld(w withheldShare) {
	topic, _ := s.lookups.name(s.proxy, w.topic)
	topic = cmp.Or(topic, w.topic.String())
	text := "records withheld from a share group"
	outlook := fmt.Sprintf("the broker offers them again only if share.delivery.count.limit (default %d) is above %d", lastDelivery, w.delivery)
	// A topic that is denied or has no name is refused in the next request anyway.
	code, session := cmp.Or(w.code, fastcodec.ErrorCode(s.handlerRecords.watcher.Withheld)), s.shares.latest
	if w.delivery > 1 && code != 0 && code != fastcodec.CodeUnknownTopicID && session != nil && session.isForwarded(w.topic, w.partition) {
		pause := sharePause(code, w.delivery)
		s.proxy.stoppedShares.add(groupTopic{session.group, w.topic}, code, pause)
		duration := "until the proxy restarts"
		if pause > 0 {
			duration = fmt.Sprint("for ", pause)
		}
		text = "share group stopped"
		outlook = fmt.Sprintf("%s; the group gets %v for this topic %s", outlook, code, duration)
	}
	if w.delivery >= lastDelivery {
		text = "records lost to a share group"
	}
	s.warnOfTopic(topic, text, fmt.Errorf("topic %s, partition %d: %d records from offset %d count as delivered: %s", topic, w.partition, w.count, w.offset, outlook))
}
