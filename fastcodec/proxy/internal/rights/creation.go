// Topics that Metadata or a streams heartbeat would create.

package rights

import (
	"bytes"
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// FlagVersion is the first version of Metadata that can forbid the creation of topics.
const FlagVersion = 4

func newCreationScan(request *schema.Message, version int16) *message.Scan {
	for _, n := range request.NeedsAt(version) {
		if n.Subject != schema.OnCreated {
			continue
		}
		root := message.New(request, version)
		if i := root.Index(n.Field); i >= 0 {
			var q message.Query
			q.Report(int(q.Keep(&root.Fields[i])), root, &root.Fields[i])
			return q.Compile(root)
		}
	}
	return nil
}

// ForbidCreation clears the flag in the checked body of a Metadata request.
func (api *API) ForbidCreation(body []byte, version int16) {
	var s message.Scanner
	s.Run(body, api.creation[version], func(slot int) bool {
		body[s.Values[slot].At] = 0
		return false
	})
}

// RefuseMissing gives the missing topics in a Metadata response the code of a denied creation.
func RefuseMissing(body []byte, version int16) {
	m, _ := layout.For(fastcodec.Metadata, true, version)
	for code, err := range m.Find(body, layout.EntityErrorCode) {
		if err == nil && fastcodec.ErrorCode(binary.BigEndian.Uint16(code)) == fastcodec.CodeUnknownTopicOrPartition {
			binary.BigEndian.PutUint16(code, uint16(fastcodec.CodeTopicAuthorizationFailed))
		}
	}
}

// Creates reports whether the client may create a topic.
func (allow Allow) Creates(key fastcodec.APIKey, name []byte) bool {
	return len(name) > 0 && allow(layout.Action{Key: key, Resource: fastcodec.ACLResourceTopic, Operation: fastcodec.ACLOperationCreate,
		Name: name, Optional: key == fastcodec.Metadata, Code: fastcodec.CodeTopicAuthorizationFailed, Offset: -1})
}

// InternalTopics returns the internal topics in a StreamsGroupDescribe response of version 0, or
// its error code. topics is nil only if there is no topology, as for a new group.
func InternalTopics(body []byte) (topics [][]byte, code fastcodec.ErrorCode, err error) {
	var response streamsgroupdescribe.Response
	if err := response.Parse(body, 0); err != nil {
		return nil, 0, err
	}
	for g := range response.Groups().All() {
		if code := g.ErrorCode(); code != 0 && code != fastcodec.CodeGroupIDNotFound {
			return nil, code, nil
		}
		for s := range g.Topology().Subtopologies().All() {
			if topics == nil {
				topics = [][]byte{}
			}
			for _, list := range [...]streamsgroupdescribe.ResponseTopicInfos{s.StateChangelogTopics(), s.RepartitionSourceTopics()} {
				for t := range list.All() {
					topics = append(topics, bytes.Clone(t.Topic()))
				}
			}
		}
	}
	return topics, 0, nil
}
