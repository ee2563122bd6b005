package main

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// The partitions and members of these types have a usual form.
const usualTypes = `
type listed struct {
	_      struct{} 'kafka:"ThrottleTimeMs Brokers ClusterID ControllerID ClusterAuthorizedOperations ErrorCode"'
	Topics []struct {
		_          struct{} 'kafka:"ErrorCode Topic TopicID IsInternal TopicAuthorizedOperations"'
		Partitions []struct {
			_        struct{} 'kafka:"ErrorCode LeaderID LeaderEpoch"'
			Index    int32    'kafka:"Partition"'
			Replicas []int32  'kafka:"ReplicaNodes"'
			InSync   []int32  'kafka:"IsrNodes"'
			Offline  []int32  'kafka:"OfflineReplicas"'
		} 'kafka:"Partitions"'
	} 'kafka:"Topics"'
}

type fetched struct {
	_      struct{} 'kafka:"ThrottleTimeMs ErrorCode SessionID NodeEndpoints"'
	Topics []struct {
		_          struct{} 'kafka:"Topic TopicID"'
		Partitions []struct {
			_       struct{} 'kafka:"Partition ErrorCode HighWatermark LastStableOffset LogStartOffset DivergingEpoch CurrentLeader SnapshotID PreferredReadReplica"'
			Records []byte   'kafka:"Records"'
			Aborted []struct {
				_ struct{} 'kafka:"ProducerID FirstOffset"'
			} 'kafka:"AbortedTransactions"'
		} 'kafka:"Partitions"'
	} 'kafka:"Topics"'
}

type produced struct {
	_      struct{} 'kafka:"ThrottleTimeMs NodeEndpoints"'
	Topics []struct {
		_          struct{} 'kafka:"Topic TopicID"'
		Partitions []struct {
			_       struct{} 'kafka:"Partition ErrorCode BaseOffset LogAppendTimeMs LogStartOffset RecordErrors CurrentLeader"'
			Message *string  'kafka:"ErrorMessage"'
		} 'kafka:"Partitions"'
	} 'kafka:"Topics"'
}

type joined struct {
	_       struct{} 'kafka:"ThrottleTimeMs ErrorCode GenerationID ProtocolType Leader SkipAssignment MemberID"'
	Name    string   'kafka:"ProtocolName,keepzero"'
	Members []*struct {
		*Member
		Metadata []byte 'kafka:"Metadata"'
	} 'kafka:"Members"'
}

type Member struct {
	ID       string  'kafka:"MemberID"'
	Instance *string 'kafka:"GroupInstanceID"'
}
`

func TestUsualElementsEqualThoseOfTheLibrary(t *testing.T) {
	t.Parallel()
	var u suite
	u.add("listed", side{fastcodec.Metadata, false}, "Sweep(t, r, 1000, 13)")
	u.add("fetched", side{fastcodec.Fetch, false}, "Sweep(t, r, 300, 18)")
	u.add("produced", side{fastcodec.Produce, false}, "Sweep(t, r, 300, 13)")
	u.add("joined", side{fastcodec.JoinGroup, false}, "Sweep(t, r, 300, 9)")
	u.run(t, head+usualTypes)
}
