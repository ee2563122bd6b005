// The table in the repository's README, which -readme measures.

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// A readmeRow is a comparison, with its name in the README.
type readmeRow struct{ job, work, input, peer string }

var readmeRows = []readmeRow{
	{"read every field of a fixed DescribeQuorum response", "Read", "DescribeQuorum", "reused kmsg"},
	{"read every field of a fixed Metadata response", "Read", "Metadata", "reused kmsg"},
	{"answer DescribeQuorum with the library's structs", "Answer", "DescribeQuorum, structs", "tuned kmsg"},
	{"answer DescribeQuorum with a generated writer", "Answer", "DescribeQuorum, generated writer", "tuned kmsg"},
	{"answer Metadata with the library's structs", "Answer", "Metadata, structs", "tuned kmsg"},
	{"answer ListGroups v4 with the library's structs", "Answer", "ListGroups v4, structs", "tuned kmsg"},
	{"re-encode captured bodies of 0 to 15 bytes", "Edit", "bodies of 0 to 15 bytes", "reused kmsg"},
	{"build a Heartbeat request with the library's structs", "Request", "Heartbeat, structs", "tuned kmsg"},
	{"build a Heartbeat request with a library struct on the stack", "Request", "Heartbeat, local struct", "tuned kmsg"},
	{"build a Produce request with a generated writer", "Request", "Produce, generated writer", "tuned kmsg"},
}

// readmePatterns returns the patterns that run both sides of these rows, and nothing else.
func readmePatterns() (patterns []string) {
	var rows []row
	var codecs []string
	for _, x := range readmeRows {
		rows = append(rows, row{subject: subject{work: x.work, input: x.input}})
		codecs = append(codecs, strings.ReplaceAll(x.peer, " ", "_"))
	}
	for _, pattern := range patternsOf(rows) {
		patterns = append(patterns, pattern+"$/^codec=("+kafkawire+"|"+strings.Join(codecs, "|")+")")
	}
	return patterns
}

// in returns the row's figures in r.
func (x readmeRow) in(r *results) (row, error) {
	i := slices.IndexFunc(r.rows, func(y row) bool { return y.work == x.work && y.input == x.input && y.peer == x.peer })
	if i < 0 {
		return row{}, fmt.Errorf("no result for %q", x.job)
	}
	return r.rows[i], nil
}

// readmeHeadline returns the range of the README's reading rows in r, as its first lines give it.
func readmeHeadline(r *results) (string, error) {
	var ratios []float64
	for _, x := range readmeRows {
		if x.work != "Read" {
			continue
		}
		figures, err := x.in(r)
		if err != nil {
			return "", err
		}
		ratios = append(ratios, figures.ratio.Center)
	}
	return twoDigits(slices.Min(ratios)) + " to " + twoDigits(slices.Max(ratios)) + " times", nil
}

// printReadme writes the ratios of the README's rows, each beside the published one.
func printReadme(w io.Writer, now, published *results) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "job\tspeedup here\tspread\tpublished\tcompared with")
	for _, x := range readmeRows {
		here, err := x.in(now)
		if err != nil {
			return err
		}
		there, err := x.in(published)
		if err != nil {
			return fmt.Errorf("%s: %w", resultsFile, err)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", x.job, twoDigits(here.ratio.Center), strings.TrimSpace(spread(here.ratio)), twoDigits(there.ratio.Center), x.peer)
	}
	fmt.Fprintln(t, "\nBelow 1, kafkawire is slower. The spread is the 95% confidence interval.")
	return t.Flush()
}
