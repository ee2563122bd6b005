package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// wantMeasured runs the benchmarks that o selects, and compares their rows with want.
func wantMeasured(t *testing.T, o options, want ...string) {
	t.Helper()
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	raw, err := (&runner{options: o, root: root}).measure()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, x := range parsed(t, string(raw)).rows {
		got = append(got, x.label()+" / "+x.peer)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("measured %q, want %q", got, want)
	}
}

func TestRowsSelectsInSeveralBenchmarks(t *testing.T) {
	o := options{only: "Write,Rewrite,UvarintAppend", rows: `^Metadata$|^Heartbeat request, |^2B`, rounds: 1, time: time.Millisecond}
	wantMeasured(t, o, "Write: Metadata / kmsg", "Rewrite: Heartbeat request, group / kmsg", "UvarintAppend: 2B / protowire", "UvarintAppend: 2B / binary")
}

func TestFlagThatWouldHaveNoEffectIsRefused(t *testing.T) {
	for want, o := range map[string]options{
		"rows of Root":      {rows: "a", only: "Ro"},
		"rows of Heap":      {rows: "a", only: "Read,Heap"},
		"rows of Languages": {rows: "a", only: "Languages"},
		"rows of Build":     {rows: "a", only: "Build"},
		"with -stored":      {rows: "a", stored: true},
		`rows are ["1 KB"`:  {rows: "a", only: "CRC"},
		"-readme can":       {rows: "a", readme: true},
		"only with -rounds": {write: true, readme: true},
	} {
		o.rounds, o.time = 1, time.Millisecond
		if err := o.run(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
