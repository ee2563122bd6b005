package answers

import (
	"github.com/kafkawire/kafkawire/examples/basics"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/arena"
)

// views has the requests that a server parses with kafkawire.
type views struct {
	metadata   metadata.Request
	produce    produce.Request
	fetch      fetch.Request
	listGroups listgroups.Request
	heartbeat  heartbeat.Request
}

// A structServer fills the library's structs, as docs/messages.md does.
type structServer struct {
	*model
	quorum basics.QuorumHandler
	mem    arena.Arena
	req    views
	resp   struct {
		metadata   metadata.ResponseData
		produce    produce.ResponseData
		fetch      fetch.ResponseData
		listGroups listgroups.ResponseData
		heartbeat  heartbeat.ResponseData
	}
}

func (s *structServer) describeQuorum(dst []byte, r *Request) []byte {
	resp, err := s.quorum.Answer(&s.quorums[r.client], r.body, r.version)
	must(err)
	return mustFrame(fastcodec.AppendResponse(dst, r.reply(fastcodec.DescribeQuorum), resp))
}

func (s *structServer) metadata(dst []byte, r *Request) []byte {
	req, resp := &s.req.metadata, &s.resp.metadata
	must(req.Parse(r.body, r.version))
	resp.Reset()
	s.mem.Reset()
	resp.ClusterID, resp.ControllerID = s.mem.Bytes(s.clusterID), s.controller
	for _, b := range s.brokers {
		resp.Brokers = append(resp.Brokers, metadata.ResponseBrokerData{NodeID: b.ID, Host: s.mem.Bytes(b.Host), Port: b.Port})
	}
	for asked := range req.Topics().All() {
		t := metadata.NewResponseTopicData()
		t.Topic = asked.Topic()
		partitions := s.topics[string(t.Topic)]
		t.Partitions = arena.Repeat(&s.mem, metadata.NewResponsePartitionData(), len(partitions))
		for i := range partitions {
			to, p := &t.Partitions[i], &partitions[i]
			to.ErrorCode, to.Partition = p.Code, p.ID
			to.LeaderID, to.LeaderEpoch = p.Leader, p.Epoch
			to.ReplicaNodes, to.IsrNodes = p.Replicas, p.ISR
		}
		resp.Topics = append(resp.Topics, t)
	}
	return mustFrame(fastcodec.AppendResponse(dst, r.reply(fastcodec.Metadata), resp))
}

func (s *structServer) produce(dst []byte, r *Request) []byte {
	req, resp := &s.req.produce, &s.resp.produce
	must(req.Parse(r.body, r.version))
	resp.Reset()
	for t := range req.Topics().All() {
		name := t.Topic()
		partitions := s.topics[string(name)]
		for asked := range t.Partitions().All() {
			p := &partitions[asked.Partition()]
			to := resp.AddPartition(name, fastcodec.UUID{}, p.ID)
			to.BaseOffset, to.LogStartOffset = p.offsetFor(asked.Records()), p.Start
		}
	}
	return mustFrame(fastcodec.AppendResponse(dst, r.reply(fastcodec.Produce), resp))
}

func (s *structServer) fetch(dst []byte, r *Request) []byte {
	req, resp := &s.req.fetch, &s.resp.fetch
	must(req.Parse(r.body, r.version))
	resp.Reset()
	for t := range req.Topics().All() {
		name := t.Topic()
		partitions := s.topics[string(name)]
		for asked := range t.Partitions().All() {
			p := &partitions[asked.Partition()]
			to := resp.AddPartition(name, fastcodec.UUID{}, p.ID)
			to.HighWatermark, to.LastStableOffset, to.LogStartOffset = p.End, p.End, p.Start
			to.Records = p.read(asked.FetchOffset())
		}
	}
	return mustFrame(fastcodec.AppendResponse(dst, r.reply(fastcodec.Fetch), resp))
}

func (s *structServer) listGroups(dst []byte, r *Request) []byte {
	req, resp := &s.req.listGroups, &s.resp.listGroups
	must(req.Parse(r.body, r.version))
	resp.Reset()
	s.mem.Reset()
	for _, g := range s.visibleGroups[r.client] {
		resp.Groups = append(resp.Groups, listgroups.ResponseGroupData{
			GroupID:      s.mem.Bytes(g.ID),
			ProtocolType: s.mem.Bytes(g.ProtocolType),
			GroupState:   s.mem.Bytes(g.State),
			GroupType:    s.mem.Bytes(g.Type),
		})
	}
	return mustFrame(fastcodec.AppendResponse(dst, r.reply(fastcodec.ListGroups), resp))
}

func (s *structServer) heartbeat(dst []byte, r *Request) []byte {
	return mustFrame(fastcodec.AppendResponse(dst, r.reply(fastcodec.Heartbeat), s.answerHeartbeat(r)))
}

func (s *structServer) answerHeartbeat(r *Request) *heartbeat.ResponseData {
	req, resp := &s.req.heartbeat, &s.resp.heartbeat
	must(req.Parse(r.body, r.version))
	resp.Reset()
	resp.ErrorCode = s.groups[string(req.GroupID())].check(req.GenerationID())
	return resp
}
