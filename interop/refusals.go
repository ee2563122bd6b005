// The refusals of Permit and of a broker, compared field by field in the requests that take topic ids.

package main

import (
	"encoding/base64"
	"fmt"
	"regexp"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/verdicts"
)

// inJSON returns an id as Kafka's JSON has it, and so the recorded requests.
func inJSON(id fastcodec.UUID) string {
	return base64.RawURLEncoding.EncodeToString(fastcodec.AppendUUID(nil, id))
}

// byID returns the JSON of a request for p.topic, by its id and with the given JSON for its name.
func byID(name string) []byte {
	return []byte(`{"topics":[{"topicId":"` + inJSON(verdicts.TopicID) + `","name":` + name + `}],"timeoutMs":5000}`)
}

// requestsByID add to the recorded requests, which have the form of both Java and librdkafka wherever
// a topic has only an id. Their Metadata by id has a null name, as librdkafka's.
var requestsByID = []verdicts.Request{
	{API: "Metadata", Case: "by id, as Java", Version: 12, Body: byID(`""`)},
	{API: "Metadata", Case: "by id and name", Version: 12, Body: byID(`"p.topic"`)},
	{API: "DeleteTopics", Case: deletesByID, Version: 6, Body: byID(`null`)},
	{API: "ShareFetch", Case: acknowledges, Version: 1, Body: []byte(`{"groupId":"p.groupS","memberId":"AAAAAAAAAAAAAAAAAAAAAQ","shareSessionEpoch":1,"maxRecords":1,"batchSize":1,` +
		`"topics":[{"topicId":"` + inJSON(verdicts.TopicID) + `","partitions":[{"acknowledgementBatches":[{"acknowledgeTypes":[1]}]}]}]}`)},
}

// deletesByID is a case for the user "none" alone. Others could delete the topic, and Kafka tells its
// name to those who may describe it.
const deletesByID = "by id, without rights"

// acknowledges is a case that continues the session of the recorded request.
const acknowledges = "with acknowledgements"

// incidental matches what may differ between two refusals: texts, and the addresses of brokers.
var incidental = regexp.MustCompile(`"(\w*[eE]rrorMessage|host)":(null|"(\\.|[^"])*")|"port":\d+`)

// comparesFields reports whether the refusals of a request have to be equal in all fields. Those of
// several topics aren't compared, since a broker's order is arbitrary.
func comparesFields(r verdicts.Request, key fastcodec.APIKey, version int16) bool {
	m, err := layout.For(key, false, version)
	return err == nil && m.Has(layout.EntityTopicID) && r.Case != "mixed"
}

// checkRefusalsByID returns an error if conn offers an API with topic ids whose refusal wasn't compared.
func (c *comparison) checkRefusalsByID(conn *client.Conn) error {
	for key := range fastcodec.APIKeys() {
		_, highest, offered := conn.Versions(key)
		if offered && comparesFields(verdicts.Request{}, key, highest) && !c.refusalsByID[key] {
			return fmt.Errorf("no refusal of %v was compared", key)
		}
	}
	return nil
}
