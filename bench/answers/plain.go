package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/internal/bykmsg"
	"github.com/kafkawire/kafkawire/examples/basics"
)

// A plainServer uses kmsg in the ordinary way: it makes new structs from the constructors, reads
// with ReadFrom, and appends to arrays. kmsg has no formatter for the header of a response.
type plainServer struct{ *model }

func (s *plainServer) describeQuorum(dst []byte, r *Request) []byte {
	req, resp := kmsg.NewDescribeQuorumRequest(), kmsg.NewDescribeQuorumResponse()
	req.Version, resp.Version = r.version, r.version
	must(req.ReadFrom(r.body))
	q := &s.quorums[r.client]
	resp.ErrorMessage = &emptyMessage
	for i := range req.Topics {
		t := kmsg.NewDescribeQuorumResponseTopic()
		t.Topic = req.Topics[i].Topic
		for _, asked := range req.Topics[i].Partitions {
			to := kmsg.NewDescribeQuorumResponseTopicPartition()
			to.Partition, to.ErrorMessage = asked.Partition, &emptyMessage
			to.LeaderID, to.LeaderEpoch, to.HighWatermark = q.Leader, q.Epoch, q.HighWatermark
			to.CurrentVoters, to.Observers = plainReplicas(q.Voters), plainReplicas(q.Observers)
			t.Partitions = append(t.Partitions, to)
		}
		resp.Topics = append(resp.Topics, t)
	}
	for i := range q.Voters {
		node := kmsg.NewDescribeQuorumResponseNode()
		node.NodeID = q.Voters[i].ID
		for _, l := range q.Voters[i].Listeners {
			to := kmsg.NewDescribeQuorumResponseNodeListener()
			to.Name, to.Host, to.Port = l.Name, l.Host, l.Port
			node.Listeners = append(node.Listeners, to)
		}
		resp.Nodes = append(resp.Nodes, node)
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func plainReplicas(replicas []basics.Replica) (states []kmsgReplica) {
	for i := range replicas {
		to, r := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState(), &replicas[i]
		to.ReplicaID, to.ReplicaDirectoryID, to.LogEndOffset = r.ID, r.Directory, r.End
		to.LastFetchTimestamp, to.LastCaughtUpTimestamp = r.LastFetchMs, r.CaughtUpMs
		states = append(states, to)
	}
	return states
}

func (s *plainServer) metadata(dst []byte, r *Request) []byte {
	req, resp := kmsg.NewMetadataRequest(), kmsg.NewMetadataResponse()
	req.Version, resp.Version = r.version, r.version
	must(req.ReadFrom(r.body))
	resp.ClusterID, resp.ControllerID = &s.clusterID, s.controller
	for _, b := range s.brokers {
		to := kmsg.NewMetadataResponseBroker()
		to.NodeID, to.Host, to.Port = b.ID, b.Host, b.Port
		resp.Brokers = append(resp.Brokers, to)
	}
	for i := range req.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic = req.Topics[i].Topic
		partitions := s.topics[*t.Topic]
		for j := range partitions {
			to, p := kmsg.NewMetadataResponseTopicPartition(), &partitions[j]
			to.ErrorCode, to.Partition = int16(p.Code), p.ID
			to.Leader, to.LeaderEpoch = p.Leader, p.Epoch
			to.Replicas, to.ISR = p.Replicas, p.ISR
			t.Partitions = append(t.Partitions, to)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *plainServer) produce(dst []byte, r *Request) []byte {
	req, resp := kmsg.NewProduceRequest(), kmsg.NewProduceResponse()
	req.Version, resp.Version = r.version, r.version
	must(req.ReadFrom(r.body))
	for i := range req.Topics {
		t, asked := kmsg.NewProduceResponseTopic(), req.Topics[i].Partitions
		t.Topic = req.Topics[i].Topic
		partitions := s.topics[t.Topic]
		for j := range asked {
			to, p := kmsg.NewProduceResponseTopicPartition(), &partitions[asked[j].Partition]
			to.Partition = p.ID
			to.BaseOffset, to.LogStartOffset = p.offsetFor(asked[j].Records), p.Start
			t.Partitions = append(t.Partitions, to)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *plainServer) fetch(dst []byte, r *Request) []byte {
	req, resp := kmsg.NewFetchRequest(), kmsg.NewFetchResponse()
	req.Version, resp.Version = r.version, r.version
	must(req.ReadFrom(r.body))
	for i := range req.Topics {
		t, asked := kmsg.NewFetchResponseTopic(), req.Topics[i].Partitions
		t.Topic = req.Topics[i].Topic
		partitions := s.topics[t.Topic]
		for j := range asked {
			to, p := newFetchedPartition(), &partitions[asked[j].Partition]
			to.Partition = p.ID
			to.HighWatermark, to.LastStableOffset, to.LogStartOffset = p.End, p.End, p.Start
			to.RecordBatches = p.read(asked[j].FetchOffset)
			t.Partitions = append(t.Partitions, to)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *plainServer) listGroups(dst []byte, r *Request) []byte {
	req, resp := kmsg.NewListGroupsRequest(), kmsg.NewListGroupsResponse()
	req.Version, resp.Version = r.version, r.version
	must(req.ReadFrom(r.body))
	for _, g := range s.visibleGroups[r.client] {
		to := kmsg.NewListGroupsResponseGroup()
		to.Group, to.ProtocolType = g.ID, g.ProtocolType
		to.GroupState, to.GroupType = g.State, g.Type
		resp.Groups = append(resp.Groups, to)
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *plainServer) heartbeat(dst []byte, r *Request) []byte {
	req, resp := kmsg.NewHeartbeatRequest(), kmsg.NewHeartbeatResponse()
	req.Version, resp.Version = r.version, r.version
	must(req.ReadFrom(r.body))
	resp.ErrorCode = int16(s.groups[req.Group].check(req.Generation))
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}
