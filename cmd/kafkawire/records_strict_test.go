package main

import (
	"strings"
	"testing"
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
