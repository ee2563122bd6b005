package layout_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
	"github.com/kafkawire/kafkawire/internal/testkit/verdicts"
)

// actionsOf returns the actions of a body, each with its code.
func actionsOf(t *testing.T, m *layout.Message, body []byte) string {
	t.Helper()
	var all []string
	for a, err := range m.Actions(body, func(id fastcodec.UUID) []byte { return map[uint64][]byte{1: []byte("one")}[id.Lo] }) {
		if err != nil {
			t.Fatal(err)
		}
		line := fmt.Sprintf("%v %d", a, a.Code)
		if a.OrCluster != 0 {
			line += fmt.Sprint(" or ", a.OrCluster)
		}
		if a.Optional {
			line += "?"
		}
		all = append(all, line)
	}
	return strings.Join(all, ", ")
}

func TestActionsDependOnFieldsAndVersions(t *testing.T) {
	const one, unknown = `{"topicId":"AAAAAAAAAAAAAAAAAAAAAQ"}`, `{"topicId":"AAAAAAAAAAAAAAAAAAAAAg"}`
	for _, c := range []struct {
		message    string
		version    int16
		body, want string
	}{
		{"ProduceRequest", 12, `{"transactionalId":"","topicData":[{"name":""}]}`, `WRITE on TRANSACTIONAL_ID "" 53, WRITE on TOPIC "" 29`},
		{"FetchRequest", 15, `{"topics":[` + one + `,` + unknown + `,{}]}`, `READ on TOPIC "one" 29, CLUSTER_ACTION on CLUSTER 100, CLUSTER_ACTION on CLUSTER 100`},
		{"FetchRequest", 15, `{"replicaState":{"replicaId":0},"topics":[` + one + `]}`, `CLUSTER_ACTION on CLUSTER 29`},
		{"FetchRequest", 14, `{"replicaId":0,"topics":[` + one + `]}`, `CLUSTER_ACTION on CLUSTER 29`},
		{"FetchRequest", 12, `{"replicaId":-2,"topics":[{"topic":"a"},{"topic":"__cluster_metadata"}]}`, `READ on TOPIC "a" 29, CLUSTER_ACTION on CLUSTER 29`},
		{"MetadataRequest", 0, `{"topics":[]}`, ``},
		{"MetadataRequest", 3, `{"topics":[{"name":"a"}]}`, `DESCRIBE on TOPIC "a" 29, CREATE on TOPIC "a" 29 or 5?`},
		{"MetadataRequest", 4, `{"topics":[{"name":"a"}],"allowAutoTopicCreation":false}`, `DESCRIBE on TOPIC "a" 29`},
		{"FindCoordinatorRequest", 6, `{"keyType":9,"coordinatorKeys":["a"]}`, `CLUSTER_ACTION on CLUSTER 31`},
		{"InitProducerIdRequest", 6, `{"transactionalId":null}`, `WRITE on any TOPIC 31 or 12`},
		{"InitProducerIdRequest", 6, `{"transactionalId":"a","enable2Pc":true}`, `WRITE on TRANSACTIONAL_ID "a" 53, TWO_PHASE_COMMIT on TRANSACTIONAL_ID "a" 53`},
		{"AlterConfigsRequest", 2, `{"resources":[{"resourceType":4,"resourceName":""}]}`, `ALTER_CONFIGS on CLUSTER 31`},
		{"DescribeClusterRequest", 1, `{"endpointType":2}`, `ALTER on CLUSTER 31`},
		{"ListTransactionsRequest", 2, `{"transactionalIdPattern":"a.*"}`, ``},
		{"ConsumerGroupHeartbeatRequest", 1, `{"groupId":"g","subscribedTopicRegex":"a.*"}`, `READ on GROUP "g" 30, CLUSTER_ACTION on CLUSTER 29`},
		{"ConsumerGroupHeartbeatRequest", 1, `{"groupId":"g","subscribedTopicRegex":""}`, `READ on GROUP "g" 30`},
		{"StreamsGroupHeartbeatRequest", 0, `{"groupId":"g","topology":{"subtopologies":[{"sourceTopics":["a"],"repartitionSourceTopics":[{"name":"b"}]}]}}`,
			`READ on GROUP "g" 30, DESCRIBE on TOPIC "a" 29, DESCRIBE on TOPIC "b" 29, CREATE on TOPIC "b" 29 or 5?`},
		{"ListGroupsResponse", 5, `{"groups":[{"groupId":"g"}]}`, `DESCRIBE on GROUP "g" 30 or 8?`},
		{"DeleteGroupsResponse", 2, `{"results":[{"groupId":"g"}]}`, ``},
	} {
		m, err := layout.Named(c.message, c.version)
		if err != nil {
			t.Fatal(err)
		}
		body, err := verdicts.Body(m, []byte(c.body))
		if err != nil {
			t.Fatal(err)
		}
		if got := actionsOf(t, m, body); got != c.want {
			t.Errorf("%s v%d %s:\ngot  %s\nwant %s", c.message, c.version, c.body, got, c.want)
		}
	}
}

func TestReplicaFetchNeedsClusterActionHoweverItEnds(t *testing.T) {
	const state = "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02"
	for version := int16(15); fastcodec.Fetch.HasVersion(version); version++ {
		m, _ := layout.For(fastcodec.Fetch, false, version)
		body, err := verdicts.Body(m, []byte(`{"topics":[{"topicId":"AAAAAAAAAAAAAAAAAAAAAQ"}]}`))
		if err != nil {
			t.Fatal(err)
		}
		for tags, replica := range map[string]bool{
			"\x01\x01\x0d" + state + "\x00":             true,
			"\x01\x01\x0d" + state + "\x00\x00":         true, // a trailing byte
			"\x02\x01\x0d" + state + "\x00\x09\x00":     true, // an unknown tag after it
			"\x01\x01\x0f" + state + "\x01\x09\x00":     true, // and within it
			"\x01\x81\x00\x8d\x00" + state + "\x00":     true, // padded varints
			"\x01\x09\x0f\x01\x0d" + state + "\x00":     false,
			"\x01\x01\x0d\xff" + state[1:] + "\x00\x00": false,
		} {
			got := actionsOf(t, m, []byte(string(body[:len(body)-1])+tags))
			if strings.HasSuffix(got, "CLUSTER_ACTION on CLUSTER 29") != replica || !replica && got != `READ on TOPIC "one" 29` {
				t.Errorf("v%d, %x: %s", version, tags, got)
			}
		}
	}
}

func TestWhatHasNoMarkNeedsClusterAction(t *testing.T) {
	for marks, code := range map[string]int{"": 31, ", needs topic READ 0": 31, ", needs group READ": 29} {
		api, err := schema.ParseAPI("new", []byte("api 120 New\nrequest 0-1"+marks+"\n  Name string topic\nresponse 0-1\n"))
		if err != nil {
			t.Fatal(err)
		}
		m, err := layout.Compile(api.Messages[0], 1)
		if err != nil {
			t.Fatal(err)
		}
		if got := actionsOf(t, m, []byte{0, 1, 'a'}); got != fmt.Sprint("CLUSTER_ACTION on CLUSTER ", code) {
			t.Errorf("%q: %s", marks, got)
		}
	}
}

func TestActionsOfAllVectorsAllocateNothingAndReportCuts(t *testing.T) {
	vectors, err := conform.Vectors("vectors")
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range vectors {
		m, err := layout.For(v.API, v.Response(), v.Version)
		if err != nil {
			t.Fatal(err)
		}
		last := func(body []byte) (err error) {
			for range m.Actions(body, nil) {
				break
			}
			for _, err = range m.Actions(body, nil) {
			}
			return err
		}
		body := v.Frame[v.BodyAt:]
		if n := testenv.Allocations(3, func() { err = last(body) }); err != nil || n > 0 && !testenv.Race {
			t.Errorf("%v: %v, %v allocations", &v, err, n)
		}
		if len(body) > 0 && last(body[:len(body)-1]) == nil {
			t.Errorf("%v: no error without the last byte", &v)
		}
	}
}
