// Topics that a broker creates in passing. Any topic can be missing by the time a request arrives,
// so Permit forwards none that could create a topic without the right.

package proxy

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/rights"
)

// creationForbidden is the Value of a Metadata request whose flag was cleared.
type creationForbidden struct{}

func (p *permit) forbidCreation(r *Request) {
	r.Replace((*fastcodec.Raw)(&r.body))
	r.current()
	p.api.ForbidCreation(r.body, r.Version())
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
	t := s.ids.topology
	if t == nil || t.link != r.link || t.principal != s.Principal() || t.epoch != beat.MemberEpoch() ||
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
		t = &topology{r.link, s.Principal(), bytes.Clone(beat.GroupID()), bytes.Clone(beat.MemberID()), beat.MemberEpoch(), topics}
		if topics != nil && t.epoch > 0 {
			s.ids.topology = t
		}
	}
	if slices.ContainsFunc(t.topics, func(name []byte) bool { return !allow.Creates(r.Key(), name) }) {
		r.Refuse(fastcodec.CodeTopicAuthorizationFailed, "authorization failed: needs CREATE on the group's internal topics")
	}
}
