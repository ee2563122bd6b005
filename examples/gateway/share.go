package main

import (
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// stoppedGroups holds the share groups that have met a record that can't be decrypted. They fetch
// nothing until the gateway restarts, since a broker gives a record up after a few deliveries.
type stoppedGroups struct{ names sync.Map }

// check refuses the ShareFetch of a stopped group, and notes the group for stop.
func (g *stoppedGroups) check(r *proxy.Request) {
	var req sharefetch.Request
	if r.Parse(&req) != nil {
		return
	}
	r.Value = string(req.GroupID())
	if _, stopped := g.names.Load(r.Value); stopped && req.ShareSessionEpoch() >= 0 { // else it only closes the session
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
			if n.Entity == layout.EntityTopic {
				return undecryptable
			}
			return fastcodec.CodeNone
		})
	}
}

// stop stops the group of a response, if it is one to ShareFetch.
func (g *stoppedGroups) stop(r *proxy.Response) {
	if r.Key() == fastcodec.ShareFetch {
		g.names.Store(r.Value, true)
	}
}
