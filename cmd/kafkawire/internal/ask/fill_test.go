package ask

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestReadsGetWhatAClientSendsButSelectNothingInSilence(t *testing.T) {
	const topics = `"topics":[{"name":"t","partitions":[{"partitionIndex":0}]}]`
	for _, tt := range []struct {
		key        fastcodec.APIKey
		version    int16
		body, want string
	}{
		{fastcodec.ListOffsets, 2, `{` + topics + `}`, `"replicaId":-1`},
		{fastcodec.ListOffsets, 2, `{"replicaId":0,` + topics + `}`, `"replicaId":0`},
		{fastcodec.ListOffsets, 2, `{` + topics + `}`, `"timestamp":-1`},
		{fastcodec.ListOffsets, 2, `{"topics":[{"name":"t"}]}`, "topics[0].partitions is missing"},
		{fastcodec.OffsetFetch, 7, `{"groupId":"g"}`, `"topics":null`},
		{fastcodec.OffsetFetch, 1, `{"groupId":"g"}`, "topics is missing"},
		{fastcodec.OffsetFetch, 9, `{"groups":[{"groupId":"g"}]}`, `"topics":null`},
		{fastcodec.DescribeConfigs, 2, `{"resources":[{"resourceType":2,"resourceName":"t"}]}`, `"configurationKeys":null`},
		{fastcodec.Metadata, 0, `{}`, `"topics":[]`},
		{fastcodec.Metadata, 4, `{}`, `"topics":null`},
		{fastcodec.DescribeACLs, 3, `{"operation":3}`, `"hostFilter":null,"operation":3,"permissionType":1`},
		{fastcodec.APIVersions, 3, `{}`, `"clientSoftwareName":"kafkawire"`},
		{fastcodec.DescribeQuorum, 2, `{}`, `"__cluster_metadata","partitions":[{"partitionIndex":0}]`},
		{fastcodec.DescribeDelegationToken, 3, `{}`, "owners is missing, and is never filled in; null selects all"},
		{fastcodec.DescribeDelegationToken, 3, `{"owners":null}`, `"owners":null`},
		{fastcodec.FindCoordinator, 3, `{"key":"g"}`, `"keyType":0`},
	} {
		text, _, err := sent(tt.key, tt.version, tt.version, tt.body)
		if got := fmt.Sprintf("%s %v", text, err); !strings.Contains(got, tt.want) {
			t.Errorf("%v v%d %s: %s; want %s", tt.key, tt.version, tt.body, got, tt.want)
		}
	}
}

func TestMissingTimeoutIsThatOfTheRequest(t *testing.T) {
	for body, want := range map[string]string{
		`{"topicNames":["t"]}`:               "\x00\x00\x00\x01\x00\x01t\x00\x00\x1b\x58",
		`{"topicNames":["t"],"timeoutMs":0}`: "\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x00",
	} {
		r, err := FromJSON(fastcodec.DeleteTopics, 1, []byte(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Timeout = 7 * time.Second
		if got, err := r.AppendTo(nil, 1); string(got) != want {
			t.Errorf("%s: %x, %v; want %x", body, got, err, want)
		}
	}
}

func TestTemplatesHaveWhatAClientSends(t *testing.T) {
	for key, want := range map[fastcodec.APIKey]string{
		fastcodec.ListOffsets:      `"replicaId": -1`,
		fastcodec.OffsetFetch:      `"topics": null`,
		fastcodec.CreatePartitions: `"assignments": null`,
		fastcodec.DeleteTopics:     `"timeoutMs": 30000`,
		fastcodec.Metadata:         `"allowAutoTopicCreation": false`,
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
		fastcodec.AlterPartitionReassignments: `"replicas":["<fillin:int32>"]`, // null would cancel
		fastcodec.ConsumerGroupHeartbeat:      `"topicPartitions":null`,
		fastcodec.StreamsGroupHeartbeat:       `"clientTags":null,"taskOffsets":null`,
	} {
		text, err := Template(key, fastcodec.NoVersion)
		if got := strings.Join(strings.Fields(string(text)), ""); !strings.Contains(got, want) {
			t.Errorf("%v: %s, %v; want %s", key, got, err, want)
		}
	}
}
