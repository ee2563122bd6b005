package main

import (
	"strings"
	"testing"
)

// TestExplainShowsMembers explains a recorded DescribeGroups response.
func TestExplainShowsMembers(t *testing.T) {
	out := succeed(t, "", "explain", "-line", "102", "../../testdata/captures/kafkajs.jsonl.gz")
	golden(t, "explain-members", "exit 0\n-- stdout\n"+out+"-- stderr\n")
}

func TestCutFrameLacksWhatItsSizeClaims(t *testing.T) {
	for frame, want := range map[string]string{
		"000003e8003c00000000000300016100":       " 988 bytes missing", // ends before the body
		"000003e8003c000000":                     " 995 bytes missing", // in the header
		"00000015003700020000000000000002036162": " 6 bytes missing",   // in an array
		"0000000c003c000000000003000261":         " 1 byte missing",
	} {
		for _, command := range []string{"json", "explain", "explain -path Topics", "page"} {
			_, out, stderr := kafkawire("", append(strings.Fields(command), "-bytes", frame)...)
			if command == "page" {
				_, stderr, _ = strings.Cut(out, `"fault":"incomplete frame`)
			}
			if !strings.Contains(stderr, want) {
				t.Errorf("%s of %s: got %.120q, want %q", command, frame, stderr, want)
			}
		}
	}
}
