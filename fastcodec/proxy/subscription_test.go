package proxy

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// Heartbeats of the member "m".
const (
	beatUnchanged = `{"groupId":"g","memberId":"m","memberEpoch":1,"rebalanceTimeoutMs":-1,"subscribedTopicNames":null,"subscribedTopicRegex":null,"topicPartitions":null}`
	beatOfPattern = `{"groupId":"g","memberId":"m","memberEpoch":1,"rebalanceTimeoutMs":1,"subscribedTopicNames":[],"subscribedTopicRegex":".*","topicPartitions":[]}`
	beatOfNames   = `{"groupId":"g","memberId":"m","memberEpoch":1,"rebalanceTimeoutMs":1,"subscribedTopicNames":["a.own","b.secret"],"subscribedTopicRegex":"","topicPartitions":[]}`
)

// Responses to ApiVersions.
const (
	offersDescribe   = `{"apiKeys":[{"apiKey":68,"maxVersion":1},{"apiKey":69}]}`
	offersHeartbeats = `{"apiKeys":[{"apiKey":68,"maxVersion":1}]}`
	offersNoGroups   = `{"apiKeys":[{"apiKey":55}]}`
)

// coordinator is a broker whose member "m" is assigned ownTopic and othersTopic.
type coordinator struct {
	pattern   string
	offer     string              // offersDescribe by default
	refusal   fastcodec.ErrorCode // of ConsumerGroupDescribe
	reassigns bool                // the next heartbeat gets the assignment
	described []string            // the groups
}

func (b *coordinator) serve(q parcel) []byte {
	assignment := fmt.Sprintf(`{"topicPartitions":[{"topicId":"%v","partitions":[0]},{"topicId":"%v","partitions":[0,2]}]}`, ownID, othersID)
	text := `{"memberId":"m","memberEpoch":1,"heartbeatIntervalMs":5000}`
	switch {
	case q.key == fastcodec.APIVersions:
		text = cmp.Or(b.offer, offersDescribe)
	case q.key == fastcodec.ConsumerGroupDescribe:
		b.described = append(b.described, string(q.names()[0].Text))
		text = fmt.Sprintf(`{"groups":[{"errorCode":%d,"members":[{"memberId":"other","subscribedTopicRegex":"x"},`+
			`{"memberId":"m","subscribedTopicRegex":%q,"assignment":%s}]}]}`, b.refusal, b.pattern, assignment)
	case b.reassigns:
		b.reassigns = false
		text = `{"memberId":"m","memberEpoch":1,"heartbeatIntervalMs":5000,"assignment":` + assignment + `}`
	}
	q.response = true
	return q.withJSON(text).body
}

// connect returns a connection of a new proxy, after ApiVersions.
func (b *coordinator) connect(t *testing.T, o Options) (*trial, *lines) {
	c, log := b.connectSilently(t, o)
	c.askJSON(fastcodec.APIVersions, 0, `{}`)
	return c, log
}

func (b *coordinator) connectSilently(t *testing.T, o Options) (*trial, *lines) {
	c, log := loggedTrial(t, o)
	c.broker = b.serve
	for id, topic := range c.topics {
		c.s.proxy.topics.Learn([]byte(topic), id)
	}
	return c, log
}

// reconnect returns another connection of the same proxy, on which nothing was sent.
func (b *coordinator) reconnect(c *trial) *trial {
	c = newTrial(c.t, c.s.proxy)
	c.broker = b.serve
	return c
}

// wantBeat sends a heartbeat. want has the assigned ids, and any error.
func (c *trial) wantBeat(what, request, want string) parcel {
	c.t.Helper()
	resp := c.askJSON(fastcodec.ConsumerGroupHeartbeat, 1, request)
	got := strings.Join(resp.results(), "")
	for _, n := range resp.names() {
		got += fmt.Sprintf("#%x", n.ID.Lo)
	}
	if got != want {
		c.t.Errorf("%s: got %q, want %q", what, got, want)
	}
	return resp
}

func TestGrantThatComesWithARestartReachesARegularExpression(t *testing.T) {
	var denied bool
	for name, options := range hidingWhile(&denied) {
		b := &coordinator{pattern: ".*"}
		denied = true
		c, _ := b.connect(t, options)
		c.wantBeat(name+", still denied", beatUnchanged, "#a1")
		b.reassigns = true
		c.wantBeat(name+", reassigned", beatUnchanged, "#a1")

		denied = false
		c, _ = b.connect(t, options)
		resp := c.wantBeat(name+", granted", beatUnchanged, "#a1#b1")
		if text, _, err := resp.layout().AppendJSON(nil, resp.body); !bytes.Contains(text, []byte(`"partitions":[0,2]`)) {
			t.Errorf("%s: got %s, %v", name, text, err)
		}
		c.wantBeat(name+", afterwards", beatUnchanged, "")
		if len(b.described) != 2 {
			t.Errorf("%s: two connections have described %q", name, b.described)
		}
	}
}

func TestMemberThatSubscribesByNameNoticesNoRestart(t *testing.T) {
	denied := true
	for name, options := range hidingWhile(&denied) {
		b := new(coordinator)
		c, log := b.connect(t, options)
		c.wantBeat(name, beatUnchanged, "")
		b.reassigns = true
		c.wantBeat(name+", reassigned", beatUnchanged, "#a1#b1")
		if len(b.described) != 1 || log.count("WARN") > 0 {
			t.Errorf("%s: described %q, log %q", name, b.described, log.b.String())
		}
	}
}

// Otherwise a restart wouldn't bring back what was cut, since the broker then knows no expression.
func TestMemberThatChangesToNamesKeepsItsWholeAssignment(t *testing.T) {
	var denied bool
	for _, name := range []string{"Authorize", "Permit"} {
		b := &coordinator{reassigns: true}
		denied = true
		c, _ := b.connect(t, hidingWhile(&denied)[name])
		c.wantBeat(name, beatOfPattern, "#a1")
		denied = false
		c.wantBeat(name+", by name", beatOfNames, "#a1#b1")
		denied, b.reassigns = true, true
		c.wantBeat(name+", denied again", beatUnchanged, "#a1#b1")
		b.reassigns = true
		c.wantBeat(name+", by expression again", beatOfPattern, "#a1")
	}
}

func TestGroupIsDescribedOnlyIfThatCanMatter(t *testing.T) {
	permit := refusingWhile(new(bool))["Permit"]
	noPatterns := Permit(func(_ *Session, a layout.Action) bool { return a.Resource != fastcodec.ACLResourceCluster })
	for name, x := range map[string]struct {
		handler *Handler
		first   string
	}{
		"all fields":                    {permit, beatOfPattern},
		"joining":                       {permit, `{"groupId":"g","memberId":"m","memberEpoch":0}`},
		"nothing is hidden":             {handle(AnyAPI, func(*Request) {}), beatUnchanged},
		"Permit refuses expressions":    {Chain(permit, noPatterns), beatUnchanged},
		"Authorize refuses expressions": {denying(), beatUnchanged},
	} {
		b := new(coordinator)
		c, _ := b.connect(t, Options{Handler: x.handler})
		c.wantBeat(name, x.first, "")
		c.wantBeat(name, beatUnchanged, "")
		if b.described != nil {
			t.Errorf("%s: described %q", name, b.described)
		}
	}
}

func TestGroupIsDescribedByItsEditedName(t *testing.T) {
	denied := true
	permit := refusingWhile(&denied)["Permit"]
	b := &coordinator{pattern: ".*"}
	c, _ := b.connect(t, Options{Handler: permit, EditsFor: func(*Session) (rewrite.Edits, error) {
		return rewrite.Edits{Groups: rewrite.Prefix("shop.")}, nil
	}})
	c.wantBeat("prefix", beatUnchanged, "#a1")
	if got := c.seen[1].names()[0].Text; string(got) != "shop.g" || !slices.Equal(b.described, []string{"shop.g"}) {
		t.Errorf("described %q for a heartbeat of %q", b.described, got)
	}

	c, _ = b.connect(t, Options{Handler: permit, Edits: rewrite.Edits{Groups: onSecrets(rewrite.Hide)}})
	c.wantBeat("hidden group", strings.Replace(beatUnchanged, `"g"`, `"secret"`, 1), "=30")
	if len(c.seen) > 0 {
		t.Errorf("the broker is asked about a hidden group: %q", b.described)
	}
}

func TestGroupIsDescribedAgainAfterAnError(t *testing.T) {
	for code, want := range map[fastcodec.ErrorCode]struct{ beats, warnings int }{
		fastcodec.CodeCoordinatorLoadInProgress: {1, 0},
		fastcodec.CodeTopicAuthorizationFailed:  {askAgainAfter, 1},
	} {
		b := &coordinator{pattern: ".*", refusal: code}
		c, log := b.connect(t, hidingWhile(new(bool))["Permit"])
		for range want.beats {
			c.wantBeat(code.String(), beatUnchanged, "")
			b.refusal = 0
		}
		c.wantBeat(code.String(), beatUnchanged, "#a1#b1")
		if log.count("couldn't be described") != want.warnings {
			t.Errorf("%v: log %q", code, log.b.String())
		}
	}
}

func TestMemberRepeatsItsSubscriptionIfTheBrokerDescribesNoGroups(t *testing.T) {
	denied := true
	for name, want := range map[string]string{"Permit": "=16", "Edits": ""} {
		b := &coordinator{pattern: ".*", offer: offersHeartbeats}
		c, _ := b.connect(t, hidingWhile(&denied)[name])
		c.wantBeat(name, beatUnchanged, want)
		c.wantBeat(name+", only once", beatUnchanged, "")
		b.reconnect(c).wantBeat(name+", without ApiVersions", beatUnchanged, want)
		if b.described != nil {
			t.Errorf("%s: described %q", name, b.described)
		}
	}
}

// A mock that is never asked for its versions needn't know ConsumerGroupDescribe.
func TestGroupIsDescribedOnlyAfterABrokerHasOfferedThat(t *testing.T) {
	denied := true
	for name, options := range hidingWhile(&denied) {
		b := &coordinator{pattern: ".*", offer: offersNoGroups}
		c, _ := b.connectSilently(t, options)
		c.wantBeat(name+", no offer", beatUnchanged, "")
		b.reconnect(c).askJSON(fastcodec.APIVersions, 0, `{}`)
		c.wantBeat(name+", a controller's offer", beatUnchanged, "")
		if b.described != nil {
			t.Errorf("%s: described %q", name, b.described)
		}
		b.offer = offersDescribe
		b.reconnect(c).askJSON(fastcodec.APIVersions, 0, `{}`)
		c.wantBeat(name+", an offer to another client", beatUnchanged, "#a1")
	}
}

func TestGroupIsDescribedIfAHandlerOffersThat(t *testing.T) {
	denied := true
	for offer, want := range map[string]string{offersDescribe: "#a1", offersHeartbeats: ""} {
		body := parcel{t: t, key: fastcodec.APIVersions, response: true}.withJSON(offer).body
		offers := handle(fastcodec.APIVersions, func(r *Request) { r.Answer((*fastcodec.Raw)(&body)) })
		b := &coordinator{pattern: ".*"}
		c, _ := b.connect(t, Options{Handler: Chain(offers, refusingWhile(&denied)["Permit"])})
		c.wantBeat(offer, beatUnchanged, want)
	}
}

func TestCutAssignmentFollowsAMemberThatNeverAsksForVersions(t *testing.T) {
	denied := true
	b := &coordinator{pattern: ".*", reassigns: true}
	c, _ := b.connectSilently(t, hidingWhile(&denied)["Permit"])
	c.wantBeat("denied", beatOfPattern, "#a1")
	denied = false
	b.reconnect(c).wantBeat("granted", beatUnchanged, "#a1#b1")
}

func TestHeartbeatIsForwardedAfterAMalformedDescription(t *testing.T) {
	b := new(coordinator)
	c, log := b.connect(t, hidingWhile(new(bool))["Permit"])
	c.broker = func(q parcel) []byte {
		if q.key == fastcodec.ConsumerGroupDescribe {
			return nil
		}
		return b.serve(q)
	}
	c.wantBeat("empty body", beatUnchanged, "")
	if log.count("couldn't be described") != 1 {
		t.Errorf("log %q", log.b.String())
	}
}

func TestDescriptionPassesNoHandlerAndKeepsPipelinedRequestsInOrder(t *testing.T) {
	denied := true
	for _, inFlight := range []int{0, 1} {
		var handled, observed []fastcodec.APIKey
		var resume func()
		holdsOnce := handle(AnyAPI, func(r *Request) {
			if resume == nil && r.Key() == fastcodec.ConsumerGroupHeartbeat {
				resume = r.Hold()
				return
			}
			handled = append(handled, r.Key())
		})
		b := &coordinator{pattern: ".*"}
		c, _ := b.connect(t, Options{
			Handler: Chain(holdsOnce, refusingWhile(&denied)["Permit"]),
			Edits:   rewrite.Edits{Groups: rewrite.Prefix("shop.")},
			Limits:  Limits{InFlight: inFlight},
			Observe: func(x Exchange) { observed = append(observed, x.Key) },
		})
		handled, observed, c.seen, c.toClient = nil, nil, nil, nil
		versions := parcel{t: t, key: fastcodec.APIVersions}
		beat := parcel{t: t, key: fastcodec.ConsumerGroupHeartbeat, version: 1}.withJSON(beatUnchanged)
		c.fromClient(join(versions.frame(1), beat.frame(2), beat.frame(3), versions.frame(4)))
		c.answerNext()
		resume()
		c.pump()
		c.s.draining.Store(true) // as at Shutdown
		for len(c.toBroker) > 0 {
			c.answerNext()
		}
		want := []fastcodec.APIKey{versions.key, beat.key, beat.key, versions.key}
		if c.err != nil || !slices.Equal(handled, want) || !slices.Equal(observed, want) || len(b.described) != 1 {
			t.Fatalf("%d in flight: %v, handled %v, observed %v, described %q", inFlight, c.err, handled, observed, b.described)
		}
		for _, q := range c.seen {
			if names := q.names(); len(names) > 0 && string(names[0].Text) != "shop.g" {
				t.Errorf("%v for the group %q", q.key, names[0].Text)
			}
		}
		if bytes.Contains(c.toClient, fastcodec.AppendUUID(nil, othersID)) || bytes.Count(c.toClient, fastcodec.AppendUUID(nil, ownID)) != 2 {
			t.Errorf("the client gets %x", c.toClient)
		}
		for i := range want {
			if got := takeFrame(&c.toClient); !bytes.HasPrefix(got, []byte{0, 0, 0, byte(i + 1)}) {
				t.Errorf("response %d is %x", i+1, got)
			}
		}
	}
}

func TestAllowedHeartbeatsAllocateNothing(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("these builds allocate on purpose")
	}
	for name, options := range hidingWhile(new(bool)) {
		for _, pattern := range []string{"", ".*"} {
			b := &coordinator{pattern: pattern}
			c, _ := b.connect(t, options)
			c.askJSON(fastcodec.ConsumerGroupHeartbeat, 1, beatUnchanged)
			request := parcel{t: t, key: fastcodec.ConsumerGroupHeartbeat, version: 1}.withJSON(beatUnchanged)
			in := request.frame(1)
			b.reassigns = true
			out := parcel{t, request.key, 1, true, b.serve(request)}.frame(1)
			if n := testenv.Allocations(20, func() {
				if sent, got := c.s.fromClient(in), c.s.fromBroker(out); sent.taken != len(in) || got.taken != len(out) {
					t.Fatal(sent.err, got.err)
				}
			}); n > 0 {
				t.Errorf("%s, expression %q: %v allocations", name, pattern, n)
			}
		}
	}
}
