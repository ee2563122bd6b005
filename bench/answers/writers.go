package answers

import (
	"github.com/kafkawire/kafkawire/examples/writer"
	"github.com/kafkawire/kafkawire/fastcodec"
)

//go:generate go tool kafkawriter metadataAnswer=MetadataResponse produceAnswer=ProduceResponse fetchAnswer=FetchResponse listAnswer=ListGroupsResponse heartbeatAnswer=HeartbeatResponse

// A writerServer writes its own structs, as docs/writers.md does.
type writerServer struct {
	*model
	quorum writer.QuorumHandler
	req    views
	resp   struct {
		metadata   metadataAnswer
		produce    produceAnswer
		fetch      fetchAnswer
		listGroups listAnswer
		heartbeat  heartbeatAnswer
	}

	// The partitions of all topics in a response.
	produced []produced
	fetched  []fetched
}

func (s *writerServer) describeQuorum(dst []byte, r *Request) []byte {
	resp, err := s.quorum.Answer(&s.taggedQuorums[r.client], r.body, r.version)
	must(err)
	return mustFrame(resp.AppendFrame(dst, r.reply(fastcodec.DescribeQuorum)))
}

type metadataAnswer struct {
	_          struct{}            `kafka:"ThrottleTimeMs ClusterAuthorizedOperations"`
	Code       fastcodec.ErrorCode `kafka:"ErrorCode"`
	Brokers    []broker            `kafka:"Brokers"`
	ClusterID  string              `kafka:"ClusterID,keepzero"`
	Controller int32               `kafka:"ControllerID,keepzero"`
	Topics     []metadataTopic     `kafka:"Topics"`
}

type metadataTopic struct {
	_          struct{}            `kafka:"TopicID IsInternal TopicAuthorizedOperations"`
	Code       fastcodec.ErrorCode `kafka:"ErrorCode"`
	Name       []byte              `kafka:"Topic"`
	Partitions []partition         `kafka:"Partitions"`
}

func (s *writerServer) metadata(dst []byte, r *Request) []byte {
	req, resp := &s.req.metadata, &s.resp.metadata
	must(req.Parse(r.body, r.version))
	*resp = metadataAnswer{Brokers: s.brokers, ClusterID: s.clusterID, Controller: s.controller, Topics: resp.Topics[:0]}
	for t := range req.Topics().All() {
		name := t.Topic()
		resp.Topics = append(resp.Topics, metadataTopic{Name: name, Partitions: s.topics[string(name)]})
	}
	return mustFrame(resp.AppendFrame(dst, r.reply(fastcodec.Metadata)))
}

// topicOf has no id, so it serves Produce and Fetch only up to v12.
type topicOf[P produced | fetched] struct {
	_          struct{} `kafka:"TopicID"`
	Name       []byte   `kafka:"Topic"`
	Partitions []P      `kafka:"Partitions"`
}

type produceAnswer struct {
	_      struct{}            `kafka:"ThrottleTimeMs NodeEndpoints"`
	Topics []topicOf[produced] `kafka:"Topics"`
}

type produced struct {
	_      struct{}            `kafka:"LogAppendTimeMs RecordErrors ErrorMessage CurrentLeader"`
	ID     int32               `kafka:"Partition"`
	Code   fastcodec.ErrorCode `kafka:"ErrorCode"`
	Offset int64               `kafka:"BaseOffset"`
	Start  int64               `kafka:"LogStartOffset,keepzero"`
}

func (s *writerServer) produce(dst []byte, r *Request) []byte {
	req, resp := &s.req.produce, &s.resp.produce
	must(req.Parse(r.body, r.version))
	resp.Topics, s.produced = resp.Topics[:0], s.produced[:0]
	for t := range req.Topics().All() {
		name, first := t.Topic(), len(s.produced)
		partitions := s.topics[string(name)]
		for asked := range t.Partitions().All() {
			p := &partitions[asked.Partition()]
			s.produced = append(s.produced, produced{ID: p.ID, Offset: p.offsetFor(asked.Records()), Start: p.Start})
		}
		resp.Topics = append(resp.Topics, topicOf[produced]{Name: name, Partitions: s.produced[first:]})
	}
	return mustFrame(resp.AppendFrame(dst, r.reply(fastcodec.Produce)))
}

type fetchAnswer struct {
	_      struct{}            `kafka:"ThrottleTimeMs SessionID NodeEndpoints"`
	Code   fastcodec.ErrorCode `kafka:"ErrorCode"`
	Topics []topicOf[fetched]  `kafka:"Topics"`
}

type fetched struct {
	_       struct{}            `kafka:"DivergingEpoch CurrentLeader SnapshotID AbortedTransactions PreferredReadReplica"`
	ID      int32               `kafka:"Partition"`
	Code    fastcodec.ErrorCode `kafka:"ErrorCode"`
	End     int64               `kafka:"HighWatermark LastStableOffset,keepzero"`
	Start   int64               `kafka:"LogStartOffset,keepzero"`
	Records []byte              `kafka:"Records"`
}

func (s *writerServer) fetch(dst []byte, r *Request) []byte {
	req, resp := &s.req.fetch, &s.resp.fetch
	must(req.Parse(r.body, r.version))
	resp.Topics, s.fetched = resp.Topics[:0], s.fetched[:0]
	for t := range req.Topics().All() {
		name, first := t.Topic(), len(s.fetched)
		partitions := s.topics[string(name)]
		for asked := range t.Partitions().All() {
			p := &partitions[asked.Partition()]
			s.fetched = append(s.fetched, fetched{ID: p.ID, End: p.End, Start: p.Start, Records: p.read(asked.FetchOffset())})
		}
		resp.Topics = append(resp.Topics, topicOf[fetched]{Name: name, Partitions: s.fetched[first:]})
	}
	return mustFrame(resp.AppendFrame(dst, r.reply(fastcodec.Fetch)))
}

type listAnswer struct {
	_      struct{}            `kafka:"ThrottleTimeMs"`
	Code   fastcodec.ErrorCode `kafka:"ErrorCode"`
	Groups []*group            `kafka:"Groups"`
}

func (s *writerServer) listGroups(dst []byte, r *Request) []byte {
	req, resp := &s.req.listGroups, &s.resp.listGroups
	must(req.Parse(r.body, r.version))
	resp.Groups = s.visibleGroups[r.client]
	return mustFrame(resp.AppendFrame(dst, r.reply(fastcodec.ListGroups)))
}

type heartbeatAnswer struct {
	_    struct{}            `kafka:"ThrottleTimeMs"`
	Code fastcodec.ErrorCode `kafka:"ErrorCode"`
}

func (s *writerServer) heartbeat(dst []byte, r *Request) []byte {
	req, resp := &s.req.heartbeat, &s.resp.heartbeat
	must(req.Parse(r.body, r.version))
	resp.Code = s.groups[string(req.GroupID())].check(req.GenerationID())
	return mustFrame(resp.AppendFrame(dst, r.reply(fastcodec.Heartbeat)))
}
