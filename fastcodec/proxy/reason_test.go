package proxy

import (
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestEachRefusedPartHasItsOwnMessageAndRecord(t *testing.T) {
	req := produceToBoth(t)
	for i, values := range [][]string{{"{}", "{bad", "[]"}, {"{}", "{}", "mute"}, {"drop"}} {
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
	const want = `0=44 "read-only"; 1=87 "no JSON" at 1 "no JSON"; 2=44 "" at 2 ""; 3=87 "a produced record can't be dropped"; 0=29 "not b.secret"; `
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
