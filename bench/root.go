// The benchmarks of the library's module, which have no other side.

package main

import (
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"
)

// parallel ends the names of the benchmarks that are measured on one core and on two.
const parallel = "Parallel"

// rootBenchmarks runs the root's benchmarks as the README says, so that the page shows what a user sees.
func (r *runner) rootBenchmarks() error {
	for range min(r.rounds, slowRounds) {
		out, err := outputIn(r.root, "go", "test", "-run", "^$", "-bench", ".", "-skip", parallel)
		if err != nil {
			return err
		}
		r.addResults(out)
	}
	// These give ratios, so they take short rounds, within which the machine's speed changes less.
	for range r.rounds {
		out, err := outputIn(r.root, "go", "test", "-run", "^$", "-bench", parallel, "-cpu", "1,2", "-benchtime", r.time.String())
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
	cpus string // such as "-2", or empty for one
	series
}

func (r *results) addRootResult(line *benchfmt.Result) {
	base, parts := line.Name.Parts()
	name := "Benchmark" + string(base)
	cpus := ""
	for _, part := range parts {
		if part[0] == '/' {
			name += string(part)
		} else {
			cpus = string(part)
		}
	}
	i := r.rootIndex(name, cpus)
	if i < 0 {
		i = len(r.root)
		r.root = append(r.root, rootRow{name: name, cpus: cpus})
	}
	r.root[i].add(line)
}

func (r *results) rootIndex(name, cpus string) int {
	return slices.IndexFunc(r.root, func(x rootRow) bool { return x.name == name && x.cpus == cpus })
}

// rootTable has the benchmarks that run in one goroutine.
func (r *results) rootTable() string {
	var t table
	for _, x := range r.root {
		if !strings.HasSuffix(x.name, parallel) && !strings.HasPrefix(x.name, policiesPrefix) {
			t.set(x.name, x.unit, number(median(x.costs).Center))
		}
	}
	return r.withAllocations(&t)
}

// coresTable has the benchmarks that were measured on one core and on two.
func (r *results) coresTable() string {
	var t table
	for _, one := range r.root {
		if i := r.rootIndex(one.name, "-2"); one.cpus == "" && i >= 0 {
			two := r.root[i]
			t.set(one.name, "ns/op on one core", number(median(one.costs).Center))
			t.set(one.name, "on two", number(median(two.costs).Center))
			t.set(one.name, "speedup", marked(medianRatio(one.costs, two.costs)))
		}
	}
	return r.withAllocations(&t)
}

// withAllocations returns the text of t. It adds a column of allocations only if one of t's benchmarks allocates.
func (r *results) withAllocations(t *table) string {
	most := map[string]float64{}
	for _, x := range r.root {
		most[x.name] = max(most[x.name], median(x.allocations).Center)
	}
	if !slices.ContainsFunc(t.rows, func(name string) bool { return most[name] > 0 }) {
		return t.text("benchmark (all at 0 allocs/op)")
	}
	for _, name := range t.rows {
		t.set(name, "allocs/op", count(most[name]))
	}
	return t.text("benchmark")
}
