package proxy

import (
	"fmt"
	"math"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestNoBatchOvertakesOneThatWasRefusedWithARetriableCode(t *testing.T) {
	const retriable, final, brokers = fastcodec.CodeNotEnoughReplicas, fastcodec.CodeInvalidRecord, 7
	var code fastcodec.ErrorCode // to refuse the current request with
	when := func(f func(*Request)) Options {
		return Options{Edits: tenantEdits, Handler: handle(fastcodec.Produce, func(r *Request) {
			if code != 0 {
				f(r)
			}
		})}
	}
	edits := tenantEdits
	edits.Records.Request = func(topic rewrite.Topic) func(records.Record, *records.Edit) {
		if code == 0 {
			return nil
		}
		return refusingRecords(code)(topic)
	}
	steps := []struct {
		producer            int64
		epoch               int16
		partition, sequence int32
		refuse, want        fastcodec.ErrorCode
	}{
		{1, 0, 0, 0, retriable, retriable},
		{1, 0, 0, 1, 0, retriable},
		{1, 0, 1, 2, 0, brokers}, // another partition
		{2, 0, 0, 2, 0, brokers}, // another producer
		{1, 1, 0, 2, 0, brokers}, // another epoch
		{1, 0, 0, 2, 0, retriable},
		{1, 0, 0, 0, 0, brokers}, // the retries
		{1, 0, 0, 1, 0, brokers},
		{1, 0, 0, 2, 0, brokers},
		{1, 0, 0, 3, retriable, retriable},
		{1, 0, 0, 4, 0, retriable}, // the broker may have forgotten the producer
		{1, 0, 0, 3, 0, brokers},
		{3, 0, 0, 0, final, final},
		{3, 0, 0, 1, 0, brokers},
		{4, 0, 0, 0, retriable, retriable},
		{4, 0, 0, 9, 0, retriable}, // 0 to 8 went to another broker
		{4, 0, 0, 9, 0, brokers},
		{5, 0, 0, math.MaxInt32, retriable, retriable},
		{5, 0, 0, 0, 0, retriable}, // the numbers wrap
		{5, 0, 0, math.MaxInt32, 0, brokers},
		{5, 0, 0, 0, 0, brokers},
		{-1, -1, 0, 0, retriable, retriable}, // not idempotent
		{-1, -1, 0, 1, 0, brokers},
	}
	for name, o := range map[string]Options{
		"Refuse":          when(func(r *Request) { r.Refuse(code, "") }),
		"RefuseNames":     when(func(r *Request) { r.RefuseNames(func(layout.Name) fastcodec.ErrorCode { return code }) }),
		"RefusePartition": when(func(r *Request) { r.RefusePartition("own", 0, code) }),
		"EditRecords":     when(func(r *Request) { r.EditRecords(refusingRecords(code)) }),
		"Answer": when(func(r *Request) {
			var resp produce.ResponseData
			resp.AddPartition([]byte("own"), ownID, 0).ErrorCode = code
			r.Answer(&resp)
		}),
		"Edits": {Edits: edits},
	} {
		p := newProxy(t, o)
		for version, topic := range map[int16]string{3: "own", 12: "own", 13: "#a1"} {
			c := newTrial(t, p)
			for i, step := range steps {
				batch, err := records.ParseBatch(batchOf(t, "plain"))
				if err == nil {
					err = batch.SetProducer(step.producer, step.epoch, step.sequence)
				}
				if err != nil {
					t.Fatal(err)
				}
				req := produce.RequestData{Acks: -1}
				req.AddPartition([]byte("own"), ownID, step.partition).Records = batch.Bytes()
				code = step.refuse
				if got := c.ask(fastcodec.Produce, version, &req).results(); fmt.Sprint(got) != fmt.Sprintf("[%s=%d]", topic, step.want) {
					t.Errorf("%s, v%d, step %d: got %v, want %d", name, version, i, got, step.want)
				}
			}
		}
	}
}
