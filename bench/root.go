// The benchmarks in the repository's root, which have no other side.

package main

import (
	"slices"

	"golang.org/x/perf/benchfmt"
)

// rootBenchmarks runs them as the README says, so that the page shows what a user sees.
func (r *runner) rootBenchmarks() error {
	for range min(r.rounds, slowRounds) {
		out, err := outputIn(r.root, "go", "test", "-run", "^$", "-bench", ".")
		if err != nil {
			return err
		}
		r.addResults(out)
	}
	return nil
}

// A rootRow has the figures of one such benchmark, by round.
type rootRow struct {
	name string // as go test prints it, without the number of CPUs
	series
}

func (r *results) addRootResult(line *benchfmt.Result) {
	base, parts := line.Name.Parts()
	name := "Benchmark" + string(base)
	for _, part := range parts {
		if part[0] == '/' {
			name += string(part)
		}
	}
	i := slices.IndexFunc(r.root, func(x rootRow) bool { return x.name == name })
	if i < 0 {
		i = len(r.root)
		r.root = append(r.root, rootRow{name: name})
	}
	r.root[i].add(line)
}

func (r *results) rootTable() string {
	var t table
	for _, x := range r.root {
		t.set(x.name, x.unit, number(median(x.costs).Center))
		t.set(x.name, "allocs/op", count(median(x.allocations).Center))
	}
	return t.text("benchmark")
}
