package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestEachRefusedPartHasItsOwnMessageAndRecord(t *testing.T) {
	req := produceToBoth(t)
	for i, values := range [][]string{{"{}", "{bad", "[]"}, {"{}", "{}", "mute"}, {"{}", "drop", "{}", "drop"}, {"{}", "drop"}} {
		var b records.Builder
		b.Begin(records.NewBatchHeader())
		for _, value := range values {
			b.Append(1, nil, []byte(value))
		}
		batch, err := b.Finish()
		if err != nil {
			t.Fatal(err)
		}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, produce.RequestPartitionData{Partition: int32(1 + i), Records: batch})
	}
	c := newTrial(t, newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
		r.Reason("read-only")
		r.RefusePartition(ownTopic, 0, 44)
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
			r.Reason("not " + string(n.Text))
			return map[string]fastcodec.ErrorCode{othersTopic: 29}[string(n.Text)]
		})
		r.EditRecords(inAllTopics(func(record records.Record, e *records.Edit) {
			switch string(record.Value()) {
			case "{bad":
				e.Fail(fmt.Errorf("no JSON: %w", fastcodec.CodeInvalidRecord.Err()))
			case "mute":
				e.Refuse(44)
			case "drop":
				e.Drop()
			}
		}))
	})}))
	const dropped = `"a produced record can't be dropped"`
	const want = `0=44 "read-only"; 1=87 "no JSON" at 1 "no JSON"; 2=44 "" at 2 ""; 3=87 ` + dropped + ` at 1 ` + dropped + `; 4=87 ` + dropped + ` at 1 ` + dropped + `; 0=29 "not b.secret"; `
	for version := int16(8); fastcodec.Produce.HasVersion(version); version++ {
		var resp produce.Response
		answer, got := c.ask(fastcodec.Produce, version, req), ""
		answer.check(resp.Parse(answer.body, version))
		for p := range resp.Partitions() {
			got += fmt.Sprintf("%d=%d %q", p.Partition(), p.ErrorCode(), p.ErrorMessage())
			for e := range p.RecordErrors().All() {
				got += fmt.Sprintf(" at %d %q", e.BatchIndex(), e.BatchIndexErrorMessage())
			}
			got += "; "
		}
		if got != want {
			t.Errorf("v%d:\ngot  %s\nwant %s", version, got, want)
		}
	}
}

func TestResponseFunctionAloneGetsTheNamesOfIDs(t *testing.T) {
	for want, edits := range map[string]rewrite.Edits{ownTopic: {}, "own": tenantEdits} {
		var h Handler
		var got string
		h.HandleResponse(fastcodec.Produce, func(r *Response) { got = r.TopicName(nil, ownID) })
		c := newTrial(t, newProxy(t, Options{Handler: &h, Edits: edits}))
		serve := c.broker
		c.broker = c.lookup
		c.ask(fastcodec.Metadata, 12, &metadata.RequestData{Topics: []metadata.RequestTopicData{{TopicID: ownID}}})
		c.broker = serve
		if c.ask(fastcodec.Produce, 13, produceTo(t, ownID)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBrokerThatRefusesAnEnlargedBatchIsLogged(t *testing.T) {
	const long = "a much longer value"
	edits := func(topic, value string) *Handler {
		return handle(fastcodec.Produce, func(r *Request) { r.EditRecords(setValue(topic, value).Request) })
	}
	replaces := handle(fastcodec.Produce, func(r *Request) {
		req := produce.RequestData{Acks: 1}
		req.AddPartition([]byte(ownTopic), ownID, 4).Records = batchOf(t, long)
		r.Replace(&req)
	})
	grows := rewrite.Edits{Records: setValue(ownTopic, long)}
	for name, x := range map[string]struct {
		options Options
		topic   string
		code    fastcodec.ErrorCode
		setting string // "" for no line
	}{
		"Edits":            {Options{Edits: grows}, ownTopic, 10, "max.message.bytes"},
		"two Handlers":     {Options{Handler: Chain(edits(ownTopic, "longer one"), edits(ownTopic, long))}, ownTopic, 10, "max.message.bytes"},
		"tenant":           {Options{Handler: edits("own", long), Edits: tenantEdits}, "own", 10, "max.message.bytes"},
		"Replace":          {Options{Handler: replaces}, ownTopic, 10, "max.message.bytes"},
		"grown and shrunk": {Options{Handler: Chain(replaces, edits(ownTopic, "x"))}, ownTopic, 10, ""},
		"above a segment":  {Options{Edits: grows}, ownTopic, 18, "segment.bytes"},
		"another code":     {Options{Edits: grows}, ownTopic, 6, ""},
		"smaller":          {Options{Handler: edits(ownTopic, "x")}, ownTopic, 10, ""},
	} {
		for _, version := range []int16{3, 12, 13} {
			c, log := loggedTrial(t, x.options)
			c.broker = func(parcel) []byte {
				var resp produce.ResponseData
				resp.AddPartition([]byte(ownTopic), ownID, 3)
				resp.AddPartition([]byte(ownTopic), ownID, 4).ErrorCode = x.code
				return encoded(t, &resp, version)
			}
			req := produce.RequestData{Acks: 1}
			req.AddPartition([]byte(x.topic), ownID, 3).Records = batchOf(t, "")
			req.AddPartition([]byte(x.topic), ownID, 4).Records = batchOf(t, "plain")
			c.ask(fastcodec.Produce, version, &req)
			line := fmt.Sprintf("topic a.own, partition 4: %d bytes became %d: raise the topic's %s", len(batchOf(t, "plain")), len(batchOf(t, long)), x.setting)
			if want := min(len(x.setting), 1); log.count(line) != want || log.count("enlarged") != want || c.s.answered != 0 {
				t.Errorf("%s, v%d: log %q, %d bytes still count", name, version, log.b.String(), c.s.answered)
			}
		}
	}
}

func TestBrokerThatClosesAfterAnEnlargedBatchWithoutAcksIsLogged(t *testing.T) {
	for value, want := range map[string]int{"plain, and more": 1, "less": 0} {
		edits := tenantEdits
		edits.Records = setValue("own", value)
		c, log := loggedTrial(t, Options{Edits: edits})
		var req produce.RequestData
		req.AddPartition([]byte("own"), ownID, 4).Records = batchOf(t, "plain")
		sent := parcel{t, fastcodec.Produce, 12, false, encoded(t, &req, 12)}.frame(1)
		client, front := net.Pipe()
		back, broker := net.Pipe()
		go func() {
			client.Write(sent)
			broker.Read(make([]byte, 1000))
			broker.Close()
			io.Copy(io.Discard, client)
		}()
		c.s.proxy.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) { return back, nil })
		if log.count("topic a.own, partition 4: 73 bytes became 83") != want || log.count("acks 0") != want {
			t.Errorf("%s: log %q", value, log.b.String())
		}
	}
}
