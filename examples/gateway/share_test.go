package main

import (
	"math"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func TestShareGroupStopsAtABadRecordBeforeTheBrokerGivesItUp(t *testing.T) {
	id, _ := fastcodec.ConsumeUUID([]byte(allowed.id))
	r, topics := rigWith(t, "first"), metadata.NewResponseData()
	topics.AddPartition([]byte("alice.secret"), id, 0)
	r.do(t, &metadata.RequestData{}, &topics, new(metadata.Response))
	for _, c := range []struct {
		group    string
		delivery int16 // 0 if the broker must not be asked for the topic
	}{{"alice.g", 1}, {"alice.g", 2}, {"alice.g", 0}, {"alice.other", 1}} {
		req := sharefetch.RequestData{GroupID: []byte(c.group), MemberID: []byte("member")}
		req.AddPartition(id, 0)
		answer := sharefetch.NewResponseData()
		if c.delivery > 0 {
			p := answer.AddPartition(id, 0)
			p.Records = batchOf(t, []byte("forged"))
			p.AcquiredRecords = []sharefetch.ResponseAcquiredRecordData{{DeliveryCount: c.delivery}}
		}
		r.prepare(encode(t, &answer, 1))
		var resp sharefetch.Response
		if err := resp.Parse(exchange(t, r.connect(t, aliceToken), fastcodec.ShareFetch, 1, encode(t, &req, 1)), 1); err != nil {
			t.Fatal(err)
		}
		told := false
		for p := range resp.Partitions() {
			told = p.ErrorCode() == undecryptable && len(p.Records()) == 0
		}
		if forwarded := r.prepare(nil); !told || allowed.in(forwarded) != (c.delivery > 0) {
			t.Errorf("%+v: forwarded %q, got %s", c, forwarded, layout.Show(&resp))
		}
	}
}

func TestNoUserChoosesADeadLetterTopic(t *testing.T) {
	r := newRig(t, math.MaxInt32)
	for _, c := range []struct {
		config, value string
		forwarded     bool
	}{
		{"errors.deadletterqueue.topic.name", "dlq.alice.copies", false},
		{"errors.deadletterqueue.copy.record.enable", "true", false},
		{"share.auto.offset.reset", "earliest", true},
	} {
		req := incrementalalterconfigs.RequestData{Resources: []incrementalalterconfigs.RequestResourceData{{
			ResourceType: fastcodec.ConfigResourceGroup,
			ResourceName: []byte("shared.g"),
			Configs:      []incrementalalterconfigs.RequestConfigData{{Name: []byte(c.config), Value: []byte(c.value)}},
		}}}
		if got := r.forwards(t, aliceToken, req.APIKey(), 1, encode(t, &req, 1)); got != c.forwarded {
			t.Errorf("%s forwarded: %t", c.config, got)
		}
	}
}

func TestDeadLettersHaveTheRightsAndTheKeyOfTheirTopic(t *testing.T) {
	r := rigWith(t, "first")
	stored, _ := r.produce(t, "alice.secret", batchOf(t, []byte("job")))
	for topic, want := range map[string]fastcodec.ErrorCode{"dlq.alice.secret": 0, "dlq.alice.other.secret": undecryptable,
		"dlq.bob.secret": fastcodec.CodeTopicAuthorizationFailed, "dlq.": fastcodec.CodeTopicAuthorizationFailed} {
		if got, code := r.fetch(t, topic, stored); code != want || want == 0 && (len(got) != 1 || string(got[0]) != "job") {
			t.Errorf("%s: fetched %q, %v", topic, got, code)
		}
	}
}
