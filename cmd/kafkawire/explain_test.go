package main

import (
	"testing"
)

// TestExplainShowsMembers explains a recorded DescribeGroups response.
func TestExplainShowsMembers(t *testing.T) {
	out := succeed(t, "", "explain", "-line", "102", "../../testdata/captures/kafkajs.jsonl.gz")
	golden(t, "explain-members", "exit 0\n-- stdout\n"+out+"-- stderr\n")
}
