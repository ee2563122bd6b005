// Package verdicts reads testdata/verdicts.jsonl.gz: what a broker of Kafka 4.4 with its
// StandardAuthorizer answered to 181 requests of 11 users. The first line has their ACLs. The
// topic p.topic existed, and p.new didn't.
package verdicts

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// TopicID stands for the id of p.topic in the requests.
var TopicID, _ = fastcodec.ConsumeUUID([]byte("p.topic........."))

// Request is a request with Kafka's verdict by user: allow, deny[CODE], deny(empty) for a filtered
// list, or deny for a topic that wasn't created.
type Request struct {
	API, Case string
	Version   int16
	Body      json.RawMessage
	Kafka     map[string]string
}

// Load reads the file.
func Load() (acls []ACL, requests []Request, err error) {
	err = conform.EachLine("verdicts.jsonl.gz", func(line []byte) error {
		if acls == nil {
			return json.Unmarshal(line, &struct{ ACLs *[]ACL }{&acls})
		}
		requests = append(requests, Request{})
		return json.Unmarshal(line, &requests[len(requests)-1])
	})
	return acls, requests, err
}

// ACL allows an operation on the names with a prefix.
type ACL struct {
	User, Prefix        string
	Resource, Operation int8
}

var implied = map[int8]int8{
	fastcodec.ACLOperationRead: fastcodec.ACLOperationDescribe, fastcodec.ACLOperationWrite: fastcodec.ACLOperationDescribe,
	fastcodec.ACLOperationDelete: fastcodec.ACLOperationDescribe, fastcodec.ACLOperationAlter: fastcodec.ACLOperationDescribe,
	fastcodec.ACLOperationAlterConfigs: fastcodec.ACLOperationDescribeConfigs,
}

// Allows decides as Kafka's authorizer does.
func Allows(acls []ACL, user string, a layout.Action) bool {
	return slices.ContainsFunc(acls, func(acl ACL) bool {
		return acl.User == user && acl.Resource == a.Resource && (a.Name == nil || strings.HasPrefix(string(a.Name), acl.Prefix)) &&
			(acl.Operation == a.Operation || acl.Operation == fastcodec.ACLOperationAll || implied[acl.Operation] == a.Operation)
	})
}

// Denials returns the codes of failed authorization in a response, sorted and each once.
func Denials(m *layout.Message, body []byte) (codes []int, err error) {
	for r, err := range m.ErrorCodes(body) {
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(r.Code.String(), "AUTHORIZATION_FAILED") {
			codes = append(codes, int(r.Code))
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes), nil
}
