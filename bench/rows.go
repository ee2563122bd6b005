// The choice of single rows of a benchmark.

package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// inputPattern returns a pattern for some rows of a benchmark in this package.
func inputPattern(work string, inputs []string) string {
	var names []string
	for _, input := range inputs {
		names = append(names, regexp.QuoteMeta(strings.ReplaceAll(input, " ", "_")))
	}
	return patternOf(work) + "$/^input=(" + strings.Join(names, "|") + ")"
}

// patternsOf returns one pattern per benchmark, for exactly the given rows.
func patternsOf(rows []row) (patterns []string) {
	var works []string
	inputs := map[string][]string{}
	for _, x := range rows {
		if inputs[x.work] == nil {
			works = append(works, x.work)
		}
		if !slices.Contains(inputs[x.work], x.input) {
			inputs[x.work] = append(inputs[x.work], x.input)
		}
	}
	for _, work := range works {
		patterns = append(patterns, inputPattern(work, inputs[work]))
	}
	return patterns
}

// chooseRows narrows patterns to the rows that -rows matches. A benchmark names its rows only
// when it runs, so each runs one operation first.
func (r *runner) chooseRows(binary string, patterns []string) ([]string, error) {
	wanted, err := regexp.Compile(r.rows)
	if err != nil {
		return nil, fmt.Errorf("-rows: %w", err)
	}
	var raw []byte
	for _, pattern := range patterns {
		out, err := r.output(binary, "-test.run=^$", "-test.benchtime=1x", "-capture="+r.capture, "-test.bench=^"+pattern+"$")
		if err != nil {
			return nil, err
		}
		raw = append(raw, withoutSuffix(out)...)
	}
	all, err := parseResults(raw, false)
	if err != nil {
		return nil, err
	}
	var rows []row
	var others []string
	for _, x := range all.rows {
		if wanted.MatchString(x.input) {
			rows = append(rows, x)
		} else if !slices.Contains(others, x.input) {
			others = append(others, x.input)
		}
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("no row matches %q; the rows are %q", r.rows, others)
	}
	return patternsOf(rows), nil
}

// checkRows returns an error if -rows would have no effect.
func (o options) checkRows() error {
	if o.rows == "" {
		return nil
	}
	if o.stored {
		return errors.New("-rows can't be combined with -stored; benchstat selects from " + resultsFile)
	}
	for _, work := range []string{"Root", "Policies", "Heap", "Languages", "Build"} {
		if o.names(work) {
			return fmt.Errorf("-rows can't select rows of %s", work)
		}
	}
	return nil
}
