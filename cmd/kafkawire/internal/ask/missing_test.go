package ask

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// ordinary has what Kafka's clients send in a change if their user says nothing. No other field
// may be filled in. Each entry is NAME=JSON. A field is listed only if its value chooses neither the
// target, the filter nor the new value, unless that choice is the broker's or the only plain one.
var ordinary = map[string]string{
	"AddPartitionsToTxn":          `verifyOnly=false`,
	"AddRaftVoter":                `clusterId=null timeoutMs=30000 ackWhenCommitted=true`,
	"AllocateProducerIds":         `brokerEpoch=-1`,
	"AlterClientQuotas":           `remove=false validateOnly=false`,
	"AlterConfigs":                `validateOnly=false`,
	"AlterPartition":              `brokerEpoch=-1`,
	"AlterPartitionReassignments": `timeoutMs=60000 allowReplicationFactorChange=true`,
	"AlterUserScramCredentials":   `deletions=[] upsertions=[]`,
	"AssignReplicasToDirs":        `brokerEpoch=-1`,
	"BeginQuorumEpoch":            `clusterId=null voterId=-1`,
	"BrokerHeartbeat":             `brokerEpoch=-1 offlineLogDirs= cordonedLogDirs=`,
	"BrokerRegistration":          `rack=null previousBrokerEpoch=-1`,
	"ConsumerGroupHeartbeat": `memberId="" memberEpoch=0 instanceId=null rackId=null rebalanceTimeoutMs=-1
		subscribedTopicNames=null subscribedTopicRegex=null serverAssignor=null topicPartitions=null`,
	"ControlledShutdown":      `brokerEpoch=-1`,
	"CreateAcls":              `resourcePatternType=3`,
	"CreateDelegationToken":   `ownerPrincipalType=null ownerPrincipalName=null renewers=[] maxLifetimeMs=-1`,
	"CreatePartitions":        `assignments=null timeoutMs=30000 validateOnly=false`,
	"CreateTopics":            `numPartitions=-1 replicationFactor=-1 assignments=[] configs=[] timeoutMs=60000 validateOnly=false`,
	"DeleteRecords":           `timeoutMs=30000`,
	"DeleteTopics":            `name=null topicId="AAAAAAAAAAAAAAAAAAAAAA" timeoutMs=30000`, // one of name and id remains
	"ElectLeaders":            `electionType=0 timeoutMs=60000`,
	"EndQuorumEpoch":          `clusterId=null`,
	"ExpireDelegationToken":   `expiryTimePeriodMs=-1`,
	"IncrementalAlterConfigs": `configOperation=0 validateOnly=false`,
	"InitProducerId":          `transactionalId=null transactionTimeoutMs=60000 producerId=-1 producerEpoch=-1 enable2Pc=false keepPreparedTxn=false`,
	"Heartbeat":               `groupInstanceId=null`,
	"JoinGroup":               `sessionTimeoutMs=45000 rebalanceTimeoutMs=300000 memberId="" groupInstanceId=null reason=null`,
	"LeaderAndIsr":            `brokerEpoch=-1`,
	"LeaveGroup":              `members.memberId="" groupInstanceId=null reason=null`, // one of the two ids remains
	"OffsetCommit": `generationIdOrMemberEpoch=-1 memberId="" groupInstanceId=null retentionTimeMs=-1
		committedLeaderEpoch=-1 commitTimestamp=-1 committedMetadata=""`,
	"Produce":              `transactionalId=null acks=-1 timeoutMs=30000`,
	"PushTelemetry":        `terminating=false compressionType=0`,
	"RemoveRaftVoter":      `clusterId=null`,
	"RenewDelegationToken": `renewPeriodMs=-1`,
	"ShareAcknowledge":     `isRenewAck=false`,
	"ShareFetch": `shareSessionEpoch=0 maxWaitMs=500 minBytes=1 maxBytes=52428800 maxRecords=500 batchSize=500 shareAcquireMode=0
		isRenewAck=false topics=[] partitionMaxBytes=1048576 acknowledgementBatches=[] forgottenTopicsData=[]`,
	"ShareGroupHeartbeat": `memberEpoch=0 rackId=null subscribedTopicNames=null`,
	"StopReplica":         `brokerEpoch=-1 leaderEpoch=-1`,
	"StreamsGroupHeartbeat": `memberEpoch=0 endpointInformationEpoch=0 instanceId=null rackId=null rebalanceTimeoutMs=-1 topology=null
		activeTasks=null standbyTasks=null warmupTasks=null processId=null userEndpoint=null clientTags=null taskOffsets=null
		taskEndOffsets=null shutdownApplication=false`,
	"StreamsGroupTopologyDescriptionUpdate": `globalStores=[] sinkTopic=null`,
	"SyncGroup":                             `groupInstanceId=null protocolType=null protocolName=null assignments=[]`,
	"TxnOffsetCommit":                       `generationIdOrMemberEpoch=-1 memberId="" groupInstanceId=null committedLeaderEpoch=-1 committedMetadata=""`,
	"UpdateFeatures":                        `timeoutMs=60000 allowDowngrade=false upgradeType=1 validateOnly=false`,
	"UpdateMetadata":                        `type= brokerEpoch=-1 rack=null`,
	"UpdateRaftVoter":                       `clusterId=null`,
	"Vote":                                  `clusterId=null voterId=-1`,
	"WriteShareGroupState":                  `deliveryCompleteCount=-1`,
	"WriteTxnMarkers":                       `transactionVersion=0`,
}

// ordinaryValue returns the entry of ordinary for the field at a path. A tagged field that isn't sent has "".
func ordinaryValue(key fastcodec.APIKey, path []string) (value string, ok bool) {
	for entry := range strings.FieldsSeq(ordinary[key.String()]) {
		name, value, _ := strings.Cut(entry, "=")
		if strings.HasSuffix("."+strings.Join(path, "."), "."+name) {
			return value, true
		}
	}
	return "", false
}

// fullBody returns a struct whose fields all have another value than their default. Arrays have
// one element. The field at the path omit is left out.
func fullBody(s *schema.Struct, version int16, omit []string) string {
	var members []string
	for _, f := range s.Fields {
		name := schema.JSONName(f.Name)
		var inner []string
		if len(omit) > 0 && omit[0] == name {
			inner = omit[1:]
		}
		if !f.Versions.Has(version) || inner != nil && len(inner) == 0 {
			continue
		}
		value := "7"
		switch f.Type {
		case schema.StructType:
			value = fullBody(f.Struct, version, inner)
		case schema.Bool:
			value = fmt.Sprint(name != "remove") // with it, a quota needs no value
		case schema.String, schema.Bytes, schema.Records:
			value = `"YWJj"`
		case schema.UUID:
			value = `"AAAAAAAAAAAAAAAAAAAABw"`
		}
		if f.Array {
			value = "[" + value + "]"
		}
		members = append(members, fmt.Sprintf("%q:%s", name, value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// pathsOf returns the paths of all fields of a version, nested ones included.
func pathsOf(s *schema.Struct, version int16) (paths [][]string) {
	for _, f := range s.Fields {
		if !f.Versions.Has(version) {
			continue
		}
		name := schema.JSONName(f.Name)
		paths = append(paths, []string{name})
		if f.Struct == nil {
			continue
		}
		for _, inner := range pathsOf(f.Struct, version) {
			paths = append(paths, append([]string{name}, inner...))
		}
	}
	return paths
}

// sent returns the JSON of the body that a broker with versions up to served would get, and its version.
func sent(key fastcodec.APIKey, version, served int16, body string) (text []byte, chosen int16, err error) {
	r, err := FromJSON(key, version, []byte(body))
	if err != nil {
		return nil, 0, err
	}
	if chosen, err = r.choose(0, served); err != nil {
		return nil, 0, err
	}
	wire, _ := r.AppendTo(nil, chosen) // choose has written it
	m, _ := layout.For(key, false, chosen)
	text, _, err = m.AppendJSON(nil, wire)
	return text, chosen, err
}

// valueAt returns the JSON at a path, in the first element of each array, or "" if there is none.
func valueAt(t *testing.T, text []byte, path []string) string {
	for _, name := range path {
		text = bytes.TrimSuffix(bytes.TrimPrefix(text, []byte("[")), []byte("]"))
		var members map[string]json.RawMessage
		if err := json.Unmarshal(text, &members); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		text = members[name]
	}
	return string(text)
}

func TestChangeWithoutAFieldIsOrdinaryOrUnsent(t *testing.T) {
	// Their fields change nothing, although they aren't sent without a body.
	harmless := []string{"FetchSnapshot", "FindCoordinator", "GetTelemetrySubscriptions", "ReadShareGroupState", "SaslAuthenticate", "SaslHandshake"}
	unused := maps.Clone(ordinary)
	apis, filled, refused := 0, 0, 0
	for key := range fastcodec.APIKeys() {
		if slices.Contains(readOnly, key) || slices.Contains(harmless, key.String()) {
			continue
		}
		apis++
		delete(unused, key.String())
		m, err := schema.ByName(key.String() + "Request")
		if err != nil {
			t.Fatal(err)
		}
		for version := m.Valid.Min; version <= m.Valid.Max; version++ {
			if _, _, err := sent(key, version, version, fullBody(m.Root, version, nil)); err != nil {
				t.Errorf("with all fields: %v", err)
			}
			for _, path := range pathsOf(m.Root, version) {
				want, isOrdinary := ordinaryValue(key, path)
				body := fullBody(m.Root, version, path)
				text, _, err := sent(key, version, version, body)
				if isOrdinary {
					filled++
					if err != nil || valueAt(t, text, path) != want {
						t.Errorf("%v v%d without %s: sent %s, %v; want %s", key, version, path, text, err, want)
					}
					continue
				}
				refused++
				if err == nil || !strings.Contains(err.Error(), path[len(path)-1]+" is missing") {
					t.Errorf("%v v%d without %s: sent %s, %v; want an error that names it", key, version, path, text, err)
				}
				// Without -version, an older version that lacks the field is no way around it.
				if text, chosen, err := sent(key, fastcodec.NoVersion, version, body); err == nil {
					t.Errorf("%v up to v%d without %s: sent v%d, %s", key, version, path, chosen, text)
				}
			}
		}
	}
	if len(unused) > 0 {
		t.Errorf("no such changes: %v", slices.Collect(maps.Keys(unused)))
	}
	t.Logf("%d APIs: %d missing fields are filled in, and %d refused", apis, filled, refused)
}

func TestAnotherFieldCanMakeOneNeedless(t *testing.T) {
	const (
		config = `{"resources":[{"resourceType":2,"resourceName":"t","configs":[{"name":"retention.ms"%s}]}]}`
		quota  = `{"entries":[{"entity":[{"entityType":"user","entityName":null}],"ops":[{"key":"producer_byte_rate"%s}]}]}`
	)
	for _, tt := range []struct {
		key        fastcodec.APIKey
		body, want string // want is in the error, or is ""
	}{
		{fastcodec.IncrementalAlterConfigs, fmt.Sprintf(config, ``), "configs[0].value is missing"},
		{fastcodec.IncrementalAlterConfigs, fmt.Sprintf(config, `,"configOperation":2`), "configs[0].value is missing"},
		{fastcodec.IncrementalAlterConfigs, fmt.Sprintf(config, `,"configOperation":1`), ""},
		{fastcodec.AlterClientQuotas, fmt.Sprintf(quota, `,"remove":false`), "ops[0].value is missing"},
		{fastcodec.AlterClientQuotas, fmt.Sprintf(quota, `,"remove":true`), ""},
		{fastcodec.AlterUserScramCredentials, `{}`, "upsertions is missing"},
		{fastcodec.AlterUserScramCredentials, `{"deletions":[{"name":"ann","mechanism":1}]}`, ""},
		{fastcodec.DeleteTopics, `{}`, "topics is missing, and is never filled in; give it, or topicNames"},
		{fastcodec.DeleteTopics, `{"topics":[{}]}`, "topics[0].topicId is missing, and is never filled in; give it, or name"},
		{fastcodec.DeleteTopics, `{"topics":[{"name":"t"}]}`, ""},
		{fastcodec.LeaveGroup, `{"groupId":"g","members":[{}]}`, "members[0].memberId is missing"},
		{fastcodec.LeaveGroup, `{"groupId":"g","members":[{"groupInstanceId":"i"}]}`, ""},
		{fastcodec.LeaveGroup, `{"groupId":"g","memberId":"m"}`, ""},
	} {
		_, err := FromJSON(tt.key, fastcodec.NoVersion, []byte(tt.body))
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%v %s: %v; want %q", tt.key, tt.body, err, tt.want)
		}
	}
}

func TestMetadataCreatesTopicsOnlyIfToldTo(t *testing.T) {
	const named, told = `{"topics":[{"name":"t"}]}`, `{"topics":[{"name":"t"}],"allowAutoTopicCreation":true}`
	for _, tt := range []struct {
		served     int16
		body, want string
	}{
		{13, named, `"allowAutoTopicCreation":false`},
		{4, named, `"allowAutoTopicCreation":false`},
		{13, told, `"allowAutoTopicCreation":true`},
		{3, named, "this version creates the topics that it asks about"},
		{0, named, "this version creates the topics that it asks about"},
		{3, `{"topics":[{"name":"t"}],"allowAutoTopicCreation":false}`, "allowAutoTopicCreation: not in this version"},
		{3, told, named},
		{3, `{}`, `{"topics":null}`},
		{3, `{"topics":[]}`, `{"topics":[]}`},
	} {
		text, _, err := sent(fastcodec.Metadata, fastcodec.NoVersion, tt.served, tt.body)
		if got := fmt.Sprintf("%s %v", text, err); !strings.Contains(got, tt.want) {
			t.Errorf("up to v%d, %s: %s; want %s", tt.served, tt.body, got, tt.want)
		}
	}
}

// This test fails for a new API that readOnly lacks.
func TestAPIThatNeedsOnlyARightToDescribeNeedsNoJSON(t *testing.T) {
	const describe, describeConfigs = 8, 10 // of the enum ACLOperation
	checked := 0
	for key := range fastcodec.APIKeys() {
		m, err := schema.ByName(key.String() + "Request")
		if err != nil {
			t.Fatal(err)
		}
		needsMore := slices.ContainsFunc(m.Needs, func(n schema.Need) bool {
			return n.Operation != describe && n.Operation != describeConfigs
		})
		if needsMore && m.Lists == nil {
			continue
		}
		checked++
		if !slices.Contains(readOnly, key) {
			t.Errorf("%v: add it to readOnly", err)
		}
	}
	if checked == 0 {
		t.Error("no API needs only a right to describe")
	}
}

func TestQuestionWithoutASubjectIsRefusedUnlessItAsksForAll(t *testing.T) {
	forAll := append([]fastcodec.APIKey{
		fastcodec.DescribeClientQuotas, fastcodec.DescribeLogDirs, fastcodec.DescribeTopicPartitions,
		fastcodec.DescribeUserScramCredentials, fastcodec.ListPartitionReassignments, fastcodec.Metadata,
	}, complete...)
	for _, key := range append([]fastcodec.APIKey{fastcodec.FetchSnapshot, fastcodec.FindCoordinator, fastcodec.ReadShareGroupState}, readOnly...) {
		lowest, highest, _ := key.Versions()
		for version := lowest; version <= highest; version++ {
			text, _, err := sent(key, fastcodec.NoVersion, version, `{}`)
			if slices.Contains(forAll, key) && err != nil || !slices.Contains(forAll, key) && !strings.Contains(fmt.Sprint(err), " is missing") {
				t.Errorf("%v v%d: sent %s, %v", key, version, text, err)
			}
		}
	}
}

func TestGivenValuePassesUnlessItMatchesNothing(t *testing.T) {
	const acls = `{"filters":[{"resourceTypeFilter":2,"resourceNameFilter":%s,"patternTypeFilter":3,"principalFilter":%s,"hostFilter":%s,"operation":3,"permissionType":3}]}`
	for _, tt := range []struct {
		key        fastcodec.APIKey
		body, want string // want is in the error, or is ""
	}{
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `""`, `null`, `null`), "filters[0].resourceNameFilter is empty, so it matches nothing; null selects all"},
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `"t"`, `""`, `null`), "principalFilter is empty"},
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `"t"`, `null`, `""`), "hostFilter is empty"},
		{fastcodec.DescribeACLs, `{"hostFilter":""}`, "hostFilter is empty, so it matches nothing; null selects all"},
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `"t"`, `"null"`, `null`), "principalFilter has null in quotes, so it matches nothing"},
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `"t"`, `"User:bob"`, `"null"`), "hostFilter has null in quotes"},
		{fastcodec.DescribeACLs, `{"principalFilter":"null"}`, "principalFilter has null in quotes"},
		{fastcodec.DescribeACLs, `{"hostFilter":"null"}`, "hostFilter has null in quotes"},
		{fastcodec.DescribeGroups, `{"groups":[ ]}`, "groups is empty"},
		{fastcodec.DescribeTransactions, `{"transactionalIds":[]}`, "transactionalIds is empty"},
		{fastcodec.DescribeDelegationToken, `{"owners":[]}`, "owners is empty"},
		{fastcodec.DescribeQuorum, `{"topics":[]}`, "topics is empty"},
		{fastcodec.ListPartitionReassignments, `{"topics":[]}`, "topics is empty, so it matches nothing; null selects all"},
		{fastcodec.OffsetFetch, `{"groupId":"g","topics":[]}`, "topics is empty"},
		{fastcodec.DeleteRecords, `{"topics":[{"name":"t","partitions":[]}]}`, "topics[0].partitions is empty"},
		{fastcodec.OffsetFetch, `{"groups":[{}]}`, "groups[0].groupId is missing"},
		{fastcodec.ListOffsets, `{"topics":[{"name":"t","partitions":[{"timestamp":-2}]}]}`, "partitions[0].partitionIndex is missing"},
		{fastcodec.Fetch, `{"topics":[{"topic":"t","partitions":[{"fetchOffset":5}]}]}`, "partitions[0].partition is missing"},
		{fastcodec.Metadata, `{"topics":[{}]}`, "topics[0].name is missing"},
		{fastcodec.DeleteACLs, `{"filters":[]}`, "filters is empty, so nothing would change"},
		{fastcodec.DeleteTopics, `{"topics":[]}`, "topics is empty"},
		{fastcodec.DeleteGroups, `{"groupsNames":[]}`, "groupsNames is empty"},
		{fastcodec.OffsetDelete, `{"groupId":"g","topics":[]}`, "topics is empty"},
		{fastcodec.AlterClientQuotas, `{"entries":[]}`, "entries is empty"},

		{fastcodec.AlterUserScramCredentials, `{"deletions":[{"name":"u","mechanism":1}],"upsertions":[]}`, ""},
		{fastcodec.CreateDelegationToken, `{"renewers":[],"maxLifetimeMs":-1}`, ""},
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `null`, `null`, `"*"`), ""},
		{fastcodec.DeleteACLs, fmt.Sprintf(acls, `"null"`, `"User:null"`, `null`), ""},
		{fastcodec.DescribeACLs, `{"resourceNameFilter":"null"}`, ""},
		{fastcodec.AlterConfigs, `{"resources":[{"resourceType":4,"resourceName":"","configs":[]}]}`, ""},
		{fastcodec.AlterConfigs, `{"resources":[{"resourceType":2,"resourceName":"t","configs":[{"name":"n","value":""}]}]}`, ""},
		{fastcodec.DescribeConfigs, `{"resources":[{"resourceType":4,"resourceName":"","configurationKeys":[]}]}`, ""},
		{fastcodec.DescribeGroups, `{"groups":[""]}`, ""},
		{fastcodec.DescribeLogDirs, `{"topics":[]}`, ""},
		{fastcodec.DescribeTopicPartitions, `{"topics":[],"cursor":{"topicName":"t"}}`, ""},
		{fastcodec.DescribeUserScramCredentials, `{"users":[]}`, ""},
		{fastcodec.Fetch, `{"sessionId":7,"sessionEpoch":1,"topics":[],"forgottenTopicsData":[]}`, ""},
		{fastcodec.ListTransactions, `{"producerIdFilters":[],"transactionalIdPattern":""}`, ""},
		{fastcodec.Metadata, `{"topics":[]}`, ""},
		{fastcodec.Metadata, `{"topics":[{"topicId":"AAAAAAAAAAAAAAAAAAAAAg"}]}`, ""},
	} {
		_, err := FromJSON(tt.key, fastcodec.NoVersion, []byte(tt.body))
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%v %s: %v; want %q", tt.key, tt.body, err, tt.want)
		}
	}
}
