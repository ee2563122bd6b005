package ask

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

func TestEveryVersionHasKafkasDefaultsUnlessMarked(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		lowest, highest, _ := key.Versions()
		for version := lowest; version <= highest; version++ {
			write := func(r *Request, err error) (body []byte) {
				if err == nil {
					body, err = r.AppendTo(nil, version)
				}
				if err != nil {
					t.Errorf("%v v%d: %v", key, version, err)
				}
				return body
			}
			r, err := FromJSON(key, version, []byte(" {}\n"))
			if _, missing := errors.AsType[missingError](err); missing {
				continue
			}
			want, _ := all.Request(key).Data.AppendTo(nil, version)
			marked := slices.ContainsFunc(r.schema.Root.Fields, func(f *schema.Field) bool { return f.Usual != "" || f.Initially != "" })
			if got := write(r, err); !marked && !bytes.Equal(got, want) {
				t.Errorf("%v v%d: {} is %x, want %x", key, version, got, want)
			}
			if slices.Contains(readOnly, key) {
				write(WithoutJSON(key, version))
			}
		}
	}
}

var bodies = []struct {
	key        fastcodec.APIKey
	served     int16
	body, want string
}{
	{fastcodec.Produce, 13, `{"topicData":[{"name":"t","partitionData":[]}]}`, "chose v12"},
	{fastcodec.Produce, 13, `{"topicData":[{"name":"t","topicId":"AAAAAAAAAAAAAAAAAAAAAA","partitionData":[]}]}`, "chose v12"},
	{fastcodec.Produce, 13, `{"topicData":[{"name":"t","topicId":"00000000-0000-0000-0000-000000000000","partitionData":[]}]}`, "chose v12"},
	{fastcodec.Produce, 13, `{"topicData":[{"name":"t","topicId":"AAAAAAAAAAAAAAAAAAAAAg","partitionData":[]}]}`, "name: not in this version, only in 0-12; give either it or topicId"},
	{fastcodec.Produce, 13, `{"topicData":[{"topicId":"AAAAAAAAAAAAAAAAAAAAAg","partitionData":[]}]}`, "chose v13"},
	{fastcodec.OffsetCommit, 10, `{"groupId":"g","topics":[{"name":"t","topicId":"AAAAAAAAAAAAAAAAAAAAAg","partitions":[]}]}`, "give either it or topicId"},
	{fastcodec.Metadata, 13, `{"topics":[{"name":"t"},{"topicId":"AAAAAAAAAAAAAAAAAAAAAg"}]}`, "topics: a broker ignores the elements without topicId"},
	{fastcodec.Metadata, 13, `{"topics":[{"name":"t"},{"name":"u"}]}`, "chose v13"},
	{fastcodec.Produce, 9, `{"topicData":[{"topicId":"AAAAAAAAAAAAAAAAAAAAAg","partitionData":[]}]}`, "topicData[0].topicId: not in this version, only in 13+"},
	{fastcodec.Produce, 13, `{"topicData":[{"name":"t","partitionData":[{"index":"0"}]}]}`, "want an integer"},
	{fastcodec.Produce, 13, `{"topics":[]}`, `the nearest is "topicData"`},
	{fastcodec.Produce, 13, `{"timeout_ms":1}`, `the nearest is "timeoutMs"`},
	{fastcodec.Produce, 13, `{"acks":1,"acks":0}`, "given twice"},
	{fastcodec.Produce, 13, `{"topicData":[],"unknownTags":[{"tag":9,"data":""}]}`, "chose v13"},
	{fastcodec.DeleteTopics, 6, `{"topicNames":["a"]}`, "chose v5"},
	{fastcodec.DeleteTopics, 6, `{"topicNames":["a"],"topics":[{"name":"b"}]}`, "topicNames: not in this version"},
	{fastcodec.CreateTopics, 0, `{"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}],"validateOnly":true}`, "validateOnly: not in this version"},
	{fastcodec.Fetch, 3, `{"isolationLevel":1,"topics":[{"topic":"t","partitions":[{"partition":0}]}]}`, "isolationLevel: not in this version"},
	{fastcodec.Fetch, 11, `{"replicaState":{"replicaId":-1},"sessionId":1}`, "chose v11"},
	{fastcodec.ListOffsets, 9, `{"topics":[{"partitions":[{"partition":0}]}]}`, `"topics[0].partitions[0].partition"; the nearest is "partitionIndex"`},
	{fastcodec.ListOffsets, 9, `{"timeoutMs":30000,"topics":[{"name":"t","partitions":[{"partitionIndex":0}]}]}`, "chose v9"},
	{fastcodec.ListOffsets, 9, `{"timeoutMs":5,"topics":[{"name":"t","partitions":[{"partitionIndex":0}]}]}`, "timeoutMs: not in this version"},
	{fastcodec.IncrementalAlterConfigs, 1, `{"resources":[{"resourceType":4}]}`, "resources[0].resourceName is missing"},
	{fastcodec.IncrementalAlterConfigs, 1, `{"resources":[{"resourceType":4,"resourceName":"","configs":[]}]}`, "chose v1"},
	{fastcodec.AlterPartitionReassignments, 0, `{"topics":[{"name":"t","partitions":[{"partitionIndex":0}]}]}`, "replicas is missing"},
	{fastcodec.OffsetCommit, 9, `{"groupId":"g","topics":[{"name":"t","partitions":[{"partitionIndex":0}]}]}`, "committedOffset is missing"},
	{fastcodec.TxnOffsetCommit, 4, `{"transactionalId":"x","groupId":"g","producerId":1,"producerEpoch":0,"topics":[{"name":"t","partitions":[{"partitionIndex":0}]}]}`, "committedOffset is missing"},
	{fastcodec.AlterShareGroupOffsets, 0, `{"groupId":"g","topics":[{"topicName":"t","partitions":[{"partitionIndex":0}]}]}`, "startOffset is missing"},
	{fastcodec.AlterConfigs, 2, `{"resources":[{"resourceType":2,"resourceName":"t"}]}`, "resources[0].configs is missing"},
	{fastcodec.Metadata, 13, `{"topics":["t"]}`, "want an object"},
	{fastcodec.ElectLeaders, 2, `null`, "want an object"},
	{fastcodec.ElectLeaders, 2, ``, json.Unmarshal(nil, new(struct{})).Error()},
	{fastcodec.ElectLeaders, 2, "{}\n{}", "line 2"},
}

func TestVersionCarriesTheGivenFieldsOrTheErrorNamesOne(t *testing.T) {
	for _, tt := range bodies {
		r, err := FromJSON(tt.key, fastcodec.NoVersion, []byte(tt.body))
		var version int16
		if err == nil {
			version, err = r.choose(0, tt.served)
		}
		if got := fmt.Sprintf("chose v%d, error %v", version, err); !strings.Contains(got, tt.want) {
			t.Errorf("%v %s: %s; want %s", tt.key, tt.body, got, tt.want)
		}
	}
}

// FuzzFromJSON checks that an accepted body is written as a well-formed request.
func FuzzFromJSON(f *testing.F) {
	for _, tt := range bodies {
		f.Add(uint8(tt.key), uint8(tt.served), tt.body)
	}
	f.Fuzz(func(t *testing.T, key, version uint8, text string) {
		r, err := FromJSON(fastcodec.APIKey(key), int16(version), []byte(text))
		if err != nil {
			return
		}
		body, _ := r.AppendTo(nil, r.version)
		m, _ := layout.For(r.APIKey(), false, r.version)
		if end, err := m.Check(body); err != nil || end != len(body) {
			t.Errorf("%x: end %d, %v", body, end, err)
		}
	})
}
