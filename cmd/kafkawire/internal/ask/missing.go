package ask

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/jsonline"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// readOnly has the APIs that may be sent without JSON.
var readOnly = []fastcodec.APIKey{
	fastcodec.APIVersions,
	fastcodec.ConsumerGroupDescribe,
	fastcodec.DescribeACLs,
	fastcodec.DescribeClientQuotas,
	fastcodec.DescribeCluster,
	fastcodec.DescribeConfigs,
	fastcodec.DescribeDelegationToken,
	fastcodec.DescribeGroups,
	fastcodec.DescribeLogDirs,
	fastcodec.DescribeProducers,
	fastcodec.DescribeQuorum,
	fastcodec.DescribeShareGroupOffsets,
	fastcodec.DescribeTopicPartitions,
	fastcodec.DescribeTransactions,
	fastcodec.DescribeUserScramCredentials,
	fastcodec.Fetch,
	fastcodec.ListConfigResources,
	fastcodec.ListGroups,
	fastcodec.ListOffsets,
	fastcodec.ListPartitionReassignments,
	fastcodec.ListTransactions,
	fastcodec.Metadata,
	fastcodec.OffsetFetch,
	fastcodec.OffsetForLeaderEpoch,
	fastcodec.ReadShareGroupStateSummary,
	fastcodec.ShareGroupDescribe,
	fastcodec.StreamsGroupDescribe,
}

// withoutTarget has the other APIs whose fields choose no change. FindCoordinator, for example,
// can create an internal topic, but does so for any key.
var withoutTarget = []fastcodec.APIKey{
	fastcodec.FetchSnapshot,
	fastcodec.FindCoordinator,
	fastcodec.GetTelemetrySubscriptions,
	fastcodec.ReadShareGroupState,
	fastcodec.SaslAuthenticate,
	fastcodec.SaslHandshake,
}

// isChange reports whether the fields of an API's request choose what changes.
func isChange(key fastcodec.APIKey) bool {
	return !slices.Contains(readOnly, key) && !slices.Contains(withoutTarget, key)
}

// optional has the fields that ordinary clients leave at their zero value. Every other field of a
// change must be given unless it has a default or a usual value, so a new API is safe before it is listed.
var optional = map[fastcodec.APIKey][]string{
	fastcodec.AddPartitionsToTxn:      {"verifyOnly"},
	fastcodec.AlterClientQuotas:       {"remove", "validateOnly"},
	fastcodec.AlterConfigs:            {"validateOnly"},
	fastcodec.ConsumerGroupHeartbeat:  {"memberId", "memberEpoch"},
	fastcodec.CreatePartitions:        {"validateOnly"},
	fastcodec.CreateTopics:            {"validateOnly"},
	fastcodec.DescribeQuorum:          {"partitionIndex"},
	fastcodec.DescribeTopicPartitions: {"partitionIndex"}, // of the cursor
	fastcodec.ElectLeaders:            {"electionType"},
	fastcodec.IncrementalAlterConfigs: {"configOperation", "validateOnly"},
	fastcodec.InitProducerID:          {"enable2Pc", "keepPreparedTxn"},
	fastcodec.JoinGroup:               {"memberId"},
	fastcodec.Metadata:                {"topicId"},
	fastcodec.OffsetCommit:            {"memberId", "committedMetadata"},
	fastcodec.PushTelemetry:           {"terminating", "compressionType"},
	fastcodec.ShareAcknowledge:        {"isRenewAck"},
	fastcodec.ShareFetch:              {"shareSessionEpoch", "shareAcquireMode", "isRenewAck", "topics"},
	fastcodec.ShareGroupHeartbeat:     {"memberEpoch"},
	fastcodec.StreamsGroupHeartbeat:   {"memberEpoch", "endpointInformationEpoch", "shutdownApplication"},
	fastcodec.SyncGroup:               {"assignments"},
	fastcodec.TxnOffsetCommit:         {"memberId", "committedMetadata"},
	fastcodec.UpdateFeatures:          {"allowDowngrade", "validateOnly"},
	fastcodec.WriteTxnMarkers:         {"transactionVersion"},
}

// misleading has the fields that must be given although they have a default or a usual value, or
// although no mark says that they name what a question is about.
var misleading = map[fastcodec.APIKey][]string{
	fastcodec.AlterConfigs:                 {"value"},
	fastcodec.CreateTopics:                 {"value"},
	fastcodec.DeleteACLs:                   {"patternTypeFilter"}, // its default spares prefixed ACLs
	fastcodec.DescribeClientQuotas:         {"entityType"},
	fastcodec.DescribeConfigs:              {"resourceType"},
	fastcodec.DescribeDelegationToken:      {"principalType", "principalName"},
	fastcodec.DescribeUserScramCredentials: {"name"},
	fastcodec.IncrementalAlterConfigs:      {"value"}, // a controller deletes a config that is set to null
	fastcodec.ShareAcknowledge:             {"groupId"},
	fastcodec.ShareFetch:                   {"groupId"},
}

// object is a struct with the values that the user has given for its fields.
type object struct {
	*schema.Struct
	given []jsonline.Value // by field; nil for a missing one
}

// get returns the JSON of the field with a name, or "" if it is missing.
func (o object) get(name string) string {
	if i := fieldIndex(o.Struct, []byte(name)); i >= 0 {
		return string(o.given[i])
	}
	return ""
}

// has reports whether the field with a name has another value than its default.
func (o object) has(name string) bool {
	i := fieldIndex(o.Struct, []byte(name))
	return i >= 0 && !isDefault(o.Fields[i], o.given[i])
}

// isRequired reports whether the user must give a field of o. That is so if a filled-in value would
// choose the subject of a question, or the target or the new value of a change, or would silently
// select nothing.
func isRequired(key fastcodec.APIKey, version int16, field *schema.Field, o object) bool {
	name, usual := schema.JSONName(field.Name), usualOf(field, version)
	switch {
	case field.Required || field.Selects && usual == "":
		return true
	case slices.Contains(optional[key], name) || isNeedless(key, name, o):
		return false
	case slices.Contains(misleading[key], name) || isChange(key) && field.DefaultNamesBroker():
		return true
	case usual != "" || field.Default != "" || field.IsTagged():
		return false
	}
	return isChange(key) || namesSubject(field, version)
}

// namesSubject reports whether a field or its elements name topics, partitions, groups or
// transactions, and its empty value doesn't stand for all of them.
func namesSubject(field *schema.Field, version int16) bool {
	switch {
	case field.EmptyMeansAll(version):
		return false
	case field.Struct != nil:
		return slices.ContainsFunc(field.Struct.Fields, func(f *schema.Field) bool { return namesSubject(f, version) })
	case field.Role == schema.RoleTopicID || field.Role == schema.RolePartition:
		return true
	}
	return slices.ContainsFunc(field.Entities, func(e schema.Entity) bool {
		return e.Kind == "topic" || e.Kind == "group" || e.Kind == "transaction"
	})
}

// matchesNothing reports whether v is an empty list or filter that a broker would answer with an
// empty result, and without an error.
func matchesNothing(key fastcodec.APIKey, version int16, field *schema.Field, v jsonline.Value, o object) bool {
	name := schema.JSONName(field.Name)
	switch {
	case !field.Array:
		return field.Selects && string(v) == `""`
	case !v.IsArray() || v.Len() > 0 || isNeedless(key, name, o):
		return false
	case name == "topics" && (key == fastcodec.Metadata || key == fastcodec.DescribeLogDirs):
		return false // the response still has the brokers, or the directories
	}
	return field.Selects || !isChange(key) && field.Usual != `[]` && namesSubject(field, version)
}

// isQuotedNull reports whether v is the string "null" in a filter by an ACL's principal or host, which
// can't have that name. A topic or group can.
func isQuotedNull(field *schema.Field, v jsonline.Value) bool {
	return field.Selects && !field.Array && field.Entities == nil && string(v) == `"null"`
}

// changesNothing reports whether v leaves the only list of a change empty. o is the whole request.
func changesNothing(key fastcodec.APIKey, version int16, field *schema.Field, v jsonline.Value, o object) bool {
	switch key {
	case fastcodec.CreateDelegationToken, // a token needs no renewers
		fastcodec.ShareAcknowledge, // it can close a session
		fastcodec.Produce:          // it shows whether a broker takes the version
		return false
	}
	isOtherList := func(f *schema.Field) bool { return f != field && f.Array && f.Versions.Has(version) }
	return isChange(key) && v.IsArray() && v.Len() == 0 && isRequired(key, version, field, o) && !slices.ContainsFunc(o.Fields, isOtherList)
}

// isNeedless reports whether another field of o takes the place of the field with a name.
func isNeedless(key fastcodec.APIKey, name string, o object) bool {
	switch key {
	case fastcodec.AlterClientQuotas:
		return name == "value" && o.has("remove")
	case fastcodec.AlterUserScramCredentials:
		return name == "upsertions" && o.has("deletions")
	case fastcodec.DeleteTopics:
		return name == "topicId" && o.has("name")
	case fastcodec.Fetch:
		return name == "topics" && o.has("sessionId")
	case fastcodec.IncrementalAlterConfigs:
		return name == "value" && o.get("configOperation") == fmt.Sprint(int(fastcodec.ConfigOperationDelete))
	case fastcodec.LeaveGroup:
		return name == "memberId" && o.has("groupInstanceId")
	case fastcodec.Metadata:
		return name == "name" && o.has("topicId")
	}
	return false
}

// autoCreation is the field by which Metadata creates the topics that it asks about.
const autoCreation = "allowAutoTopicCreation"

// usualOf returns the JSON of what an ordinary client sends in a field, or "" for its default.
// The marks in internal/schema/import/marks.tsv give these values.
func usualOf(field *schema.Field, version int16) string {
	usual := cmp.Or(field.Usual, field.Initially)
	if usual == `null` && !field.Nullable.Has(version) {
		return ""
	}
	return usual
}

// missingError is the error for a field that the user must give.
type missingError string

func (e missingError) Error() string { return string(e) }

// errChoose returns the error for a field of o that lacks the user's choice. problem says what the
// field has instead.
func (f *filler) errChoose(field *schema.Field, o object, path, problem string) error {
	text := path + schema.JSONName(field.Name) + " " + problem
	for _, other := range o.Fields {
		if o.OtherKey(other, f.message.Valid) == field || field.IsTopicID() && other.IsTopicName() {
			return missingError(text + "; give it, or " + schema.JSONName(other.Name))
		}
	}
	if nullSelectsAll(field, f.version) {
		text += "; null selects all"
	}
	return missingError(text)
}

// nullSelectsAll reports whether a field is a filter that null turns off.
func nullSelectsAll(field *schema.Field, version int16) bool {
	return field.Nullable.Has(version) && (field.Selects || field.NullMeansAll(version))
}
