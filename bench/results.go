package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/perf/benchfmt"
	"golang.org/x/perf/benchmath"
)

// kafkawire is the codec that the others are compared with.
const kafkawire = "kafkawire"

// results are the comparisons in the output of Go benchmarks.
type results struct {
	rows   []row
	sizes  []row // of compressed batches; they are counted once, not timed
	root   []rootRow
	notes  []note
	config map[string]string // such as cpu and goos
	least  bool              // the figures are least times, not medians
}

// A subject is the name of a benchmark without its codec.
type subject struct{ work, input, loop string }

// A row compares kafkawire with one other codec.
type row struct {
	subject
	peer, unit    string
	ours, theirs  benchmath.Summary
	ratio         benchmath.Summary // theirs divided by ours, round by round
	allocations   string            // of both, per item or else per operation, if they were counted
	resident, p99 [2]float64        // of a proxy or server, ours and theirs, in MiB and ms
	allocated     [2]float64        // the figures in allocations
	idle          [2]float64        // the bytes of a server's idle connection, ours and theirs
}

// A note is a sentence among the raw results, in a line that benchstat ignores.
type note struct{ topic, text string }

func (n note) String() string { return "# " + n.topic + ": " + n.text + "\n" }

// A series has the figures of one benchmark, by round.
type series struct {
	subject
	codec, unit             string
	costs, allocations, p99 []float64
	idle                    []float64
	resident, items         float64
}

func parseResults(raw []byte, least bool) (*results, error) {
	r := &results{config: map[string]string{}, least: least}
	var all []*series
	find := func(s subject, codec string) int {
		return slices.IndexFunc(all, func(x *series) bool { return x.subject == s && x.codec == codec })
	}
	in := benchfmt.NewReader(bytes.NewReader(raw), "results")
	for in.Scan() {
		switch line := in.Result().(type) {
		case *benchfmt.SyntaxError:
			return nil, line
		case *benchfmt.Result:
			for _, c := range line.Config {
				r.config[c.Key] = string(c.Value)
			}
			s, codec := splitName(line.Name)
			if codec == "" {
				r.addRootResult(line)
				continue
			}
			i := find(s, codec)
			if i < 0 {
				i, all = len(all), append(all, &series{subject: s, codec: codec})
			}
			all[i].add(line)
		}
	}
	for _, theirs := range all {
		if theirs.codec == kafkawire {
			continue
		}
		i := find(theirs.subject, kafkawire)
		if i < 0 || len(all[i].costs) != len(theirs.costs) {
			return nil, fmt.Errorf("%s: kafkawire and %q have different numbers of results", theirs.label(), theirs.codec)
		}
		if theirs.work == "Sizes" {
			r.sizes = append(r.sizes, r.compare(all[i], theirs))
		} else {
			r.rows = append(r.rows, r.compare(all[i], theirs))
		}
	}
	for line := range strings.Lines(string(raw)) {
		if rest, ok := strings.CutPrefix(line, "# "); ok {
			topic, text, _ := strings.Cut(strings.TrimSpace(rest), ": ")
			r.notes = append(r.notes, note{topic, text})
		}
	}
	return r, in.Err()
}

func splitName(name benchfmt.Name) (s subject, codec string) {
	base, parts := name.Parts()
	values := map[string]string{}
	for _, part := range parts {
		key, value, _ := strings.Cut(string(part), "=")
		values[key] = strings.ReplaceAll(value, "_", " ")
	}
	return subject{string(base), values["/input"], values["/loop"]}, values["/codec"]
}

// add takes the cost from a line: a time that the benchmark reports itself, such as ns/record,
// or else its first figure.
func (s *series) add(line *benchfmt.Result) {
	var cost float64
	for i, v := range line.Values {
		if v.OrigUnit != "" {
			v.Value, v.Unit = v.OrigValue, v.OrigUnit
		}
		if i == 0 || strings.Contains(v.Unit, "ns/") {
			cost, s.unit = v.Value, strings.TrimPrefix(v.Unit, "cpu-")
		}
	}
	s.costs = append(s.costs, cost)
	if p99, ok := line.Value("p99-ms"); ok {
		s.p99 = append(s.p99, p99)
		s.resident, _ = line.Value("resident-MiB")
	}
	if idle, ok := line.Value("idle-B"); ok {
		s.idle = append(s.idle, idle)
	}
	if n, ok := line.Value("allocs/item"); ok {
		s.allocations = append(s.allocations, n)
	} else if n, ok := line.Value("allocs/op"); ok {
		s.items, _ = line.Value("items/op")
		s.allocations = append(s.allocations, n/max(s.items, 1))
	}
}

func (r *results) compare(ours, theirs *series) row {
	x := row{subject: ours.subject, peer: theirs.codec, unit: ours.unit}
	if len(ours.p99) > 0 && len(theirs.p99) > 0 {
		x.resident, x.p99 = [2]float64{ours.resident, theirs.resident}, [2]float64{median(ours.p99).Center, median(theirs.p99).Center}
	}
	if len(ours.idle) > 0 && len(theirs.idle) > 0 {
		x.idle = [2]float64{median(ours.idle).Center, median(theirs.idle).Center}
	}
	if len(ours.allocations) > 0 && len(theirs.allocations) > 0 {
		x.allocated = [2]float64{median(ours.allocations).Center, median(theirs.allocations).Center}
		if theirs.items == 0 { // another checkout may not report them
			x.allocated[1] /= max(ours.items, 1)
		}
		x.allocations = count(x.allocated[0]) + " vs " + count(x.allocated[1])
		if _, item, _ := strings.Cut(x.unit, "/"); item != "op" {
			x.allocations += " per " + item
		}
	}
	if r.least {
		a, b := slices.Min(ours.costs), slices.Min(theirs.costs)
		x.ours, x.theirs, x.ratio = median([]float64{a}), median([]float64{b}), median([]float64{b / a})
		return x
	}
	x.ours, x.theirs, x.ratio = median(ours.costs), median(theirs.costs), medianRatio(theirs.costs, ours.costs)
	return x
}

// medianRatio divides a by b round by round. The two figures of a round are taken close together,
// so what slows the machine cancels out.
func medianRatio(a, b []float64) benchmath.Summary {
	ratios := make([]float64, len(a))
	for i := range ratios {
		ratios[i] = a[i] / b[i]
	}
	return median(ratios)
}

// median returns the median and its 95% confidence interval, as benchstat does. The interval of
// fewer than 6 values is infinite.
func median(values []float64) benchmath.Summary {
	return benchmath.AssumeNothing.Summary(benchmath.NewSample(slices.Clone(values), &benchmath.DefaultThresholds), 0.95)
}

// maxSpread is the widest confidence interval of a figure that can be trusted.
const maxSpread = 0.15

// exceeds reports whether a confidence interval is wider than a share of its center, to either side.
func exceeds(s benchmath.Summary, share float64) bool {
	return max(s.Hi-s.Center, s.Center-s.Lo) > share*s.Center
}

func (s subject) label() string {
	if s.loop != "" {
		return s.work + ": " + s.input + " by " + s.loop
	}
	return s.work + ": " + s.input
}

// cost formats a cost in the unit of the row, with its spread.
func (x row) cost(s benchmath.Summary) string {
	v, unit := s.Center, strings.TrimSuffix(x.unit, "/op")
	if per, ok := strings.CutPrefix(unit, "ns"); ok && v >= 1000 {
		v, unit = v/1000, "µs"+per
	}
	return number(v) + " " + unit + spread(s)
}

// tie stands for a ratio that doesn't show which side is faster.
const tie = "tie"

// isTie reports whether a ratio has a confidence interval that includes 1. Too few rounds give
// no interval, and so no such verdict.
func isTie(ratio benchmath.Summary) bool {
	return len(ratio.Warnings) == 0 && ratio.Lo <= 1 && 1 <= ratio.Hi
}

// withSpread formats a ratio.
func withSpread(ratio benchmath.Summary) string {
	if isTie(ratio) {
		return tie
	}
	return twoDigits(ratio.Center) + spread(ratio)
}

// twoDigits rounds a positive figure to two significant digits, such as 210, 6.4 or 0.049.
func twoDigits(v float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 1, 64), 64)
	return strconv.FormatFloat(rounded, 'f', max(0, 1-int(math.Floor(math.Log10(rounded)))), 64)
}

// shown returns the figure at which a ratio is drawn or sorted: 1 if it is a tie.
func shown(ratio benchmath.Summary) float64 {
	if isTie(ratio) {
		return 1
	}
	return ratio.Center
}

func spread(s benchmath.Summary) string {
	if len(s.Warnings) > 0 { // too few values
		return ""
	}
	return " ±" + s.PctRangeString()
}

// count formats a number of allocations.
func count(v float64) string {
	if v == math.Trunc(v) {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	if v < 0.001 {
		return "<0.001"
	}
	return number(v)
}

// number formats a figure with three digits, or with all digits of its whole part. A figure
// below 0.1 gets a third decimal.
func number(v float64) string {
	if v < 0.1 {
		return strconv.FormatFloat(v, 'f', 3, 64)
	}
	return strconv.FormatFloat(v, 'f', max(0, 2-int(math.Log10(max(v, 1)))), 64)
}
