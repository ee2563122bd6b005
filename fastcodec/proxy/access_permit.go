// Rights as Kafka has them.

package proxy

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describelogdirs"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/internal/deadletter"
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
// lists the rights that clients need, and [layout.Message.Actions] yields them for a request.
//
// All connections call allow at once. Allowed frames cost no allocation, unless they could create a
// topic. Permit then asks the broker, and later Handlers see its questions as the client's requests.
//
// A refusal names a topic only as the request did, by name or by id. Refused share partitions get leader -1.
//
// # Where Permit is stricter than Kafka
//
// Tests compare Permit with 1,991 recorded authorization results of Kafka 4.4, and with a broker's ACLs.
// Permit asks for more in these cases:
//
//   - Creating or deleting topics, OffsetForLeaderEpoch and a follower's Fetch need the right on each topic.
//     In Kafka, a right on the cluster overrides a denial of the topic.
//   - A regular expression in a consumer or streams heartbeat needs CLUSTER_ACTION, because the broker would
//     also assign partitions that the member can't read. Allow it only where Action.Key is that heartbeat.
//   - A streams heartbeat needs CREATE on the group's internal topics even if they exist, because any
//     heartbeat can create them.
//   - Metadata that would create a topic needs CREATE even if the brokers create no topics, because
//     the proxy doesn't know that setting.
//   - DeleteTopics needs DESCRIBE also for a topic id, and DELETE also for a missing topic. Kafka deletes
//     by id without DESCRIBE, and says that a missing topic doesn't exist.
//   - Describing a consumer, share or streams group, or a topology, needs DESCRIBE on every topic in the
//     message, because Permit checks all its names.
//   - Produce with a transactional id always needs WRITE on that id, because Permit doesn't read the batches.
//   - A Fetch of __cluster_metadata needs CLUSTER_ACTION, as controllers require. So does changing a log
//     level at a controller's port, which also needs ALTER_CONFIGS.
//   - DescribeCluster needs ALTER on the cluster if it asks for controllers, as they require.
//
// [manual]: https://github.com/kafkawire/kafkawire/blob/main/docs/access.md
func Permit(allow func(*Session, layout.Action) bool) *Handler {
	h := &Handler{link: link{builtIn: true, permits: true}}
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
//
// [New] and [NewServer] fail for a name that no topic can have, such as "pii.*".
func DenyTopics(topics ...string) *Handler {
	denied := map[string]bool{"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true}
	for _, topic := range topics {
		denied[topic] = true
	}
	h := Permit(func(_ *Session, a layout.Action) bool {
		if a.Resource == fastcodec.ACLResourceTopic {
			return !denied[string(a.Name)] && !deadletter.IsTopic(a.Name)
		}
		return a.Resource != fastcodec.ACLResourceCluster
	})
	if i := slices.IndexFunc(topics, isIllegalTopic); i >= 0 {
		h.before[0].err = fmt.Errorf("proxy: DenyTopics: no topic can have the name %q: give exact names, or use Permit", topics[i])
	}
	return h
}

// isIllegalTopic reports whether Kafka refuses to create a topic with the name.
func isIllegalTopic(name string) bool {
	const characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	return name == "" || name == "." || name == ".." || len(name) > longestTopic || strings.Trim(name, characters) != ""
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

// A ruling is the result of asking for each right that a request needs.
type ruling struct {
	denied                  map[int]partial.Cause // by the offset of the name
	mayCreate, mayNotCreate bool                  // some topic of a Metadata request
	follower                bool                  // a Fetch has been allowed as that of a broker
}

// request refuses what the client has no right to, and then makes the checks that single APIs need.
func (p *permit) request(r *Request) {
	var x ruling
	if !p.askRights(r, &x) {
		return
	}
	if x.denied != nil {
		r.refuseDenied(x.denied)
	}
	if groups := r.deadLetterGroups(); groups != nil {
		if a := clusterAction(r.Key()); !p.allow(r.session, a) {
			r.refuseGroups(groups, "a dead-letter config: "+rights.Reason(a))
		}
	}
	switch {
	case x.follower:
		p.checkFollower(r)
	case x.mayNotCreate && (x.mayCreate || r.Version() < rights.FlagVersion):
		p.splitMetadata(r)
	case x.mayNotCreate:
		p.forbidCreation(r)
	case r.Key() == fastcodec.StreamsGroupHeartbeat && x.denied == nil:
		p.checkTopology(r)
	case r.Key() == fastcodec.IncrementalAlterConfigs && r.session.upstream.controller:
		p.checkLogLevels(r)
	default:
		r.openCursor()
	}
}

// askRights fills x. It returns false if it has decided on the whole request instead.
func (p *permit) askRights(r *Request, x *ruling) bool {
	s, allow := r.session, p.of(r.session)
	m := p.api.Requests[r.Version()] // only known versions are served
	for a, err := range m.Actions(r.body(), s.reachableTopic) {
		if err != nil {
			r.Close(err)
			return false
		}
		// Each later heartbeat of a streams group can create its topics, so there the right is a must.
		a.Optional = a.Optional && a.Key == fastcodec.Metadata
		switch {
		case x.denied != nil && x.denied[a.Offset].Code != 0:
		case a.Code != fastcodec.CodeUnknownTopicID && allow.Grants(&a):
			x.mayCreate = x.mayCreate || a.Optional
			x.follower = x.follower || a.Key == fastcodec.Fetch && a.Resource == fastcodec.ACLResourceCluster
		case a.Optional:
			x.mayNotCreate = true
		case a.Key == fastcodec.DescribeLogDirs && r.Version() < 3:
			r.Answer(&describelogdirs.ResponseData{}) // Kafka's refusal in the versions without a code
			return false
		case a.Offset < 0:
			r.Refuse(a.Code, rights.Reason(a))
			return false
		default:
			if x.denied == nil {
				x.denied = make(map[int]partial.Cause)
			}
			x.denied[a.Offset] = partial.Cause{Code: a.Code, Message: rights.Reason(a)}
		}
	}
	return true
}

// refuseDenied refuses the names at some offsets.
func (r *Request) refuseDenied(denied map[int]partial.Cause) {
	r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
		why := denied[n.Offset]
		if why.Code == 0 && n.Entity == layout.EntityTopic && r.Key() == fastcodec.AddPartitionsToTxn {
			why.Code = fastcodec.CodeOperationNotAttempted // Kafka adds all partitions or none
		}
		r.Reason(why.Message)
		return why.Code
	})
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

// Topics that a broker creates in passing. Any topic can be missing by the time a request arrives,
// so Permit forwards none that could create a topic without the right.

// creationForbidden is the Value of a Metadata request whose flag was cleared.
type creationForbidden struct{}

func (p *permit) forbidCreation(r *Request) {
	if !r.forwards() {
		return
	}
	r.replaceByCopy()
	p.api.ForbidCreation(r.body(), r.Version())
	r.Value = creationForbidden{}
}

// kept returns the Value that a request keeps while it is paused.
func kept[T question | [2]question](r *Request) *T {
	if r.Value == nil {
		r.Value = new(T)
	}
	return r.Value.(*T)
}

// splitMetadata answers a Metadata request from two others: one that creates nothing, and one for
// the topics that the client may create. Versions before 4 can't forbid creation, so they are sent as 4.
func (p *permit) splitMetadata(r *Request) {
	r.withoutRefusedNames()
	var view metadata.Request
	if !r.forwards() || r.Parse(&view) != nil {
		return
	}
	var request metadata.RequestData
	view.BorrowTo(&request)
	var topics [2][]metadata.RequestTopicData
	for _, t := range request.Topics {
		switch {
		case !t.TopicID.IsZero(): // Kafka then ignores all names
			p.forbidCreation(r)
			return
		case p.of(r.session).Creates(r.Key(), t.Topic):
			topics[1] = append(topics[1], t)
		default:
			topics[0] = append(topics[0], t)
		}
	}
	var whole metadata.ResponseData
	questions, version := kept[[2]question](r), max(r.Version(), rights.FlagVersion)
	for i := range questions {
		if request.Topics, request.AllowAutoTopicCreation = topics[i], i == 1; request.Topics == nil {
			continue
		}
		body := r.ask(&questions[i], &request, version)
		if body == nil {
			return
		}
		if !request.AllowAutoTopicCreation {
			rights.RefuseMissing(body, version)
		}
		var response metadata.Response
		if err := response.Parse(body, version); err != nil {
			r.Close(err)
			return
		}
		var part metadata.ResponseData
		response.BorrowTo(&part)
		part.Topics = append(part.Topics, whole.Topics...)
		part.ThrottleTimeMs, part.ErrorCode = max(part.ThrottleTimeMs, whole.ThrottleTimeMs), cmp.Or(part.ErrorCode, whole.ErrorCode)
		whole = part
	}
	r.Answer(&whole)
}

// topology has the internal topics of a streams group, which stay the same during a member's epoch.
type topology struct {
	link          int
	principal     Principal
	group, member []byte
	epoch         int32
	topics        [][]byte
}

// size returns about how much memory t takes.
func (t *topology) size() int {
	size := len(t.group) + len(t.member)
	for _, name := range t.topics {
		size += keySize + len(name)
	}
	return size
}

// checkTopology refuses a streams heartbeat unless the client may create the group's internal topics.
// The broker creates those of the topology that it has stored, whichever one the heartbeat has.
// So Permit asks for them with StreamsGroupDescribe, once per epoch of the member.
func (p *permit) checkTopology(r *Request) {
	s, allow := r.session, p.of(r.session)
	var beat streamsgroupheartbeat.Request
	if r.Parse(&beat) != nil || beat.MemberEpoch() < 0 { // the member leaves
		return
	}
	t := s.topology
	if t == nil || t.link != r.link || t.principal != s.RawPrincipal() || t.epoch != beat.MemberEpoch() ||
		!bytes.Equal(t.group, beat.GroupID()) || !bytes.Equal(t.member, beat.MemberID()) {
		body := r.ask(kept[question](r), &streamsgroupdescribe.RequestData{GroupIDs: [][]byte{beat.GroupID()}}, 0)
		if body == nil {
			return
		}
		topics, code, err := rights.InternalTopics(body)
		if err != nil {
			r.Close(err)
			return
		}
		if code != 0 {
			r.Refuse(code, "the proxy couldn't describe the group")
			return
		}
		t = &topology{r.link, s.RawPrincipal(), bytes.Clone(beat.GroupID()), bytes.Clone(beat.MemberID()), beat.MemberEpoch(), topics}
		if topics != nil && t.epoch > 0 {
			s.topology = t
		}
	}
	if slices.ContainsFunc(t.topics, func(name []byte) bool { return !allow.Creates(r.Key(), name) }) {
		r.Refuse(fastcodec.CodeTopicAuthorizationFailed, "authorization failed: needs CREATE on the group's internal topics")
	}
}
