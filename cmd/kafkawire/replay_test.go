package main

import (
	"bufio"
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/inspect/capture"
)

// overviewRows returns the name, the frames and the mismatches of each row of the overview.
func overviewRows(out string) []string {
	var rows []string
	for _, m := range regexp.MustCompile(`(?m)^(\S.*?) +(\d+)(?: +\S+){4} +(\d+)$`).FindAllStringSubmatch(out, -1) {
		rows = append(rows, strings.Join(m[1:], " "))
	}
	return rows
}

func TestOverviewFitsOneScreen(t *testing.T) {
	code, out, stderr := kafkawire("")
	if code != 0 || !regexp.MustCompile(`^\n.*"fill".*\nTimes .*\n`+replaySummary+`\nTry next`).MatchString(stderr) {
		t.Fatalf("exit %d, stderr %q", code, stderr)
	}
	// These are the numbers of lines in testdata/captures, by their member "key".
	want := []string{
		"DescribeQuorum 12 0", "ApiVersions 372 0", "Metadata 356 0", "Produce 311 0", "Fetch 193 0",
		"FindCoordinator 156 0", "ListOffsets 146 0", "other APIs 858 0", "all frames 2404 0",
	}
	if got := overviewRows(out); !slices.Equal(got, want) {
		t.Errorf("rows %q, want %q", got, want)
	}
	if n := strings.Count(out+stderr, "\n"); n > 29 {
		t.Errorf("%d lines leave no room for the prompt", n)
	}
	for line := range strings.SplitSeq(out+stderr, "\n") {
		if len(line) > 80 {
			t.Errorf("a line of %d characters: %s", len(line), line)
		}
	}

	suggestions := strings.Split(stderr, "\n  go run ./cmd/kafkawire ")[1:]
	if len(suggestions) == 0 {
		t.Error("no command is suggested")
	}
	for _, args := range suggestions {
		if code, out, stderr := kafkawire("", strings.Fields(args)...); code != 0 || out == "" {
			t.Errorf("kafkawire %s: exit %d, stderr %q", args, code, stderr)
		}
	}
}

func TestOverviewReportsAFailureInAnAPIWithoutARow(t *testing.T) {
	// A DescribeCluster request whose boolean is 2, which is written again as 1.
	const differing = `{"conn":0,"seq":0,"dir":"c2s","t":0.1,"key":60,"version":0,"frame":"0000000d003c000000000007ffff000200"}`
	recordings := func(yield func(string, []byte) bool) {
		if yield("differing", []byte(differing+"\n")) {
			capture.Recordings(yield)
		}
	}
	var out, stderr bytes.Buffer
	e := &env{out: bufio.NewWriter(&out), err: &stderr}
	overview(e, recordings)
	if !e.failed {
		t.Error("the exit code is 0")
	}
	for _, want := range []string{"kafkawire: differing:1: DescribeCluster request v0: the re-encoding differs", ": 1 differ.\n"} {
		if !strings.Contains(stderr.String(), want) {
			t.Errorf("stderr lacks %q:\n%s", want, &stderr)
		}
	}
	for _, want := range []string{"other APIs 859 1", "all frames 2405 1"} {
		if !slices.Contains(overviewRows(out.String()), want) {
			t.Errorf("no row %q:\n%s", want, &out)
		}
	}
}
