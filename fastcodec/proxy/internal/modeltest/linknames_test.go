// Topic ids and lookups in the Link's simulation.

package modeltest

import (
	"slices"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// These topics cause further lookups.
const (
	missingTopic = "missing" // the broker lacks it
	hiddenTopic  = "hidden"  // the client may not see it
	lateTopic    = "late"    // the broker learns of it after linkFeatures.learnsAfter requests
)

var linkTopics = []string{"a", "b", "c", "d", "e", missingTopic, hiddenTopic, lateTopic}

// describe returns what the broker says of a topic after some requests.
func (p *linkPlan) describe(topic string, requests int) metadata.ResponseTopicData {
	answer := metadata.ResponseTopicData{TopicID: idOf(topic)}
	switch {
	case topic == hiddenTopic:
		answer.ErrorCode = fastcodec.CodeTopicAuthorizationFailed
	case topic == missingTopic, topic == lateTopic && requests < p.learnsAfter:
		answer.ErrorCode = fastcodec.CodeUnknownTopicID
	default:
		answer.Topic = []byte(topic)
	}
	return answer
}

// answerLookup answers a Metadata request, which only a Link with Names sends.
func (r *linkRun) answerLookup(req brokertest.Request, socket *simSocket) (fastcodec.Appender, error) {
	var m metadata.Request
	if err := m.Parse(req.Body, req.Version()); err != nil || !r.names || m.AllowAutoTopicCreation() {
		r.fault("the broker gets the lookup %x: %v", req.Body, err)
		return nil, errCut
	}
	var arrived int
	var takes time.Duration
	r.note(func() { arrived, takes, r.nextLookupTakes = r.arrived, r.nextLookupTakes, r.lookupTime })
	isLast := arrived == int(r.last)
	if isLast && r.endsAtLookup {
		r.stopSoon()
	}
	time.Sleep(takes)
	r.note(func() {})
	if isLast && r.endsAtLookup && r.brokerEnds(socket) {
		return nil, errCut
	}

	resp := metadata.NewResponseData()
	for _, topic := range linkTopics {
		answer := r.describe(topic, arrived)
		asked := slices.ContainsFunc(slices.Collect(m.Topics().All()), func(t metadata.RequestTopic) bool { return t.TopicID() == answer.TopicID })
		if asked && !r.onlyLists || m.Topics().IsNull() && answer.Topic != nil {
			resp.Topics = append(resp.Topics, answer)
		}
		if asked && answer.Topic != nil && r.told[topic] {
			r.fault("the Link asks for the topic %s again", topic)
		}
	}
	for _, answer := range resp.Topics {
		r.told[string(answer.Topic)] = true
	}
	return &resp, nil
}

// requestTopic returns the topic that OnRequest gets.
func requestTopic(req *relay.Request[linkValue]) string {
	if m, ok := req.View[produce.Request](); ok {
		return string(m.Topics().At(0).Topic())
	}
	if m, ok := req.View[fetch.Request](); ok {
		return string(m.Topics().At(0).Topic())
	}
	return "none, in " + req.Key().String()
}

// responseTopic returns the topic that OnResponse gets. It makes an Edit that changes nothing.
func responseTopic(resp *relay.Response[linkValue]) string {
	topic := "none, in " + resp.Key().String()
	resp.Edit[produce.Response](func(d *produce.ResponseData) { topic = string(d.Topics[0].Topic) })
	resp.Edit[fetch.Response](func(d *fetch.ResponseData) { topic = string(d.Topics[0].Topic) })
	return topic
}

// checkName checks the topic that a function has got. A lookup follows all earlier requests, and
// precedes all later ones. So both functions get what the broker knows when the request reaches it.
func (r *linkRun) checkName(function string, v linkValue, got string) {
	if want := string(r.describe(r.steps[v.id].topic, v.earlier).Topic); got != want {
		r.fault("%s gets the topic %q for request %d, want %q", function, got, v.id, want)
	}
}
