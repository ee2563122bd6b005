package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/perf/benchmath"
)

// reportText is BENCHMARKS.md without its figures. Nothing in it may depend on them.
//
//go:embed report.tmpl
var reportText string

var jobTitles = map[string]string{
	"Job: audit":   "Audit recorded traffic",
	"Job: hide":    "Hide the addresses in Metadata, 1,000 partitions",
	"Job: find":    "Find a leader in Metadata, 120 partitions",
	"Job: produce": "Produce a batch of 100 records",
	"Job: segment": "Read a log segment",

	"Job: model":        "Answer Metadata from a model",
	"Job: split":        "Split a Produce request by leader",
	"Job: merge":        "Merge three Produce responses",
	"Job: change":       "Change fields of a Fetch request",
	"Job: large merge":  "Merge Fetch responses of 1 MB, to a socket",
	"Job: large change": "Change a Produce request of 1 MB, to a socket",
	"Job: serve":        "Serve 1 MB from stored batches, to a socket",
}

// differences says where the two sides do different work, by label, peer or benchmark.
var differences = map[string]string{
	"Job: audit":   "kafkawire checks and indexes; kmsg fills structs",
	"Job: hide":    "kafkawire copies the topics unchecked; kmsg decodes and encodes them",
	"Job: find":    "kafkawire checks and indexes; kmsg fills structs",
	"Job: segment": "kmsg copies the keys of headers",
	"Job: serve":   "kmsg needs the batches of a partition joined first",
	"Parse":        "an index against filled structs",
	"LayoutCheck":  "a check against filled structs",
	"Rewrite":      "kmsg decodes and encodes all fields",
	"HeaderPeek":   "the plain loop ignores ControlledShutdown v0",
	"io.ReadFull":  "it trusts the size and has one buffer",
	"copy":         "a copy edits nothing",
	"io.Copy":      "it doesn't look at frames",
	"kgo":          "kgo makes an object per record",
	"kafka-go":     "kafka-go also verifies the checksum",
	"franz-go":     "franz-go fills structs and can pipeline",
	"Check":        "kafkawire's own `Check` yields nothing",
}

func (x row) title() string { return cmp.Or(jobTitles[x.label()], x.label()) }

func (x row) difference() string {
	return cmp.Or(differences[x.label()], differences[x.peer], differences[x.work])
}

// of returns the rows of a benchmark.
func (r *results) of(work string) []row {
	return slices.DeleteFunc(slices.Clone(r.rows), func(x row) bool { return x.work != work })
}

// markdown returns BENCHMARKS.md. A row appears in at most one table.
func (r *results) markdown() []byte {
	var jobs, languages, proxy, varints, growth, slower, others table
	for _, x := range r.rows {
		kind, size, sized := strings.Cut(x.input, "; ")
		switch {
		case x.work == "Job":
			jobs.set(x.title(), "ratio", "**"+number(x.ratio.Center)+"**"+spread(x.ratio))
			jobs.set(x.title(), allocationsColumn, x.allocations)
			jobs.set(x.title(), differenceColumn, x.difference())
		case x.work == "Languages":
			if strings.HasSuffix(x.input, "recorded frames") || strings.HasSuffix(x.input, "all codecs have") {
				languages.set(x.peer, x.input, marked(x, x.ratio))
			}
		case x.work == "Proxy" && sized:
			inverse := x.ratio
			inverse.Center, inverse.Lo, inverse.Hi = 1/x.ratio.Center, 1/x.ratio.Hi, 1/x.ratio.Lo
			proxy.set(kind, size, marked(x, inverse))
		case x.unit == "ns/varint":
			if !slices.ContainsFunc(r.rows, func(y row) bool { return y.subject == x.subject && y.ratio.Center < x.ratio.Center }) {
				varints.set(strings.TrimSuffix(x.work+" by "+x.loop, " by "), x.input, marked(x, x.ratio))
			}
		case x.work == "Growth":
			job, partitions, _ := strings.Cut(x.input, " ")
			growth.set(job, partitions, x.cost(x.ours))
		case x.slower() && x.peer != "Check": // which is no other codec
			slower.add(x)
		default:
			others.add(x)
		}
	}
	parts := map[string]string{
		"jobs": jobs.text("job"), "languages": languages.text("ratio"), "proxy": proxy.text("CPU, multiple of `io.Copy`"),
		"varints": varints.text("ratio"), "growth": growth.text("partitions"), "slower": slower.text("benchmark"), "others": others.text("benchmark"),
		"statistic": "A figure is the median over the rounds, and ± is its 95% confidence interval, which needs 6 rounds. Ratios are taken round by round.",
	}
	if r.least {
		parts["statistic"] = "Figures come from the least time of all rounds."
	}
	for _, n := range r.notes {
		parts[n.topic] += "- " + n.text + "\n"
	}
	return []byte(os.Expand(reportText, func(name string) string { return strings.TrimSpace(cmp.Or(parts[name], r.config[name])) }))
}

// slower reports whether kafkawire is slower by more than rounding.
func (x row) slower() bool { return x.ratio.Center < 0.995 }

// marked formats a figure of a row, in italics if kafkawire is slower.
func marked(x row, figure benchmath.Summary) string {
	if x.slower() {
		return "*" + number(figure.Center) + "*" + spread(figure)
	}
	return withSpread(figure)
}

const (
	allocationsColumn = "allocations, ours / theirs"
	differenceColumn  = "different work"
)

// A table has its rows and columns in the order in which they were first set.
type table struct {
	rows, columns []string
	cells         map[[2]string]string
}

func (t *table) set(row, column, cell string) {
	if t.cells == nil {
		t.cells = map[[2]string]string{}
	}
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	if !slices.Contains(t.columns, column) {
		t.columns = append(t.columns, column)
	}
	t.cells[[2]string{row, column}] = cell
}

func (t *table) add(x row) {
	name := x.label()
	if x.peer != "kmsg" {
		name += ", against " + x.peer
	}
	t.set(name, kafkawire, x.cost(x.ours))
	t.set(name, "ratio", withSpread(x.ratio))
	t.set(name, differenceColumn, x.difference())
}

// text returns the table in Markdown. corner is the heading of the first column.
func (t *table) text(corner string) string {
	if len(t.rows) == 0 {
		return "None in this run."
	}
	var w strings.Builder
	fmt.Fprintf(&w, "| %s | %s |\n|---|", corner, strings.Join(t.columns, " | "))
	for _, column := range t.columns {
		if column == differenceColumn {
			w.WriteString("---|")
		} else {
			w.WriteString("--:|")
		}
	}
	for _, row := range t.rows {
		fmt.Fprintf(&w, "\n| %s |", row)
		for _, column := range t.columns {
			fmt.Fprintf(&w, " %s |", t.cells[[2]string{row, column}])
		}
	}
	return w.String()
}
