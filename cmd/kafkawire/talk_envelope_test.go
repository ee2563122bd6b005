package main

import (
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/envelope"
	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
)

// A DeleteTopics v1 request for topic t, and two responses. They lack their size, as in an Envelope.
const (
	deleteTopicV1 = "\x00\x14\x00\x01\x00\x00\x00\x07\x00\x01a\x00\x00\x00\x01\x00\x01t\x00\x00\x03\xe8"
	deletedV1     = "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x01\x00\x01t\x00\x00"
	notAllowedV1  = "\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x01\x00\x01t\x00\x1d"
)

func TestTalkSeesErrorsInsideAnEnvelope(t *testing.T) {
	const laterVersion = "\x00\x14\x00\x63\x00\x00\x00\x07\x00\x01a\x00"
	for _, c := range []struct {
		request, response string
		code              fastcodec.ErrorCode
		want              string
		failed            bool
	}{
		{deleteTopicV1, deletedV1, 0, "Envelope v0", false},
		{deleteTopicV1, notAllowedV1, 0, "TOPIC_AUTHORIZATION_FAILED t", true},
		{deleteTopicV1, "", fastcodec.CodeNotController, "NOT_CONTROLLER", true},
		{deleteTopicV1, deletedV1[:9], 0, "malformed response inside the Envelope", true},
		{laterVersion, notAllowedV1, 0, "errors in its response can't be seen", false},
	} {
		request, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Envelope, ClientID: []byte("1")},
			&envelope.RequestData{RequestData: []byte(c.request)})
		succeeds(t, err)
		response, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Envelope},
			&envelope.ResponseData{ResponseData: []byte(c.response), ErrorCode: c.code})
		succeeds(t, err)
		var packets talktest.Capture
		at := time.Unix(1.8e9, 0)
		conn := packets.Dial(at, "10.0.0.1:40000", "10.0.0.9:9092")
		conn.Say(at, false, request)
		conn.Say(at, true, response)
		if out := succeed(t, pcap(t, &packets), "talk", "-"); !strings.Contains(out, c.want) || strings.Contains(out, "\n!") != c.failed {
			t.Errorf("want %q, and failed %v:\n%s", c.want, c.failed, out)
		}
	}
}
