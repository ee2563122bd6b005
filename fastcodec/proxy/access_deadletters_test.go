package proxy

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// fetchCopy fetches a topic with one dead letter, as Kafka 4.4 writes it. The names are the broker's.
// Version 1 stands for ShareFetch.
func fetchCopy(c *trial, version int16, topic, source string) parcel {
	var b records.Builder
	b.Begin(records.NewBatchHeader())
	b.Append(1, nil, []byte("original"), records.Header{Key: []byte("__dlq.errors.topic"), Value: []byte(source)})
	batch, err := b.Finish()
	if err != nil {
		c.t.Fatal(err)
	}
	c.topics = map[fastcodec.UUID]string{ownID: topic}
	if version == 1 {
		var resp sharefetch.ResponseData
		resp.AddPartition(ownID, 0).Records = batch
		c.broker = func(parcel) []byte { return encoded(c.t, &resp, version) }
		return c.ask(fastcodec.ShareFetch, version, shareFetchFor(&resp))
	}
	req, resp := fetch.NewRequestData(), fetch.NewResponseData()
	if version >= 13 {
		req.AddPartition(nil, ownID, 0)
	}
	resp.AddPartition([]byte(topic), ownID, 0).Records = batch
	c.broker = func(parcel) []byte { return encoded(c.t, &resp, version) }
	return c.ask(fastcodec.Fetch, version, &req)
}

func TestDeadLettersDoNotGetPastARecordFunction(t *testing.T) {
	// It may be a function that decrypts, so it must not get the copies of payroll.
	choose := func(topic rewrite.Topic) func(records.Record, *records.Edit) {
		if topic.Name != "payroll" && topic.Name != "dlq.own" {
			return nil
		}
		return func(_ records.Record, e *records.Edit) { e.ReplaceValue([]byte("edited")) }
	}
	swap := func(from, to string) rewrite.NameFunc {
		return func(old, _ []byte) ([]byte, rewrite.Action) {
			if string(old) == from {
				return []byte(to), rewrite.Replace
			}
			return nil, rewrite.Keep
		}
	}
	none, tenant := rewrite.Names{}, rewrite.Prefix("a.")
	renamed := rewrite.Names{Request: swap("failed", "dlq.jobs"), Response: swap("dlq.jobs", "failed")}
	const refused = ""
	for _, x := range []struct {
		names               rewrite.Names
		topic, source, want string
	}{
		{none, "dlq.jobs", "payroll", refused},
		{none, "dlq.jobs", "dlq.first", refused},
		{tenant, "a.dlq.jobs", "a.payroll", refused},
		{tenant, "a.dlq.jobs", "a.dlq.first", refused},
		{renamed, "dlq.jobs", "payroll", refused},
		{none, "dlq.jobs", "news", "original"},
		{tenant, "a.dlq.jobs", "a.news", "original"},
		{none, "jobs", "payroll", "original"},
		{none, "dlq.own", "payroll", "edited"},
	} {
		edits := rewrite.Edits{Topics: x.names, Records: rewrite.Records{Response: choose}}
		for way, o := range map[string]Options{
			"Edits":    {Edits: edits},
			"EditsFor": {EditsFor: func(*Session) (rewrite.Edits, error) { return edits, nil }},
			"Handler":  {Edits: rewrite.Edits{Topics: x.names}, Handler: onResponses(func(r *Response) { r.EditRecords(choose) }, bothFetches...)},
		} {
			for _, version := range []int16{12, 15, 1} {
				name := fmt.Sprintf("%s, v%d, from %s to %s", way, version, x.source, x.topic)
				c, log := loggedTrial(t, o)
				got := fetchCopy(c, version, x.topic, x.source)
				for _, value := range []string{"original", "edited"} {
					if bytes.Contains(got.body, []byte(value)) != (value == x.want) {
						t.Errorf("%s: got %q, want %q", name, got.body, x.want)
					}
				}
				isRefused := bytes.HasSuffix(fmt.Append(nil, got.results()), []byte("=29]"))
				if logged := log.count("return a function for the dead-letter topic") > 0; isRefused != (x.want == refused) || logged != isRefused {
					t.Errorf("%s: results %v, log %q", name, got.results(), log.b.String())
				}
			}
		}
	}
}

// A group's dead letters reach their topic without a Produce request.
func TestDeadLettersDoNotGetPastARuleForProduce(t *testing.T) {
	sent := []string{"dlq.frozen"}
	wantDeadLettersSet(t, Options{Handler: handle(fastcodec.Produce, func(*Request) {})}, "", sent, nil, "g=30")
	wantDeadLettersSet(t, Options{Edits: rewrite.Edits{Records: rewrite.Records{Request: masks}}}, "", sent, nil, "g=30")
	wantDeadLettersSet(t, Options{Handler: handle(fastcodec.Heartbeat, func(*Request) {})}, "", sent, sent, "g=7")
}
