// This file contains decisions that people made: without them, the importer would fail.

package main

import "github.com/kafkawire/kafkawire/internal/schema"

// rename is a field or message that a later release has renamed. path contains the new
// names; "" means the message itself.
type rename struct {
	message, path, old string
	keepGoName         bool // keep the Go name, because the meaning is the same
}

var decidedRenames = []rename{
	{"TxnOffsetCommitRequest", "GenerationIdOrMemberEpoch", "GenerationId", true},
	{"VoteRequest", "Topics[].Partitions[].ReplicaEpoch", "CandidateEpoch", true},
	{"VoteRequest", "Topics[].Partitions[].ReplicaId", "CandidateId", true},
	{"VoteRequest", "Topics[].Partitions[].ReplicaDirectoryId", "CandidateDirectoryId", true},
	// The old name now belongs to a new field with a different type.
	{"StreamsGroupHeartbeatResponse", "AcceptableRecoveryLagLegacy", "AcceptableRecoveryLag", false},
	// Kafka renamed the API when it extended it to other resources than client metrics.
	{"ListConfigResourcesRequest", "", "ListClientMetricsResourcesRequest", false},
	{"ListConfigResourcesResponse", "", "ListClientMetricsResourcesResponse", false},
	{"ListConfigResourcesResponse", "ConfigResources[]", "ClientMetricsResources", false},
	{"ListConfigResourcesResponse", "ConfigResources[].ResourceName", "Name", false},
}

// conflict is a version that two releases encode differently.
type conflict struct {
	message string
	version int16
}

// decidedConflicts lists the conflicts in which the latest release is right, because the
// version was not yet stable in the older one.
var decidedConflicts = []conflict{
	{"ReadShareGroupStateSummaryResponse", 0},
}

// topics maps Kafka's artifacts to the internal topic whose records they define.
var topics = map[string]string{
	"kafka-group-coordinator": "__consumer_offsets", "kafka-transaction-coordinator": "__transaction_state",
	"kafka-share-coordinator": "__share_group_state", "kafka-metadata": "__cluster_metadata",
	"kafka-storage": "__remote_log_metadata",
}

// schemaFolders lists the folders in which jars have their schemas.
var schemaFolders = []string{"common/message/", "common/metadata/", "message/"}

// ignoredKeywords lists keywords that affect neither the encoding nor names.
var ignoredKeywords = []string{"about", "deprecatedVersions", "zeroCopy"}

// headerExceptions lists header versions that only the code of Kafka's generator contains.
var headerExceptions = map[string]schema.HeaderRange{
	"ControlledShutdownRequest": {Versions: schema.Versions{Min: 0, Max: 0}, Header: 0},
	// A client must understand this response before it knows which versions the server supports.
	"ApiVersionsResponse": {Versions: schema.Versions{Min: 0, Max: schema.Forever}, Header: 0},
}

// entityKinds maps Kafka's entity types to those of the notation.
var entityKinds = map[string]string{
	"topicName": "topic", "groupId": "group", "transactionalId": "transaction",
	"producerId": "producer", "brokerId": "broker",
}
