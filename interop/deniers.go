// The ways in which a proxy can deny a topic for a while.

package main

import (
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// A ban denies one topic while it is on.
type ban struct {
	topic string
	on    atomic.Bool
}

func (b *ban) denies(topic []byte) bool { return b.on.Load() && string(topic) == b.topic }

func (b *ban) code(n layout.Name) fastcodec.ErrorCode {
	if n.Entity == layout.EntityTopic && b.denies(n.Text) {
		return fastcodec.CodeTopicAuthorizationFailed
	}
	return fastcodec.CodeNone
}

// edit returns a function that applies action to the denied topic.
func (b *ban) edit(action rewrite.Action) rewrite.NameFunc {
	return func(name, _ []byte) ([]byte, rewrite.Action) {
		if b.denies(name) {
			return nil, action
		}
		return nil, rewrite.Keep
	}
}

// A denier is a policy that enforces a ban.
type denier struct {
	name    string
	options func(*ban) proxy.Options
}

// advisedDeniers fail only the denied topic, and cover all APIs.
var advisedDeniers = []denier{
	{"Permit", func(b *ban) proxy.Options {
		return proxy.Options{Handler: proxy.Permit(func(_ *proxy.Session, a layout.Action) bool {
			return a.Resource != fastcodec.ACLResourceCluster && !b.denies(a.Name)
		})}
	}},
	{"Authorize", func(b *ban) proxy.Options {
		return proxy.Options{Handler: proxy.Authorize(func(_ *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
			return b.code(n)
		})}
	}},
	{"RefuseNames", func(b *ban) proxy.Options {
		return onRequests(proxy.AnyAPI, func(r *proxy.Request) { r.RefuseNames(b.code) })
	}},
	{"Hide", func(b *ban) proxy.Options {
		return onTopics(rewrite.Names{Request: b.edit(rewrite.Hide), Response: b.edit(rewrite.Hide)})
	}},
}

// roughDeniers fail whole requests, or look at only one API or direction. They must not leak either.
var roughDeniers = []denier{
	{"Refuse", func(b *ban) proxy.Options {
		return onRequests(proxy.AnyAPI, func(r *proxy.Request) {
			m, err := layout.For(r.Key(), false, r.Version())
			if err != nil {
				r.Close(err)
				return
			}
			for n := range m.Names(r.Body()) {
				if n.Entity == layout.EntityTopic && b.denies([]byte(r.TopicName(n.Text, n.ID))) {
					r.Refuse(fastcodec.CodeTopicAuthorizationFailed, "")
					return
				}
			}
		})
	}},
	{"RefusePartition", func(b *ban) proxy.Options {
		return onRequests(fastcodec.Fetch, func(r *proxy.Request) {
			if b.on.Load() {
				r.RefusePartition(b.topic, 0, fastcodec.CodeTopicAuthorizationFailed)
			}
		})
	}},
	{"HideInRequests", func(b *ban) proxy.Options { return onTopics(rewrite.Names{Request: b.edit(rewrite.Hide)}) }},
	{"HideInResponses", func(b *ban) proxy.Options { return onTopics(rewrite.Names{Response: b.edit(rewrite.Hide)}) }},
	{"rewrite.Refuse", func(b *ban) proxy.Options { return onTopics(rewrite.Names{Request: b.edit(rewrite.Refuse)}) }},
}

func onRequests(key fastcodec.APIKey, f func(*proxy.Request)) proxy.Options {
	var h proxy.Handler
	h.HandleRequest(key, f)
	return proxy.Options{Handler: &h}
}

func onTopics(names rewrite.Names) proxy.Options {
	return proxy.Options{Edits: rewrite.Edits{Topics: names}}
}
