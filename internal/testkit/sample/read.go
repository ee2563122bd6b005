package sample

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// The functions below read every field of a message and return a sum of the values: numbers
// as they are, the length and last byte of strings, and UUIDs as two numbers. The benchmarks
// compare it with the sum that another codec reads.

// ReadQuorum reads a DescribeQuorum response.
func ReadQuorum(m *describequorum.Response) uint64 {
	sum := uint64(m.ErrorCode()) + sumText(m.ErrorMessage())
	for t := range m.Topics().All() {
		sum += quorumTopic(t)
	}
	for n := range m.Nodes().All() {
		sum += quorumNode(n)
	}
	return sum
}

func quorumTopic(t describequorum.ResponseTopic) uint64 {
	sum := sumText(t.Topic())
	for p := range t.Partitions().All() {
		sum += quorumPartition(p)
	}
	return sum
}

func quorumPartition(p describequorum.ResponsePartition) uint64 {
	sum := uint64(p.Partition()) + uint64(p.ErrorCode()) + sumText(p.ErrorMessage()) +
		uint64(p.LeaderID()) + uint64(p.LeaderEpoch()) + uint64(p.HighWatermark())
	for v := range p.CurrentVoters().All() {
		sum += quorumReplica(v)
	}
	for o := range p.Observers().All() {
		sum += quorumReplica(o)
	}
	return sum
}

func quorumReplica(r describequorum.ResponseReplicaState) uint64 {
	return uint64(r.ReplicaID()) + sumUUID(r.ReplicaDirectoryID()) + uint64(r.LogEndOffset()) +
		uint64(r.LastFetchTimestamp()) + uint64(r.LastCaughtUpTimestamp())
}

func quorumNode(n describequorum.ResponseNode) uint64 {
	sum := uint64(n.NodeID())
	for l := range n.Listeners().All() {
		sum += sumText(l.Name()) + sumText(l.Host()) + uint64(l.Port())
	}
	return sum
}

// ReadMetadata reads a Metadata response.
func ReadMetadata(m *metadata.Response) uint64 {
	sum := uint64(m.ThrottleTimeMs()) + sumText(m.ClusterID()) + uint64(m.ControllerID()) +
		uint64(m.ClusterAuthorizedOperations()) + uint64(m.ErrorCode())
	for b := range m.Brokers().All() {
		sum += uint64(b.NodeID()) + sumText(b.Host()) + uint64(b.Port()) + sumText(b.Rack())
	}
	for t := range m.Topics().All() {
		sum += metadataTopic(t)
	}
	return sum
}

func metadataTopic(t metadata.ResponseTopic) uint64 {
	sum := uint64(t.ErrorCode()) + sumText(t.Topic()) + sumUUID(t.TopicID()) + uint64(t.TopicAuthorizedOperations())
	if t.IsInternal() {
		sum++
	}
	for p := range t.Partitions().All() {
		sum += metadataPartition(p)
	}
	return sum
}

func metadataPartition(p metadata.ResponsePartition) uint64 {
	sum := uint64(p.ErrorCode()) + uint64(p.Partition()) + uint64(p.LeaderID()) + uint64(p.LeaderEpoch())
	for n := range p.ReplicaNodes().All() {
		sum += uint64(n)
	}
	for n := range p.IsrNodes().All() {
		sum += uint64(n)
	}
	for n := range p.OfflineReplicas().All() {
		sum += uint64(n)
	}
	return sum
}

func sumText(s []byte) uint64 {
	if len(s) == 0 {
		return 0
	}
	return uint64(len(s)) + uint64(s[len(s)-1])
}

func sumUUID(u fastcodec.UUID) uint64 { return u.Hi + u.Lo }
