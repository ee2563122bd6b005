// Names that Kafka refuses, but would accept after a prefix.

package rewrite

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// illegal reports whether a prefix of the rule could make an illegal name legal.
func (e *editor) illegal(r *rule, name []byte) bool {
	return (len(name) == 0 || name[0] <= '.') && e.brokerRefuses(r, name) // few names get that far
}

func (e *editor) brokerRefuses(r *rule, name []byte) bool {
	if !r.prefixes {
		return false
	}
	switch r.kind() {
	case topicName:
		return len(name) == 0 || string(name) == "." || string(name) == ".."
	case transactionName:
		return len(name) == 0
	case groupName:
		// Offsets can be committed for any group id, so other APIs need the prefix to keep tenants apart.
		switch e.plan.key {
		case fastcodec.ConsumerGroupHeartbeat, fastcodec.ShareGroupHeartbeat, fastcodec.StreamsGroupHeartbeat:
			return len(schema.Trim(name)) == 0
		case fastcodec.JoinGroup, fastcodec.AlterShareGroupOffsets, fastcodec.DescribeConfigs, fastcodec.AlterConfigs, fastcodec.IncrementalAlterConfigs:
			return len(name) == 0
		}
	}
	return false
}
