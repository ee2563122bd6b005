package proxy

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestRegularExpressionGetsAHiddenTopicOnlyAfterAGrant(t *testing.T) {
	var denied bool
	handlers := refusingWhile(&denied)
	assigned := func(ids ...fastcodec.UUID) (text string) {
		for _, id := range ids {
			text += fmt.Sprintf(`,{"topicId":"%v","partitions":[0]}`, id)
		}
		return `{"memberId":"m","memberEpoch":1,"assignment":{"topicPartitions":[` + text[1:] + `]}}`
	}
	const unchanged = `{"memberId":"m","memberEpoch":1}`
	for _, name := range []string{"Authorize", "Permit"} {
		c := newTrial(t, newProxy(t, Options{Handler: handlers[name]}))
		for id, topic := range c.topics {
			c.s.proxy.topics.Learn([]byte(topic), id)
		}
		request := `{"groupId":"g","subscribedTopicRegex":".*"}`
		for i, step := range []struct {
			denied       bool
			broker, want string
		}{
			{true, assigned(ownID, othersID), "#a1"},
			{true, unchanged, "#a1"},
			{false, `{"memberId":"other","memberEpoch":1}`, ""},
			{false, `{"memberId":"m","errorCode":14}`, ""},
			{false, unchanged, "#a1#b1"},
			{false, unchanged, ""},
			{true, assigned(othersID), ""},
			{false, unchanged, "#b1"},
			{true, assigned(ownID, othersID), "#a1"},
			{true, assigned(ownID), "#a1"},
			{false, unchanged, ""},
			{true, assigned(ownID, othersID), "#a1"},
			{false, `{"memberId":"m","memberEpoch":-1}`, ""},
			{false, unchanged, ""},
		} {
			denied = step.denied
			c.answersJSON(step.broker)
			var got string
			for _, n := range c.askJSON(fastcodec.ConsumerGroupHeartbeat, 1, request).names() {
				got += fmt.Sprintf("#%x", n.ID.Lo)
			}
			if request = `{"groupId":"g"}`; got != step.want {
				t.Errorf("%s, step %d: assigned %q, want %q", name, i, got, step.want)
			}
		}
	}
}

func TestMemberWithACutAssignmentRepeatsItsSubscriptionOnANewConnection(t *testing.T) {
	const (
		full      = `{"groupId":"g","memberId":"m","memberEpoch":1,"rebalanceTimeoutMs":1,"subscribedTopicRegex":".*","topicPartitions":[]}`
		unchanged = `{"groupId":"g","memberId":"m","memberEpoch":1,"rebalanceTimeoutMs":-1}`
	)
	var denied bool
	c, log := loggedTrial(t, Options{Handler: refusingWhile(&denied)["Authorize"]})
	p := c.s.proxy
	p.topics.Learn([]byte(othersTopic), othersID)
	for i, step := range []struct {
		connects, denied bool
		request, want    string
	}{
		{true, true, full, "0 []"},
		{false, true, unchanged, "0 []"},
		{true, true, full, "0 []"},
		{true, true, unchanged, "0 [=16]"},
		{false, true, full, "0 []"},
		{false, false, unchanged, "1 []"},
		{false, false, unchanged, "0 []"},
		{true, false, unchanged, "0 []"},
	} {
		if denied = step.denied; step.connects {
			c = newTrial(t, p)
		}
		if c.answersJSON(`{"memberId":"m","memberEpoch":1}`); step.request == full {
			c.answersJSON(`{"memberId":"m","memberEpoch":1,"assignment":{"topicPartitions":[{"topicId":"` + othersID.String() + `","partitions":[0]}]}}`)
		}
		resp := c.askJSON(fastcodec.ConsumerGroupHeartbeat, 1, step.request)
		if got := fmt.Sprint(len(resp.names()), resp.results()); got != step.want {
			t.Errorf("step %d: topics and errors are %s, want %s", i, got, step.want)
		}
	}
	if log.count("restart the consumer") == 0 {
		t.Errorf("log %q", log.b.String())
	}
}
