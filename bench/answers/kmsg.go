package answers

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/bench/internal/bykmsg"
	"github.com/kafkawire/kafkawire/examples/basics"
)

// A kmsgServer uses kmsg in its fastest way. It copies no strings, never resets its structs, and
// sets their fields in place. Only UnsafeReadFrom allocates, for nested arrays and nullable strings.
type kmsgServer struct {
	*model
	req struct {
		quorum     kmsg.DescribeQuorumRequest
		metadata   kmsg.MetadataRequest
		produce    kmsg.ProduceRequest
		fetch      kmsg.FetchRequest
		listGroups kmsg.ListGroupsRequest
		heartbeat  kmsg.HeartbeatRequest
	}
	resp struct {
		quorum     kmsg.DescribeQuorumResponse
		metadata   kmsg.MetadataResponse
		produce    kmsg.ProduceResponse
		fetch      kmsg.FetchResponse
		listGroups kmsg.ListGroupsResponse
		heartbeat  kmsg.HeartbeatResponse
	}
}

// appendHeader appends room for the size, and the header of a flexible response.
func appendHeader(dst []byte) []byte { return append(dst, 0, 0, 0, 0, 0, 0, 0, 0, 0) }

// emptyMessage is Kafka's default for the error messages of DescribeQuorum. kmsg's is null.
var emptyMessage string

func (s *kmsgServer) describeQuorum(dst []byte, r *Request) []byte {
	req, resp := &s.req.quorum, &s.resp.quorum
	req.Version, resp.Version = r.version, r.version
	must(req.UnsafeReadFrom(r.body))
	q := &s.quorums[r.client]
	resp.ErrorMessage = &emptyMessage
	resp.Topics = bykmsg.Resize(resp.Topics, len(req.Topics), kmsg.NewDescribeQuorumResponseTopic)
	for i := range req.Topics {
		t, asked := &resp.Topics[i], req.Topics[i].Partitions
		t.Topic = req.Topics[i].Topic
		t.Partitions = bykmsg.Resize(t.Partitions, len(asked), kmsg.NewDescribeQuorumResponseTopicPartition)
		for j := range asked {
			to := &t.Partitions[j]
			to.Partition, to.ErrorMessage = asked[j].Partition, &emptyMessage
			to.LeaderID, to.LeaderEpoch, to.HighWatermark = q.Leader, q.Epoch, q.HighWatermark
			to.CurrentVoters = setReplicas(to.CurrentVoters, q.Voters)
			to.Observers = setReplicas(to.Observers, q.Observers)
		}
	}
	resp.Nodes = bykmsg.Resize(resp.Nodes, len(q.Voters), kmsg.NewDescribeQuorumResponseNode)
	for i := range q.Voters {
		node, voter := &resp.Nodes[i], &q.Voters[i]
		node.NodeID = voter.ID
		node.Listeners = bykmsg.Resize(node.Listeners, len(voter.Listeners), kmsg.NewDescribeQuorumResponseNodeListener)
		for j := range voter.Listeners {
			to, l := &node.Listeners[j], &voter.Listeners[j]
			to.Name, to.Host, to.Port = l.Name, l.Host, l.Port
		}
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

type kmsgReplica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func setReplicas(states []kmsgReplica, replicas []basics.Replica) []kmsgReplica {
	states = bykmsg.Resize(states, len(replicas), kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState)
	for i := range replicas {
		to, r := &states[i], &replicas[i]
		to.ReplicaID, to.LogEndOffset = r.ID, r.End
		to.LastFetchTimestamp, to.LastCaughtUpTimestamp = r.LastFetchMs, r.CaughtUpMs
		to.ReplicaDirectoryID = r.Directory
	}
	return states
}

func (s *kmsgServer) metadata(dst []byte, r *Request) []byte {
	req, resp := &s.req.metadata, &s.resp.metadata
	req.Version, resp.Version = r.version, r.version
	must(req.UnsafeReadFrom(r.body))
	resp.ClusterID, resp.ControllerID = &s.clusterID, s.controller
	resp.Brokers = bykmsg.Resize(resp.Brokers, len(s.brokers), kmsg.NewMetadataResponseBroker)
	for i := range s.brokers {
		to, b := &resp.Brokers[i], &s.brokers[i]
		to.NodeID, to.Host, to.Port = b.ID, b.Host, b.Port
	}
	resp.Topics = bykmsg.Resize(resp.Topics, len(req.Topics), kmsg.NewMetadataResponseTopic)
	for i := range req.Topics {
		t := &resp.Topics[i]
		t.Topic = req.Topics[i].Topic
		partitions := s.topics[*t.Topic]
		t.Partitions = bykmsg.Resize(t.Partitions, len(partitions), kmsg.NewMetadataResponseTopicPartition)
		for j := range partitions {
			to, p := &t.Partitions[j], &partitions[j]
			to.ErrorCode, to.Partition = int16(p.Code), p.ID
			to.Leader, to.LeaderEpoch = p.Leader, p.Epoch
			to.Replicas, to.ISR = p.Replicas, p.ISR
		}
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *kmsgServer) produce(dst []byte, r *Request) []byte {
	req, resp := &s.req.produce, &s.resp.produce
	req.Version, resp.Version = r.version, r.version
	must(req.UnsafeReadFrom(r.body))
	resp.Topics = bykmsg.Resize(resp.Topics, len(req.Topics), kmsg.NewProduceResponseTopic)
	for i := range req.Topics {
		t, asked := &resp.Topics[i], req.Topics[i].Partitions
		t.Topic = req.Topics[i].Topic
		t.Partitions = bykmsg.Resize(t.Partitions, len(asked), kmsg.NewProduceResponseTopicPartition)
		partitions := s.topics[t.Topic]
		for j := range asked {
			to, p := &t.Partitions[j], &partitions[asked[j].Partition]
			to.Partition = p.ID
			to.BaseOffset, to.LogStartOffset = p.offsetFor(asked[j].Records), p.Start
		}
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *kmsgServer) fetch(dst []byte, r *Request) []byte {
	req, resp := &s.req.fetch, &s.resp.fetch
	req.Version, resp.Version = r.version, r.version
	must(req.UnsafeReadFrom(r.body))
	resp.Topics = bykmsg.Resize(resp.Topics, len(req.Topics), kmsg.NewFetchResponseTopic)
	for i := range req.Topics {
		t, asked := &resp.Topics[i], req.Topics[i].Partitions
		t.Topic = req.Topics[i].Topic
		t.Partitions = bykmsg.Resize(t.Partitions, len(asked), newFetchedPartition)
		partitions := s.topics[t.Topic]
		for j := range asked {
			to, p := &t.Partitions[j], &partitions[asked[j].Partition]
			to.Partition = p.ID
			to.HighWatermark, to.LastStableOffset, to.LogStartOffset = p.End, p.End, p.Start
			to.RecordBatches = p.read(asked[j].FetchOffset)
		}
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

// newFetchedPartition returns Kafka's defaults, in which the aborted transactions aren't null.
func newFetchedPartition() kmsg.FetchResponseTopicPartition {
	p := kmsg.NewFetchResponseTopicPartition()
	p.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	return p
}

func (s *kmsgServer) listGroups(dst []byte, r *Request) []byte {
	req, resp := &s.req.listGroups, &s.resp.listGroups
	req.Version, resp.Version = r.version, r.version
	must(req.UnsafeReadFrom(r.body))
	groups := s.visibleGroups[r.client]
	resp.Groups = bykmsg.Resize(resp.Groups, len(groups), kmsg.NewListGroupsResponseGroup)
	for i, g := range groups {
		to := &resp.Groups[i]
		to.Group, to.ProtocolType = g.ID, g.ProtocolType
		to.GroupState, to.GroupType = g.State, g.Type
	}
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}

func (s *kmsgServer) heartbeat(dst []byte, r *Request) []byte {
	req, resp := &s.req.heartbeat, &s.resp.heartbeat
	req.Version, resp.Version = r.version, r.version
	must(req.UnsafeReadFrom(r.body))
	resp.ErrorCode = int16(s.groups[req.Group].check(req.Generation))
	return bykmsg.PatchSize(resp.AppendTo(appendHeader(dst)), len(dst))
}
