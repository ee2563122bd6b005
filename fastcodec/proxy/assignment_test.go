package proxy

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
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

func TestAssignmentByRegularExpressionWaitsForTheNamesOfItsTopics(t *testing.T) {
	denied := true
	for name, options := range cuttingWhile(&denied) {
		for _, options.Limits.Topics = range []int{0, 1} {
			c := newTrial(t, newProxy(t, options))
			c.broker = new(coordinator).serve
			got := c.wantBeat(name, beatOfPattern, "")
			var view consumergroupheartbeat.Response
			got.check(view.Parse(got.body, 1))
			if !view.Assignment().IsNull() || view.HeartbeatIntervalMs() != postponeMs {
				t.Errorf("%s: got %s, want no assignment and an early heartbeat", name, got.layout().Show(got.body))
			}
			c.wantBeat(name+", with the names", beatUnchanged, "#a1")
		}
	}
}

func TestAssignmentWithADeletedTopicIsPostponedOnlyOnce(t *testing.T) {
	c := newTrial(t, newProxy(t, hidingWhile(new(bool))["Permit"]))
	c.broker = new(coordinator).serve
	delete(c.topics, othersID)
	c.wantBeat("first", beatOfPattern, "")
	c.wantBeat("second", beatOfPattern, "#a1#b1")
	c.wantBeat("third", beatUnchanged, "")
}

func TestPostponedAssignmentThatGainsATopicWaitsAgain(t *testing.T) {
	denied := true
	c := newTrial(t, newProxy(t, hidingWhile(&denied)["Permit"]))
	c.answersJSON(`{"memberId":"m","memberEpoch":1,"assignment":{"topicPartitions":[{"topicId":"` + ownID.String() + `","partitions":[0]}]}}`)
	c.wantBeat("first", beatOfPattern, "")
	c.broker = (&coordinator{reassigns: true}).serve
	c.wantBeat("second", beatUnchanged, "")
	c.wantBeat("third", beatUnchanged, "#a1")
}
