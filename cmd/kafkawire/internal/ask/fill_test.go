package ask

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

func TestMissingFieldsHaveWhatAClientSendsAndGivenOnesStay(t *testing.T) {
	for _, tt := range []struct {
		key                    fastcodec.APIKey
		version                int16
		body, want, unselected string
	}{
		{fastcodec.ListOffsets, 2, `{"isolationLevel":1}`, `"replicaId":-1`, ""},
		{fastcodec.ListOffsets, 2, `{"replicaId":0}`, `"replicaId":0`, ""},
		{fastcodec.ListOffsets, 2, `{"topics":[{"partitions":[{}]}]}`, `"timestamp":-1`, ""},
		{fastcodec.ListOffsets, 2, `{"topics":[{"name":"t"}]}`, `"partitions":[]`, "topics[0].partitions"},
		{fastcodec.OffsetFetch, 7, `{"groupId":"g"}`, `"topics":null`, ""},
		{fastcodec.OffsetFetch, 7, `{"topics":[]}`, `"topics":[]`, ""},
		{fastcodec.OffsetFetch, 1, `{"groupId":"g"}`, `"topics":[]`, "topics"},
		{fastcodec.OffsetFetch, 9, `{"groups":[{"groupId":"g"}]}`, `"topics":null`, ""},
		{fastcodec.DescribeConfigs, 2, `{"resources":[{}]}`, `"configurationKeys":null`, ""},
		{fastcodec.DeleteTopics, 5, `{}`, `"timeoutMs":7000`, ""},
		{fastcodec.DeleteTopics, 5, `{"timeoutMs":0}`, `"timeoutMs":0`, ""},
		{fastcodec.CreatePartitions, 3, `{"topics":[{}]}`, `"assignments":null}],"timeoutMs":7000`, ""},
		{fastcodec.CreateTopics, 7, `{"topics":[{}]}`, `"numPartitions":-1,"replicationFactor":-1`, ""},
		{fastcodec.RemoveRaftVoter, 0, `{}`, `"clusterId":null`, ""},
		{fastcodec.UnregisterBroker, 0, `{}`, `"brokerId":-1`, ""},
		{fastcodec.Metadata, 0, `{}`, `"topics":[]`, ""},
		{fastcodec.Metadata, 4, `{}`, `"topics":null,"allowAutoTopicCreation":true`, ""},
		{fastcodec.Produce, 9, `{}`, `"acks":0,"timeoutMs":7000`, ""},
		{fastcodec.DescribeACLs, 3, `{"operation":3}`, `"hostFilter":null,"operation":3,"permissionType":1`, ""},
		{fastcodec.APIVersions, 3, `{}`, `"clientSoftwareName":"kafkawire"`, ""},
		{fastcodec.DescribeQuorum, 2, `{}`, `"__cluster_metadata","partitions":[{"partitionIndex":0}]`, ""},
		{fastcodec.ElectLeaders, 2, `{}`, `"topicPartitions":[]`, "topicPartitions"},
		{fastcodec.DeleteACLs, 3, `{"filters":[{}]}`, `"principalFilter":"","hostFilter":"","operation":0`, "filters[0].resourceNameFilter"},
		{fastcodec.AlterClientQuotas, 1, `{"entries":[{"entity":[{}]}]}`, `"entityName":""`, ""},
		{fastcodec.DescribeDelegationToken, 3, `{}`, `"owners":[]`, "owners"},
	} {
		r, err := FromJSON(tt.key, tt.version, []byte(tt.body))
		if err != nil {
			t.Fatal(err)
		}
		r.Timeout = 7 * time.Second
		if f := r.fill(tt.version); !strings.Contains(string(f.out), tt.want) || f.unselected != tt.unselected {
			t.Errorf("%s, unselected %q; want %+v", f.out, f.unselected, tt)
		}
	}
}

func TestTemplatesHaveWhatAClientSends(t *testing.T) {
	for key, want := range map[fastcodec.APIKey]string{
		fastcodec.ListOffsets:      `"replicaId": -1`,
		fastcodec.OffsetFetch:      `"topics": null`,
		fastcodec.CreatePartitions: `"assignments": null`,
		fastcodec.DeleteTopics:     `"timeoutMs": 30000`,
		fastcodec.Metadata:         `"name": ""`,
	} {
		if text, err := Template(key, fastcodec.NoVersion); !strings.Contains(string(text), want) {
			t.Errorf("%v: %s, %v; want %s", key, text, err, want)
		}
	}
}

func TestTemplatesHaveNoBlankElementsInOptionalArrays(t *testing.T) {
	for key, want := range map[fastcodec.APIKey]string{
		fastcodec.CreateTopics:                `"assignments":[],"configs":[]`,
		fastcodec.Fetch:                       `"forgottenTopicsData":[]`,
		fastcodec.ShareFetch:                  `"acknowledgementBatches":[]}]}],"forgottenTopicsData":[]`,
		fastcodec.CreateDelegationToken:       `"renewers":[]`,
		fastcodec.AlterUserScramCredentials:   `"deletions":[],"upsertions":[{`,
		fastcodec.AlterPartitionReassignments: `"replicas":[]`, // null would cancel
		fastcodec.ConsumerGroupHeartbeat:      `"topicPartitions":null`,
		fastcodec.StreamsGroupHeartbeat:       `"clientTags":null,"taskOffsets":null`,
	} {
		text, err := Template(key, fastcodec.NoVersion)
		if got := strings.Join(strings.Fields(string(text)), ""); !strings.Contains(got, want) {
			t.Errorf("%v: %s, %v; want %s", key, got, err, want)
		}
	}
}

func TestNoMissingFieldOfAChangeMeansAll(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		if slices.Contains(readOnly, key) {
			continue
		}
		r, err := newRequest(key, fastcodec.NoVersion)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range append([]*schema.Struct{r.schema.Root}, r.schema.Structs...) {
			for _, field := range s.Fields {
				for v := range r.schema.Valid.Max + 1 {
					f := filler{version: v}
					if value := f.missing(field, s, ""); value == `null` && field.NullMeansAll(v) || field.EmptyMeansAll(v) {
						t.Errorf("%v v%d: %s is %s, which means all", key, v, field.Name, value)
					}
				}
			}
		}
	}
}

func TestDefaultsThatAChangeActsOnAreSentAndNamed(t *testing.T) {
	const inPartition = `{"topics":[{"partitions":[{%s}]}]}`
	for _, tt := range []struct {
		key               fastcodec.APIKey
		body, field, zero string
	}{
		{fastcodec.DeleteRecords, inPartition, "partitionIndex", `0`},
		{fastcodec.DeleteRecords, inPartition, "offset", `0`},
		{fastcodec.InitializeShareGroupState, inPartition, "startOffset", `0`},
		{fastcodec.UpdateFeatures, `{"featureUpdates":[{%s}]}`, "maxVersionLevel", `0`},
		{fastcodec.WriteTxnMarkers, `{"markers":[{%s}]}`, "producerId", `0`},
		{fastcodec.WriteTxnMarkers, `{"markers":[{%s}]}`, "transactionResult", `false`},
		{fastcodec.AlterUserScramCredentials, `{"upsertions":[{%s}]}`, "salt", `""`},
		{fastcodec.EndTxn, `{%s}`, "committed", `false`},
		{fastcodec.OffsetCommit, `{%s}`, "groupId", `""`},
		{fastcodec.TxnOffsetCommit, `{%s}`, "groupId", `""`},
	} {
		var sent [2][]byte
		for i, member := range []string{"", fmt.Sprintf("%q:%s", tt.field, tt.zero)} {
			r, err := FromJSON(tt.key, 0, fmt.Appendf(nil, tt.body, member))
			if err != nil {
				t.Fatal(err)
			}
			sent[i], err = r.AppendTo(nil, 0)
			remarks := strings.Join(r.Remarks(0), "; ")
			named := strings.Contains(remarks, tt.field+" = "+tt.zero)
			if err != nil || named != (member == "") {
				t.Errorf("%v %s: remarks %q, %v", tt.key, r.body, remarks, err)
			}
		}
		if !bytes.Equal(sent[0], sent[1]) {
			t.Errorf("%v: %x without %s, and %x with it", tt.key, sent[0], tt.field, sent[1])
		}
	}
}

func TestMissingIndexesCollideOnlyWithinATopic(t *testing.T) {
	const a, b = "AAAAAAAAAAAAAAAAAAAQAg", "AAAAAAAAAAAAAAAAAAAQAw" // valid as names and as ids
	for _, tt := range []struct {
		key                  fastcodec.APIKey
		topics, topic, index string
	}{
		{fastcodec.Produce, "topicData", `{"name":%q,"partitionData":[{}]}`, "index"},
		{fastcodec.Produce, "topicData", `{"topicId":%q,"partitionData":[{}]}`, "index"},
		{fastcodec.OffsetCommit, "topics", `{"name":%q,"partitions":[{"committedOffset":9}]}`, "partitionIndex"},
		{fastcodec.OffsetCommit, "topics", `{"topicId":%q,"partitions":[{"committedOffset":9}]}`, "partitionIndex"},
		{fastcodec.TxnOffsetCommit, "topics", `{"name":%q,"partitions":[{"committedOffset":9}]}`, "partitionIndex"},
		{fastcodec.OffsetDelete, "topics", `{"name":%q,"partitions":[{}]}`, "partitionIndex"},
		{fastcodec.DeleteRecords, "topics", `{"partitions":[{}],"name":%q}`, "partitionIndex"},
		{fastcodec.AlterPartitionReassignments, "topics", `{"name":%q,"partitions":[{"replicas":[1]}]}`, "partitionIndex"},
		{fastcodec.AlterShareGroupOffsets, "topics", `{"topicName":%q,"partitions":[{"startOffset":9}]}`, "partitionIndex"},
		{fastcodec.InitializeShareGroupState, "topics", `{"topicId":%q,"partitions":[{}]}`, "partition"},
		{fastcodec.WriteShareGroupState, "topics", `{"topicId":%q,"partitions":[{}]}`, "partition"},
		{fastcodec.DeleteShareGroupState, "topics", `{"topicId":%q,"partitions":[{}]}`, "partition"},
	} {
		body := `{%q:[` + tt.topic + `,` + tt.topic + `]}`
		if _, err := FromJSON(tt.key, fastcodec.NoVersion, fmt.Appendf(nil, body, tt.topics, a, b)); err != nil {
			t.Errorf("%+v, two topics: %v", tt, err)
		}
		_, err := FromJSON(tt.key, fastcodec.NoVersion, fmt.Appendf(nil, body, tt.topics, a, a))
		if err == nil || !strings.Contains(err.Error(), "[0]."+tt.index+" is missing") {
			t.Errorf("%+v, one topic twice: %v", tt, err)
		}
	}
}

func TestCollisionDoesNotChooseAnOlderVersion(t *testing.T) {
	const topic = `{"name":%q,"topicId":"AAAAAAAAAAAAAAAAAAAQAg","partitions":[{"committedOffset":9}]}`
	body := fmt.Appendf(nil, `{"topics":[`+topic+`,`+topic+`]}`, "a", "b")
	_, err := FromJSON(fastcodec.OffsetCommit, fastcodec.NoVersion, body)
	if err == nil || !strings.Contains(err.Error(), "partitionIndex is missing") {
		t.Errorf("got %v, want a collision", err)
	}
}

// withElements returns a body whose arrays of structs have n elements. Of the other fields,
// it has only those that would be refused if they were missing.
func withElements(s *schema.Struct, version int16, n int) string {
	var members []string
	for _, field := range s.Fields {
		switch {
		case !field.Versions.Has(version):
		case field.Array && field.Struct != nil:
			elements := slices.Repeat([]string{withElements(field.Struct, version, n)}, n)
			members = append(members, fmt.Sprintf("%q:[%s]", schema.JSONName(field.Name), strings.Join(elements, ",")))
		case field.Required || field.Acts && field.IsPartitionNumber():
			members = append(members, fmt.Sprintf("%q:%s", schema.JSONName(field.Name), defaultOf(field)))
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

// The command cuts a message at 2,000 bytes, and an error can precede the remarks.
func TestRemarksOfEveryRequestFitInAMessage(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		r, err := newRequest(key, fastcodec.NoVersion)
		if err != nil {
			t.Fatal(err)
		}
		r.Timeout = time.Minute
		for v := range r.schema.Valid.Max + 1 {
			r.body = []byte(withElements(r.schema.Root, v, 12))
			if err := r.fill(v).err; err != nil {
				t.Errorf("%v v%d: %v", key, v, err)
			}
			if remarks := strings.Join(r.Remarks(v), "; "); len(remarks) > 1500 {
				t.Errorf("%v v%d: %d bytes: %s", key, v, len(remarks), remarks)
			}
		}
	}
}
