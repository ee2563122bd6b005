package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestReadmeHasThePublishedFigures(t *testing.T) {
	published := parsed(t, readText("../"+resultsFile))
	want := "| job (0 allocations) | time | speedup | compared with |\n|---|--:|--:|---|\n"
	for _, x := range readmeRows {
		figures, err := x.in(published)
		if err != nil {
			t.Fatal(err)
		}
		time, _, _ := strings.Cut(figures.time(), "/")
		speedup := marked(figures.ratio)
		if speedup != "tie" {
			speedup += "×"
		}
		want += fmt.Sprintf("| %s | %s | %s | %s |\n", x.job, time, speedup, x.peer)
	}
	readme := readText("../README.md")
	if !strings.Contains(readme, "\n\n"+want+"\n") {
		t.Errorf("the README's table should be\n%s", want)
	}
	headline, err := readmeHeadline(published)
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := strings.Cut(readme, "[Reference]")
	if got := regexp.MustCompile(`([\d.]+ to )?[\d.]+ times`).FindAllString(first, -1); !slices.Equal(got, []string{headline}) {
		t.Errorf("the README opens with %q, want only %q", got, headline)
	}
}

func TestReadmeHeadlineIsTheRangeOfItsReadingRows(t *testing.T) {
	text := varying("Read/input=DescribeQuorum", "reused_kmsg", 6) + varying("Read/input=Metadata", "reused_kmsg", 2.5)
	text += varying("Write/input=Metadata", "reused_kmsg", 9)
	if got, err := readmeHeadline(parsed(t, text)); got != "2.5 to 6.0 times" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := readmeHeadline(parsed(t, "")); err == nil {
		t.Error("no error for a missing row")
	}
}

func TestReadmeRowsArePrintedBesideThePublishedOnes(t *testing.T) {
	var now, published string
	for _, x := range readmeRows {
		name := strings.ReplaceAll(x.work+"/input="+x.input, " ", "_")
		peer := strings.ReplaceAll(x.peer, " ", "_")
		now += varying(name, peer, 0.9, 1, 1, 1, 1, 1)
		published += varying(name, peer, 2.5)
	}
	var out strings.Builder
	if err := printReadme(&out, parsed(t, now), parsed(t, published)); err != nil {
		t.Fatal(err)
	}
	const want = "answer DescribeQuorum with the library's structs 1.0 ±10% 2.5 tuned kmsg"
	if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("want %q in\n%s", want, &out)
	}
	if err := printReadme(&out, parsed(t, ""), parsed(t, published)); err == nil {
		t.Error("no error for a missing row")
	}
}

func TestReadmeMeasuresItsRowsAndNoOthers(t *testing.T) {
	var want []string
	for _, x := range readmeRows {
		want = append(want, x.work+": "+x.input+" / "+x.peer)
	}
	wantMeasured(t, options{readme: true, rounds: 1, time: time.Millisecond}, want...)
}
