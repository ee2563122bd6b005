package main

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/listoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetforleaderepoch"
)

type listOffsetsState struct {
	req    listoffsets.Request
	parts  []listoffsets.RequestData
	resp   listoffsets.Response
	merged listoffsets.ResponseData
}

func (s *session) listOffsets(h fastcodec.RequestHeader, body []byte) error {
	o := &s.listed
	if err := o.req.Parse(body, h.Version()); err != nil {
		return err
	}
	o.parts = resize(o.parts, s.topology)
	defer reset(o.parts, &o.req, &o.resp, &o.merged)
	splitListOffsets(o.parts, &o.req, s.leader)
	for n := range o.parts {
		if len(o.parts[n].Topics) > 0 {
			s.links.send(n, &s.header, &o.parts[n], s.cluster.timeouts.response)
		}
	}
	s.links.wait()

	o.merged.Reset()
	for n := range o.parts {
		if len(o.parts[n].Topics) == 0 {
			continue
		}
		if err := s.receive(s.links, n, &o.parts[n], &o.resp); err != nil {
			return err
		}
		o.merged.ThrottleTimeMs = max(o.merged.ThrottleTimeMs, o.resp.ThrottleTimeMs())
		for p := range o.resp.Partitions() {
			o.merged.AddPartitionOf(p)
		}
	}
	return s.out.Response(h.Reply(), &o.merged)
}

// splitListOffsets fills one request per broker.
func splitListOffsets(parts []listoffsets.RequestData, req *listoffsets.Request, leader leaderFunc) {
	for i := range parts {
		d := &parts[i]
		req.BorrowTo(d) // keeps every top-level field, such as ReplicaID and IsolationLevel
		d.Topics = d.Topics[:0]
	}
	for p := range req.Partitions() {
		parts[leader(p.Topic(), fastcodec.UUID{}, p.Partition())].AddPartitionOf(p)
	}
}

type epochsState struct {
	req    offsetforleaderepoch.Request
	parts  []offsetforleaderepoch.RequestData
	resp   offsetforleaderepoch.Response
	merged offsetforleaderepoch.ResponseData
}

// offsetForLeaderEpoch serves the request with which a consumer checks its position after a leader
// has moved.
func (s *session) offsetForLeaderEpoch(h fastcodec.RequestHeader, body []byte) error {
	e := &s.epochs
	if err := e.req.Parse(body, h.Version()); err != nil {
		return err
	}
	e.parts = resize(e.parts, s.topology)
	defer reset(e.parts, &e.req, &e.resp, &e.merged)
	for n := range e.parts {
		e.req.BorrowTo(&e.parts[n])
		e.parts[n].Topics = e.parts[n].Topics[:0]
	}
	for p := range e.req.Partitions() {
		e.parts[s.leader(p.Topic(), fastcodec.UUID{}, p.Partition())].AddPartitionOf(p)
	}
	for n := range e.parts {
		if len(e.parts[n].Topics) > 0 {
			s.links.send(n, &s.header, &e.parts[n], s.cluster.timeouts.response)
		}
	}
	s.links.wait()

	e.merged.Reset()
	for n := range e.parts {
		if len(e.parts[n].Topics) == 0 {
			continue
		}
		if err := s.receive(s.links, n, &e.parts[n], &e.resp); err != nil {
			return err
		}
		e.merged.ThrottleTimeMs = max(e.merged.ThrottleTimeMs, e.resp.ThrottleTimeMs())
		for p := range e.resp.Partitions() {
			e.merged.AddPartitionOf(p)
		}
	}
	return s.out.Response(h.Reply(), &e.merged)
}
