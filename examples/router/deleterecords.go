package main

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deleterecords"
)

type deleteRecordsState struct {
	req    deleterecords.Request
	parts  []deleterecords.RequestData
	resp   deleterecords.Response
	merged deleterecords.ResponseData
}

// deleteRecords serves the request with which Kafka Streams empties its repartition topics.
// Without it they only grow, and Streams logs no warning.
func (s *session) deleteRecords(h fastcodec.RequestHeader, body []byte) error {
	d := &s.deleted
	if err := d.req.Parse(body, h.Version()); err != nil {
		return err
	}
	d.parts = resize(d.parts, s.topology)
	defer reset(d.parts, &d.req, &d.resp, &d.merged)
	for n := range d.parts {
		d.req.BorrowTo(&d.parts[n])
		d.parts[n].Topics = d.parts[n].Topics[:0]
	}
	for p := range d.req.Partitions() {
		d.parts[s.leader(p.Topic(), fastcodec.UUID{}, p.Partition())].AddPartitionOf(p)
	}
	for n := range d.parts {
		if len(d.parts[n].Topics) > 0 {
			s.links.send(n, &s.header, &d.parts[n], allowedTime(d.req.TimeoutMs()))
		}
	}
	s.links.wait()

	d.merged.Reset()
	for n := range d.parts {
		if len(d.parts[n].Topics) == 0 {
			continue
		}
		if err := s.receive(s.links, n, &d.parts[n], &d.resp); err != nil {
			return err
		}
		d.merged.ThrottleTimeMs = max(d.merged.ThrottleTimeMs, d.resp.ThrottleTimeMs())
		for p := range d.resp.Partitions() {
			d.merged.AddPartitionOf(p)
		}
	}
	return s.out.Response(h.Reply(), &d.merged)
}
