package main

import (
	"bytes"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A grant allows operations on the resources whose names have a prefix.
type grant struct {
	prefix                string
	resources, operations []int8
}

var (
	topics = []int8{fastcodec.ACLResourceTopic}
	groups = []int8{fastcodec.ACLResourceGroup}
	named  = []int8{fastcodec.ACLResourceTopic, fastcodec.ACLResourceGroup, fastcodec.ACLResourceTransactionalID}

	read = []int8{fastcodec.ACLOperationDescribe, fastcodec.ACLOperationDescribeConfigs, fastcodec.ACLOperationRead}
	own  = slices.Concat(read, []int8{fastcodec.ACLOperationWrite, fastcodec.ACLOperationCreate,
		fastcodec.ACLOperationDelete, fastcodec.ACLOperationAlter, fastcodec.ACLOperationAlterConfigs})
)

// grants holds the rights by user. A real gateway reads them from its configuration.
var grants = map[string][]grant{
	"alice": {{"alice.", named, own}, {"shared.", named, own}},
	"bob":   {{"bob.", named, own}, {"shared.", named, own}},
	"carol": {{"carol.", groups, read}, {"shared.", topics, read}}, // READ on a group includes its commits
}

// deadLetters begins the only topics that brokers write dead letters to, by default. The topic
// dlq.T has the rights and the key of T.
const deadLetters = "dlq."

// allow reports whether a grant covers an action. Nobody has rights on the cluster.
func allow(s *proxy.Session, a layout.Action) bool {
	anyTopic := a.Resource == fastcodec.ACLResourceTopic && a.Name == nil // asked for idempotent producers
	if a.Resource == fastcodec.ACLResourceTopic {
		a.Name = bytes.TrimPrefix(a.Name, []byte(deadLetters))
	}
	return slices.ContainsFunc(grants[s.Principal().Name], func(g grant) bool {
		return slices.Contains(g.resources, a.Resource) && slices.Contains(g.operations, a.Operation) &&
			(anyTopic || bytes.HasPrefix(a.Name, []byte(g.prefix)))
	})
}
