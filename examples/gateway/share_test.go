package main

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestShareGroupAcquiresNothingAfterABadRecord(t *testing.T) {
	id, _ := fastcodec.ConsumeUUID([]byte(allowed.id))
	r, topics, bad := rigWith(t, "first"), metadata.NewResponseData(), sharefetch.NewResponseData()
	topics.AddPartition([]byte("alice.secret"), id, 0)
	r.do(t, &metadata.RequestData{}, &topics, new(metadata.Response))
	bad.AddPartition(id, 0).Records = batchOf(t, []byte("forged"))
	m, _ := layout.For(fastcodec.ShareFetch, true, 1)
	for _, c := range []struct {
		group    string
		epoch    int32
		acquires bool
		code     fastcodec.ErrorCode
	}{
		{"alice.g", 0, true, undecryptable},
		{"alice.g", 1, false, fastcodec.CodeShareSessionNotFound},
		{"alice.g", 0, false, undecryptable},
		{"alice.other", 0, true, undecryptable},
	} {
		req := sharefetch.RequestData{GroupID: []byte(c.group), ShareSessionEpoch: c.epoch}
		req.AddPartition(id, 0)
		if r.prepare(encode(t, &sharefetch.ResponseData{}, 1)); c.acquires {
			r.prepare(encode(t, &bad, 1))
		}
		got, told := exchange(t, r.connect(t, aliceToken), fastcodec.ShareFetch, 1, encode(t, &req, 1)), false
		for result := range m.ErrorCodes(got) {
			told = told || result.Code == c.code
		}
		if forwarded := r.prepare(nil); !told || allowed.in(forwarded) != c.acquires {
			t.Errorf("%+v: forwarded %q, got %s", c, forwarded, m.Show(got))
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

func TestGatewayKeepsNoGroupIDs(t *testing.T) {
	const groups, idSize = 200, 32_000
	id, _ := fastcodec.ConsumeUUID([]byte(allowed.id))
	r, topics, bad := rigWith(t, "first"), metadata.NewResponseData(), sharefetch.NewResponseData()
	topics.AddPartition([]byte("alice.secret"), id, 0)
	r.do(t, &metadata.RequestData{}, &topics, new(metadata.Response))
	bad.AddPartition(id, 0).Records = batchOf(t, []byte("forged"))
	conn := r.connect(t, aliceToken)
	// acquires reports whether the broker is asked for a group's records.
	acquires := func(group int) bool {
		req := sharefetch.RequestData{GroupID: fmt.Appendf(nil, "alice.%*d", idSize, group)}
		req.AddPartition(id, 0)
		r.prepare(encode(t, &bad, 1))
		exchange(t, conn, fastcodec.ShareFetch, 1, encode(t, &req, 1))
		return allowed.in(r.prepare(nil))
	}
	before := testenv.LiveHeap()
	for group := range groups {
		if !acquires(group) {
			t.Fatalf("group %d is stopped before its first record", group)
		}
	}
	if kept := testenv.LiveHeap() - before; kept > groups*idSize/2 {
		t.Errorf("%d stopped groups keep %d bytes", groups, kept)
	}
	if acquires(0) {
		t.Error("the first group isn't stopped")
	}
}
