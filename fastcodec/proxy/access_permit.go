// Rights as Kafka has them.

package proxy

import (
	"bytes"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describelogdirs"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/rights"
)

// Permit returns a Handler that asks allow what Kafka would ask its authorizer, in all APIs, and
// refuses with Kafka's codes. The allowed parts of a request are forwarded. Lists and
// AuthorizedOperations show only what the client has a right to.
//
// Return false for whatever you don't recognize. No operation implies another: allow DESCRIBE
// wherever you allow READ or WRITE. No right on the cluster replaces one on a topic. The [manual]
// lists the rights that clients need, and where Permit is stricter than Kafka.
//
// All connections call allow at once. Allowed frames cost no allocation, unless they could create a
// topic. Permit then asks the broker, and later Handlers see its questions as the client's requests.
//
// [manual]: https://github.com/kafkawire/kafkawire/blob/main/docs/access.md
func Permit(allow func(*Session, layout.Action) bool) *Handler {
	h := &Handler{link: link{hides: true, permits: true}}
	h.allowsPatterns = func(s *Session) bool {
		return allow(s, layout.Action{Key: fastcodec.ConsumerGroupHeartbeat, Resource: fastcodec.ACLResourceCluster,
			Operation: fastcodec.ACLOperationClusterAction, Optional: true, Offset: -1})
	}
	for key, api := range rights.APIs() {
		p := &permit{api: api, allow: allow}
		p.hides = p.hidingCode
		if api.Tokens {
			h.HandleRequest(key, refuseTokens)
		} else if !api.Free {
			h.HandleRequest(key, p.request)
		}
		if api.Adapts {
			h.HandleResponse(key, p.response)
		}
	}
	return Chain(h) // functions that are added to it replace none of these
}

// DenyTopics returns a [Permit] that denies all clients the topics with exactly these names, and whatever
// else could reveal their records: all rights on the cluster, Kafka's internal topics, and the topics that
// begin with "dlq.", to which brokers can copy any record. It allows everything else.
func DenyTopics(topics ...string) *Handler {
	denied := map[string]bool{"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true}
	for _, topic := range topics {
		denied[topic] = true
	}
	return Permit(func(_ *Session, a layout.Action) bool {
		if a.Resource == fastcodec.ACLResourceTopic {
			return !denied[string(a.Name)] && !bytes.HasPrefix(a.Name, []byte(deadLetterDefault))
		}
		return a.Resource != fastcodec.ACLResourceCluster
	})
}

func refuseTokens(r *Request) {
	r.Refuse(fastcodec.CodeDelegationTokenAuthorizationFailed, "delegation tokens aren't available through this proxy")
}

// permit is the part of Permit for one API.
type permit struct {
	api   *rights.API
	allow func(*Session, layout.Action) bool
	hides func(*Response, layout.Name) fastcodec.ErrorCode // p.hidingCode, made once
}

func (p *permit) of(s *Session) rights.Allow {
	return func(a layout.Action) bool { return p.allow(s, a) }
}

// hidingCode returns a code if the client may not see a name. Clients get it only for a topic of ShareFetch.
func (p *permit) hidingCode(r *Response, n layout.Name) fastcodec.ErrorCode {
	if p.api.Hides(n, p.of(r.session)) {
		return fastcodec.CodeTopicAuthorizationFailed
	}
	return 0
}

func (p *permit) request(r *Request) {
	s := r.session
	m := p.api.Requests[r.Version()] // only known versions are served
	var denied map[int]partial.Cause // by offset
	var mayCreate, mayNotCreate, follower bool
	for a, err := range m.Actions(r.body, s.reachableTopic) {
		if err != nil {
			r.Close(err)
			return
		}
		// Each later heartbeat of a streams group can create its topics, so there the right is a must.
		a.Optional = a.Optional && a.Key == fastcodec.Metadata
		switch {
		case denied != nil && denied[a.Offset].Code != 0:
		case a.Code != fastcodec.CodeUnknownTopicID && p.of(s).Grants(&a):
			mayCreate = mayCreate || a.Optional
			follower = follower || a.Key == fastcodec.Fetch && a.Resource == fastcodec.ACLResourceCluster
		case a.Optional:
			mayNotCreate = true
		case a.Key == fastcodec.DescribeLogDirs && r.Version() < 3:
			r.Answer(&describelogdirs.ResponseData{}) // Kafka's refusal in the versions without a code
			return
		case a.Offset < 0:
			r.Refuse(a.Code, rights.Reason(a))
			return
		default:
			if denied == nil {
				denied = make(map[int]partial.Cause)
			}
			denied[a.Offset] = partial.Cause{Code: a.Code, Message: rights.Reason(a)}
		}
	}
	if denied != nil {
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
			why := denied[n.Offset]
			if why.Code == 0 && n.Entity == layout.EntityTopic && r.Key() == fastcodec.AddPartitionsToTxn {
				why.Code = fastcodec.CodeOperationNotAttempted // Kafka adds all partitions or none
			}
			r.Reason(why.Message)
			return why.Code
		})
	}
	if groups := r.deadLetterGroups(); groups != nil {
		if a := clusterAction(r.Key()); !p.allow(s, a) {
			r.refuseGroups(groups, "a dead-letter config: "+rights.Reason(a))
		}
	}
	switch {
	case follower:
		p.checkFollower(r)
	case mayNotCreate && (mayCreate || r.Version() < rights.FlagVersion):
		p.splitMetadata(r)
	case mayNotCreate:
		p.forbidCreation(r)
	case r.Key() == fastcodec.StreamsGroupHeartbeat && denied == nil:
		p.checkTopology(r)
	case r.Key() == fastcodec.IncrementalAlterConfigs && s.upstream.controller:
		p.checkLogLevels(r)
	default:
		r.openCursor()
	}
}

func clusterAction(key fastcodec.APIKey) layout.Action {
	return layout.Action{Key: key, Resource: fastcodec.ACLResourceCluster, Operation: fastcodec.ACLOperationClusterAction, Code: fastcodec.CodeClusterAuthorizationFailed, Offset: -1}
}

// checkFollower asks for READ on the topics of a follower's Fetch, for which Kafka needs only CLUSTER_ACTION.
func (p *permit) checkFollower(r *Request) {
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
		a := layout.Action{Key: r.Key(), Resource: fastcodec.ACLResourceTopic, Operation: fastcodec.ACLOperationRead,
			Name: n.Text, Code: fastcodec.CodeTopicAuthorizationFailed, Offset: n.Offset}
		if p.allow(r.session, a) {
			return 0
		}
		return a.Code
	})
}

// checkLogLevels asks for the right that controllers require for them, unlike brokers.
func (p *permit) checkLogLevels(r *Request) {
	a := clusterAction(r.Key())
	r.Reason(rights.Reason(a))
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
		a.Offset = n.Offset
		if n.Type == fastcodec.ConfigResourceBrokerLogger && !p.allow(r.session, a) {
			return a.Code
		}
		return 0
	})
}

func (p *permit) response(r *Response) {
	allow := p.of(r.session)
	switch value := r.Value.(type) {
	case creationForbidden:
		rights.RefuseMissing(r.body, r.version)
	case *question:
		defer value.take(r)
		if r.key != fastcodec.Metadata { // the client sees nothing of it
			return
		}
	}
	switch r.key {
	case fastcodec.CreateTopics:
		data, err := rights.WithoutConfigs(r.body, r.version, allow)
		r.err = err
		if data != nil {
			r.Replace(data)
		}
	case fastcodec.ConsumerGroupDescribe, fastcodec.ShareGroupDescribe, fastcodec.StreamsGroupDescribe:
		r.frame, r.err = p.api.RefuseGroups(r.received, r.body, r.version, r.session.reachableTopic, allow)
	default:
		if p.api.Filters {
			r.hide(p.hides)
		}
	}
	if r.err == nil {
		changed, err := p.api.MaskOperations(r.currentBody(), r.version, allow)
		r.raised, r.err = r.raised || changed, err
	}
}

// reachableTopic returns the client's name for a topic id of the current request, or nil.
func (s *Session) reachableTopic(id fastcodec.UUID) (name []byte) {
	if s.ids.hide == nil || !s.ids.hide[id] {
		name, _ = s.topicText(id)
	}
	return name
}
