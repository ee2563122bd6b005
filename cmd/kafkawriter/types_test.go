package main

import (
	"slices"
	"strings"
	"testing"
)

// identifiers lists by type the fields that a named integer may supply. Users' packages depend on
// each of them, so add to it, but never remove anything.
var identifiers = map[string][]string{
	"int16": strings.Fields(`OngoingTxnProducerEpoch ProducerEpoch`),
	"int32": strings.Fields(`AssignmentEpoch BrokerID CandidateEpoch CandidateID CommittedLeaderEpoch ControllerEpoch
		ControllerID CoordinatorEpoch CurrentLeaderEpoch EndpointInformationEpoch Epoch GenerationID
		GenerationIDOrMemberEpoch GroupEpoch ID LastFetchedEpoch LastOffsetEpoch Leader LeaderEpoch LeaderID
		MemberEpoch NodeID Partition PartitionEpoch PreferredReadReplica ProducerEpoch ReplicaID
		SessionEpoch SessionID ShareSessionEpoch StateEpoch SubscriptionID TopologyEpoch VoterID`),
	"int64": strings.Fields(`BaseOffset BrokerEpoch CommittedOffset CurrentMetadataOffset CurrentTxnStartOffset EndOffset
		FetchOffset FinalizedFeaturesEpoch FirstOffset HighWatermark LastOffset LastStableOffset
		LogEndOffset LogStartOffset LowWatermark Offset OngoingTxnProducerID PreviousBrokerEpoch ProducerID
		ProducerIDStart ReplicaEpoch StartOffset`),
	"[]int16": strings.Fields(`RepartitionSourceTopics SourceTopicRegex SourceTopics`),
	"[]int32": strings.Fields(`AddingReplicas BrokerIDs EligibleLeaderReplicas Isr IsrNodes LastKnownElr NewIsr OfflineReplicas
		Partitions PreferredSuccessors RemovingReplicas ReplicaNodes Replicas`),
	"[]int64": strings.Fields(`ProducerIDFilters`),
}

func TestIdentifiersAreListed(t *testing.T) {
	for _, m := range must(messages()) {
		for _, s := range append(m.Structs, m.Root) {
			for _, f := range s.Fields {
				typ := f.Type.String()
				if !strings.Contains(typ, "int") {
					continue
				}
				if f.Array {
					typ = "[]" + typ
				}
				if listed := slices.Contains(identifiers[typ], f.GoName); listed != isIdentifier(f) {
					t.Errorf("%s.%s %s of %s: listed is %t, but the command disagrees", s.GoName, f.GoName, typ, m.Name, listed)
				}
			}
		}
	}
}
