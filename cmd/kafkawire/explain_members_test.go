package main

import "testing"

// TestExplainShowsMembers explains a recorded DescribeGroups response.
func TestExplainShowsMembers(t *testing.T) {
	golden(t, "explain-members", succeed(t, "", "explain", "-line", "102", "../../testdata/captures/kafkajs.jsonl.gz"))
}
