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

// rootTable has a column of allocations only if a benchmark allocates.
func (r *results) rootTable() string {
	var t table
	allocates := slices.ContainsFunc(r.root, func(x rootRow) bool { return median(x.allocations).Center > 0 })
	for _, x := range r.root {
		t.set(x.name, x.unit, number(median(x.costs).Center))
		if allocates {
			t.set(x.name, "allocs/op", count(median(x.allocations).Center))
		}
	}
	if allocates {
		return t.text("benchmark")
	}
	return t.text("benchmark (all at 0 allocs/op)")
}
