package main

import (
	"hash/maphash"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
)

const (
	// roundWait is the wait that each broker gets while none has records. A new record is delayed
	// by up to this time, and an idle consumer costs each broker one request in this time.
	roundWait = 20 * time.Millisecond
	// maxFetchWait bounds the time for which a session goes on asking for a client that has left.
	maxFetchWait = 30 * time.Second
)

type fetchState struct {
	req    fetch.Request
	parts  []fetch.RequestData
	resp   fetch.Response
	merged fetch.ResponseData

	turn       int  // the part that is merged first, and so is the last to be cut by MaxBytes
	redirected bool // a leader has sent this consumer to a follower
}

func (s *session) fetch(h fastcodec.RequestHeader, body []byte) error {
	f := &s.fetched
	if err := f.req.Parse(body, h.Version()); err != nil {
		return err
	}
	if f.req.SessionEpoch() > 0 { // it lists only what has changed, and the router keeps no sessions
		f.merged.Reset()
		f.merged.ErrorCode = fastcodec.CodeFetchSessionIDNotFound
		return s.out.Response(h.Reply(), &f.merged)
	}
	f.parts = resize(f.parts, s.topology)
	splitFetch(f.parts, &f.req, s.leader)
	f.turn++
	if err := s.awaitRecords(); err != nil {
		return err
	}
	return s.out.Response(h.Reply(), &f.merged)
}

// awaitRecords fills s.fetched.merged as soon as all brokers together have MinBytes.
//
// The merge needs every broker's response, and a Fetch can't be cancelled. So if the brokers got
// the client's MaxWaitMs, an idle one would hold back the records of the others. Instead, they are
// asked in rounds: first without a wait, then with roundWait until the client's time is up.
func (s *session) awaitRecords() error {
	f := &s.fetched
	asked := int32(0)
	for n := range f.parts {
		if len(f.parts[n].Topics) > 0 {
			asked++
		}
	}
	begun := time.Now()
	deadline := begun
	if f.req.MinBytes() > 0 {
		deadline = begun.Add(min(time.Duration(f.req.MaxWaitMs())*time.Millisecond, maxFetchWait))
	}
	for wait := time.Duration(0); ; wait = roundWait {
		roundEnd := time.Now().Add(wait)
		if asked == 1 { // this broker holds back no other
			wait = max(time.Until(deadline), 0)
		}
		s.askRound(wait, f.req.MaxBytes()/max(asked, 1))
		r, err := s.mergeRound(begun)
		switch {
		case err != nil:
			return err
		case r.bytes > 0 && r.bytes >= int(f.req.MinBytes()):
			return nil
		case r.urgent:
			time.Sleep(roundWait - time.Since(begun)) // or a consumer that retries at once would spin
			return nil
		case (r.answered || asked == 0) && !time.Now().Before(deadline):
			return nil
		}
		s.fetchLinks.release()
		time.Sleep(time.Until(roundEnd)) // the round may have waited for no broker
	}
}

// splitFetch fills one request per broker, without a fetch session.
func splitFetch(parts []fetch.RequestData, req *fetch.Request, leader leaderFunc) {
	for i := range parts {
		d := &parts[i]
		req.BorrowTo(d)
		d.Topics = d.Topics[:0]
		d.SessionID, d.SessionEpoch, d.ForgottenTopicsData = 0, -1, d.ForgottenTopicsData[:0]
	}
	for p := range req.Partitions() {
		parts[leader(p.Topic(), p.TopicID(), p.Partition())].AddPartitionOf(p)
	}
}

// askRound sends the parts, and waits for the brokers that usually answer in time.
//
// A slow broker's response may arrive during a later request. The consumer then still asks for the
// same offsets, so that request uses it. Otherwise the broker's records would never get through.
func (s *session) askRound(wait time.Duration, maxBytes int32) {
	f := &s.fetched
	s.fetchLinks.collect()
	for n := range f.parts {
		part, l := &f.parts[n], s.fetchLinks.link(n)
		if len(part.Topics) == 0 {
			continue
		}
		sum := fingerprint(part, s.header.Version)
		if l.busy || l.held && l.fingerprint == sum {
			l.current = l.fingerprint == sum
			continue
		}
		part.MaxWaitMs = int32((wait + time.Millisecond - 1).Milliseconds())
		part.MaxBytes = max(maxBytes, 1)
		if f.redirected {
			part.RackID = nil
		}
		slow := l.late()
		s.fetchLinks.send(n, &s.header, part, wait+s.cluster.timeouts.records)
		l.fingerprint, l.awaited = sum, l.awaited && !slow
	}
	s.fetchLinks.wait()
}

// A round is what mergeRound has found.
type round struct {
	bytes    int  // of records
	answered bool // some part has a response or has failed
	urgent   bool // there is an error, or a response that would take long to get again
}

// mergeRound fills s.fetched.merged for the request that began at the given time.
func (s *session) mergeRound(begun time.Time) (r round, err error) {
	f := &s.fetched
	f.merged.Reset()
	for i := range f.parts {
		n := (f.turn + i) % len(f.parts)
		part, l := &f.parts[n], s.fetchLinks.link(n)
		if len(part.Topics) == 0 {
			continue
		}
		waiting := n >= firstBroker && (l.busy || !l.current) && time.Since(l.due) < s.cluster.timeouts.response
		if !waiting {
			if err := s.receive(s.fetchLinks, n, part, &f.resp); err != nil {
				return r, err
			}
			f.merged.ThrottleTimeMs = max(f.merged.ThrottleTimeMs, f.resp.ThrottleTimeMs())
			r.answered = true
			r.urgent = r.urgent || f.resp.ThrottleTimeMs() > 0 || l.answered() && l.late() && l.ended.After(begun)
		}
		// A broker that throttles, or refuses the whole request, lists no partitions. The merged
		// response needs them all, or Java's consumer ignores it.
		silent := waiting || f.resp.Topics().Len() == 0 && f.resp.ErrorCode() == fastcodec.CodeNone
		if silent || f.resp.Topics().Len() == 0 {
			if err := refuse(&f.resp, part, s.header.Version, fastcodec.CodeNotLeaderOrFollower); err != nil {
				return r, err
			}
		}
		for p := range f.resp.Partitions() {
			added := f.merged.AddPartitionOf(p)
			if silent {
				added.ErrorCode = fastcodec.CodeNone // no records yet, and an unknown high watermark
			}
			f.adapt(added, &r)
		}
	}
	return r, nil
}

// adapt makes a partition of a broker's response one of the virtual broker's, and counts it in r.
func (f *fetchState) adapt(p *fetch.ResponsePartitionData, r *round) {
	p.CurrentLeader = fetch.NewResponseCurrentLeaderData() // the client doesn't know that broker
	if p.PreferredReadReplica >= 0 {
		// The leader sends no records to a consumer that has a follower in its rack. The consumer
		// can't go there, so later parts name no rack.
		p.PreferredReadReplica, f.redirected = -1, true
	}
	// Each broker may exceed its share of MaxBytes with its first batch, but a response may do so
	// only once.
	if r.bytes > 0 && r.bytes+len(p.Records) > int(f.req.MaxBytes()) {
		p.Records = p.Records[:0]
	}
	r.bytes += len(p.Records)
	r.urgent = r.urgent || p.ErrorCode != fastcodec.CodeNone || p.DivergingEpoch.Epoch >= 0
}

var seed = maphash.MakeSeed()

// fingerprint returns a hash of what a part asks for. It doesn't depend on the order of the
// partitions, which consumers rotate.
func fingerprint(part *fetch.RequestData, version int16) uint64 {
	type position struct {
		topic                   uint64
		id                      fastcodec.UUID
		offset                  int64
		partition, leader, last int32
	}
	sum := maphash.Comparable(seed, [2]int16{version, int16(part.IsolationLevel)})
	for _, t := range part.Topics {
		topic := maphash.Bytes(seed, t.Topic)
		for _, p := range t.Partitions {
			sum += maphash.Comparable(seed, position{topic, t.TopicID, p.FetchOffset, p.Partition, p.CurrentLeaderEpoch, p.LastFetchedEpoch})
		}
	}
	return sum
}
