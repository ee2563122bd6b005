package main

import (
	"log"
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// A leaderFunc returns the index of the part that a partition belongs in. A request has either
// topic or id.
type leaderFunc func(topic []byte, id fastcodec.UUID, partition int32) int

// leader is the session's leaderFunc.
func (s *session) leader(topic []byte, id fastcodec.UUID, partition int32) int {
	n := s.topology.leader(topic, id, partition)
	if (n == unknownPartition || n == unknownTopicID) && !s.refreshed { // it may be new
		s.refreshed = true
		if t := s.cluster.refresh(); len(t.brokers) == len(s.topology.brokers) {
			s.topology = t // it fits the parts that are being filled
		}
		n = s.topology.leader(topic, id, partition)
	}
	return n
}

// resize returns parts with one element for each of the topology's brokers, which only get more.
func resize[T any](parts []T, t *topology) []T {
	return slices.Grow(parts, len(t.brokers)-len(parts))[:len(t.brokers)]
}

// A resetter is a view or a message's struct. It keeps its last frame in memory until its Reset.
type resetter interface{ Reset() }

// reset resets the parts and the other messages of a request, so that an idle session holds no frame.
func reset[T any, P interface {
	*T
	resetter
}](parts []T, others ...resetter) {
	for i := range parts {
		P(&parts[i]).Reset()
	}
	for _, m := range others {
		m.Reset()
	}
}

// allowedTime returns the time that a broker gets for a request with a TimeoutMs. The client may
// give up after TimeoutMs, so the answers of the other brokers must reach it before.
//
// A shorter time would fail healthy brokers: one may enforce a quota, or wait until a frozen follower
// leaves the ISR. A producer without idempotence would then store those records twice.
func allowedTime(timeoutMs int32) time.Duration {
	return max(time.Duration(timeoutMs)*time.Millisecond*3/4, time.Second)
}

// staleLeader has the error codes with which a broker says that the topology may be out of date.
var staleLeader = []fastcodec.ErrorCode{
	fastcodec.CodeNotLeaderOrFollower, fastcodec.CodeLeaderNotAvailable, fastcodec.CodeFencedLeaderEpoch,
	fastcodec.CodeUnknownLeaderEpoch, fastcodec.CodeUnknownTopicOrPartition, fastcodec.CodeUnknownTopicID,
	fastcodec.CodeInconsistentTopicID, fastcodec.CodeReplicaNotAvailable, fastcodec.CodeKafkaStorageError,
}

// receive parses the response to part n into resp. If there is none, resp gets an error for each
// of the part's partitions, by default NOT_LEADER_OR_FOLLOWER, after which clients try again.
//
// The request isn't split again. Leaders change when a broker fails, so a partition would be missing or
// answered twice.
func (s *session) receive(ls *links, n int, part fastcodec.Appender, resp fastcodec.Message) error {
	l := ls.link(n)
	if l.answered() {
		err := resp.Parse(l.body, s.header.Version)
		if err == nil {
			if s.hasCode(l.body, staleLeader) {
				s.cluster.refreshSoon()
			}
			return nil
		}
		log.Printf("broker %s: %v", l.address, err)
	}
	code := fastcodec.CodeNotLeaderOrFollower
	switch {
	case n == unknownPartition:
		code = fastcodec.CodeUnknownTopicOrPartition
	case n == unknownTopicID:
		code = fastcodec.CodeUnknownTopicID
	case s.header.Key == fastcodec.Produce && l.mayHaveArrived():
		code = fastcodec.CodeRequestTimedOut // tells the producer that the records may be stored
	}
	s.cluster.refreshSoon()
	return refuse(resp, part, s.header.Version, code)
}

// refuse parses into resp a response that has code for each partition of part. It works for every
// API, and allocates.
func refuse(resp fastcodec.Message, part fastcodec.Appender, version int16, code fastcodec.ErrorCode) error {
	request, err := part.AppendTo(nil, version)
	if err != nil {
		return err
	}
	body, err := layout.AppendRefusal(nil, part.APIKey(), version, request, code, "")
	if err != nil {
		return err
	}
	return resp.Parse(body, version)
}

// hasCode reports whether a response to the current request has one of the codes, at any level.
func (s *session) hasCode(body []byte, codes []fastcodec.ErrorCode) bool {
	m, err := layout.For(s.header.Key, true, s.header.Version)
	if err != nil {
		return false
	}
	for result, err := range m.ErrorCodes(body) {
		if err == nil && result.Code != fastcodec.CodeNone && slices.Contains(codes, result.Code) {
			return true
		}
	}
	return false
}
