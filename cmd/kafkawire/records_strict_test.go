package main

import (
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

func TestRecordsStrictAppliesTheRulesOfProduce(t *testing.T) {
	const name = "testdata/refused-produce.hex"
	if code, out, errs := kafkawire("", "records", name); code != 0 || !strings.HasSuffix(out, "broken 0\n") {
		t.Errorf("without -strict: exit code %d\n%s%s", code, out, errs)
	}
	rules := []string{"last offset delta 0 doesn't match record count 2", "with negative sequence", "more than one batch", "base offset 7 isn't 0", "no complete batch"}
	code, out, errs := kafkawire("", "records", "-strict", name)
	_, lines, _ := kafkawire("", "records", "-strict", "-json", name)
	if code != 1 || !strings.HasSuffix(out, "broken 5\n") || strings.Count(errs, "INVALID_RECORD") != len(rules) {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	// The records begin at 47, and a batch has 77 bytes.
	for line := range strings.Lines(errs) {
		if second := strings.Contains(line, "more than one batch"); strings.Contains(line, ": at 124: ") != second || strings.Contains(line, ": at 47: ") == second {
			t.Errorf("wrong position: %s", line)
		}
	}
	for _, rule := range rules {
		if !strings.Contains(errs, rule) || !strings.Contains(lines, rule) {
			t.Errorf("no %q in\n%s\nor in\n%s", rule, errs, lines)
		}
	}
}

func TestRecordsStrictAcceptsRecordedTraffic(t *testing.T) {
	if code, out, errs := kafkawire("", append([]string{"records", "-strict", "-count"}, glob(t, "../../testdata/captures/*.gz")...)...); code != 0 || !strings.Contains(out, "Produce request") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

func TestRecordsStrictWantsATransactionalID(t *testing.T) {
	var b records.Builder
	defer b.Release()
	h := records.NewBatchHeader()
	h.Attributes |= records.TransactionalBit
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = 7, 0, 0
	b.Begin(h)
	b.Append(0, nil, nil)
	batch, err := b.Finish()
	succeeds(t, err)
	for _, version := range []int16{3, 9, 13} {
		for _, id := range [][]byte{nil, []byte("billing")} {
			req := produce.NewRequestData()
			req.TransactionalID = id
			req.AddPartition([]byte("orders"), fastcodec.UUID{Hi: 1}, 0).Records = batch
			frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: version}, &req)
			succeeds(t, err)
			succeed(t, string(frame), "records", "-")
			code, _, errs := kafkawire(string(frame), "records", "-strict", "-")
			if refused := id == nil; (code == 1) != refused || strings.Contains(errs, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED") != refused {
				t.Errorf("v%d, id %q: exit code %d, %s", version, id, code, errs)
			}
		}
	}
}
