// The ways to deny a topic.

package denialtest

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// denies reports whether a name is denied: to everybody from some time on, and always to eve.
func (k *broker) denies(s *proxy.Session, name []byte) bool {
	return string(name) == topics[secretID] && (k.denied.Load() || s != nil && s.Principal().Name == "eve")
}

// policy returns options that deny the secret topic in one of waysToDeny, or a prefix or mask.
func (k *broker) policy(name string) (o proxy.Options) {
	act := func(a rewrite.Action) rewrite.NameFunc {
		return func(name, _ []byte) ([]byte, rewrite.Action) {
			if k.denies(nil, name) {
				return nil, a
			}
			return nil, rewrite.Keep
		}
	}
	code := func(s *proxy.Session, n layout.Name) fastcodec.ErrorCode {
		if k.denies(s, n.Text) {
			return fastcodec.CodeTopicAuthorizationFailed
		}
		return 0
	}
	o.Handler = new(proxy.Handler)
	switch name {
	case "Permit": // it grants all rights on topics and groups, and none on the cluster
		o.Handler = proxy.Permit(func(s *proxy.Session, a layout.Action) bool {
			return a.Resource != fastcodec.ACLResourceCluster && !k.denies(s, a.Name)
		})
	case "Authorize":
		o.Handler = proxy.Authorize(func(s *proxy.Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode { return code(s, n) })
	case "RefuseNames":
		o.Handler.HandleRequest(proxy.AnyAPI, func(r *proxy.Request) {
			r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode { return code(r.Session(), n) })
		})
	case "Request.Refuse":
		o.Handler.HandleRequest(proxy.AnyAPI, func(r *proxy.Request) {
			m, _ := layout.For(r.Key(), false, r.Version())
			for n := range m.Names(r.Body()) {
				if n.Entity == layout.EntityTopic && k.denies(r.Session(), []byte(r.TopicName(n.Text, n.ID))) {
					r.Refuse(fastcodec.CodeTopicAuthorizationFailed, "")
					return
				}
			}
		})
	case "RefusePartition":
		o.Handler.HandleRequest(fastcodec.Fetch, func(r *proxy.Request) {
			if k.denied.Load() {
				r.RefusePartition(topics[secretID], 0, fastcodec.CodeTopicAuthorizationFailed)
			}
		})
	case "Hide":
		o.Edits.Topics = rewrite.Names{Request: act(rewrite.Hide), Response: act(rewrite.Hide)}
	case "Hide in requests":
		o.Edits.Topics.Request = act(rewrite.Hide)
	case "Hide in responses":
		o.Edits.Topics.Response = act(rewrite.Hide)
	case "rewrite.Refuse":
		o.Edits.Topics.Request = act(rewrite.Refuse)
	case "prefix":
		names := rewrite.Prefix("a.")
		o.Edits = rewrite.Edits{Topics: names, Groups: names, Transactions: names}
	case "mask":
		o.Edits.Records.Response = func(rewrite.Topic) func(records.Record, *records.Edit) {
			return func(_ records.Record, e *records.Edit) { e.ReplaceValue(nil) }
		}
	default:
		panic(name)
	}
	return o
}

var waysToDeny = []string{"Permit", "Authorize", "RefuseNames", "Request.Refuse", "RefusePartition", "Hide", "Hide in requests", "Hide in responses", "rewrite.Refuse"}

// withLogin accepts any password.
func withLogin(o proxy.Options, lifetimeMs int64) proxy.Options {
	var h proxy.Handler
	h.HandleRequest(fastcodec.SaslHandshake, func(r *proxy.Request) { r.Answer(&saslhandshake.ResponseData{Mechanisms: [][]byte{[]byte("PLAIN")}}) })
	h.HandleRequest(fastcodec.SaslAuthenticate, func(r *proxy.Request) { r.Answer(&saslauthenticate.ResponseData{SessionLifetimeMs: lifetimeMs}) })
	o.SASL, o.Handler = true, proxy.Chain(&h, o.Handler)
	return o
}
