package main

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// grants holds, by user, the prefixes of the topics, groups and transactional ids that they may use.
type grants map[string][]string

// access refuses all other names in every request, and leaves them out of every list.
func access(g grants) *proxy.Handler {
	return proxy.Authorize(func(s *proxy.Session, _ fastcodec.APIKey, name layout.Name) fastcodec.ErrorCode {
		var denied fastcodec.ErrorCode
		switch name.Entity {
		case layout.EntityTopic:
			denied = fastcodec.CodeTopicAuthorizationFailed
		case layout.EntityGroup:
			denied = fastcodec.CodeGroupAuthorizationFailed
		case layout.EntityTransaction:
			denied = fastcodec.CodeTransactionalIDAuthorizationFailed
		default: // such as the configuration of a broker
			return fastcodec.CodeClusterAuthorizationFailed
		}
		if g.allow(s.Principal().Name, name) {
			return fastcodec.CodeNone
		}
		return denied
	})
}

func (g grants) allow(user string, name layout.Name) bool {
	if name.Match != layout.MatchExact {
		return false // a prefix, a pattern or "all" can reach the names of others
	}
	return slices.ContainsFunc(g[user], func(prefix string) bool {
		return len(name.Text) >= len(prefix) && string(name.Text[:len(prefix)]) == prefix
	})
}
