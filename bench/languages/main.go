// Languages compares kafkawire with codecs in Go, Rust and Java. All get the same frames, and must
// read the same values and write the same bytes.
//
//	go run -C bench ./languages [-rounds 15] [-least] [-each] [-recorded] [-against TEXT] [-json FILE]
//	go run -C bench ./languages -batches [-rows REGEXP] [-beside DIR] [-rounds 15] [-least] [-against TEXT] [-json FILE]
//
// Each codec runs in a process of its own, the worker, which reads or writes frames as often as
// it is told. The measurements alternate between the workers. A time is the CPU time of the whole
// process, with its garbage collection. To read a frame is to decode it and to read all fields.
// To read a record batch is to verify its checksum and to read all records; to write it is to build it.
//
// -batches instead reads, builds and edits record batches of every codec, compared with franz-go
// and Java. Its rows have names such as "lz4, JSON, 16 KB, build".
//
// The first run builds the workers, which takes minutes. It needs Rust 1.100 with cargo, and a JDK 25 with
// Maven 3.10; without them, the other codecs are compared.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/kafkawire/kafkawire/bench/result"
)

func main() {
	var o options
	flag.IntVar(&o.rounds, "rounds", 15, "interleaved rounds of each measurement")
	flag.BoolVar(&o.least, "least", false, "compare the least times instead of the medians, to try code on a busy machine")
	flag.BoolVar(&o.each, "each", false, "measure each recorded frame alone, and list those first at which kafkawire is slowest")
	flag.BoolVar(&o.recorded, "recorded", false, "measure only recorded frames and record batches")
	flag.StringVar(&o.against, "against", "", "compare only with codecs with `TEXT` in their names; commas separate several")
	flag.StringVar(&o.json, "json", "", "append JSON lines to `FILE`")
	flag.BoolVar(&o.batches, "batches", false, "measure record batches of every codec instead of frames")
	flag.StringVar(&o.pattern, "rows", "", "with -batches, measure the rows that match `REGEXP` instead of those in BENCHMARKS.md")
	flag.StringVar(&o.beside, "beside", "", "with -batches, also measure the library of the checkout in `DIR`")
	flag.Parse()
	if err := o.run(); err != nil {
		fmt.Fprintln(os.Stderr, "languages:", err)
		os.Exit(1)
	}
}

type options struct {
	rounds                int
	least, each, recorded bool
	against               string
	json                  string
	batches               bool
	pattern, beside       string
}

// A row is a line of the table: some frames, which are read or written in turn.
type row struct {
	job    string // such as "read" or "write"
	name   string
	frames []int
	times  []float64   // ns of CPU per frame for each worker, or 0
	rounds [][]float64 // the same in each round
}

// ratio returns the least time of the other codecs divided by that of kafkawire, or infinity if no
// other codec has all frames.
func (r row) ratio() float64 {
	least := math.Inf(1)
	for _, ns := range r.times[1:] {
		if ns > 0 {
			least = min(least, ns)
		}
	}
	return least / r.times[0]
}

func (o *options) run() error {
	if o.batches {
		return o.compareBatches()
	}
	if o.pattern != "" {
		return errors.New("-rows needs -batches")
	}
	frames, err := selectFrames()
	if err != nil {
		return err
	}
	workers, err := build(frames, o.against)
	if err != nil {
		return err
	}
	defer func() {
		for _, w := range workers {
			w.end()
		}
	}()
	for _, w := range workers {
		if err := w.start(len(frames)); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	if err := check(frames, workers); err != nil {
		return err
	}
	rows := o.rows(frames, workers)
	sample := 20 * time.Millisecond
	if o.each {
		sample = time.Millisecond
	}
	if err := o.measure(rows, workers, sample); err != nil {
		return err
	}
	if o.each {
		slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.ratio(), b.ratio()) })
	}
	printTable(rows, workers)
	lines := compare(rows, workers)
	if o.each {
		lines = summary(lines)
	}
	return result.Write(o.json, lines)
}

// check compares what the workers read, and says which frames are left out.
func check(frames []frame, workers []*worker) error {
	for _, w := range workers {
		lacking, wrong := 0, map[string][]string{}
		for i, f := range frames {
			switch {
			case f.batch && !w.has(i) && (w == workers[0] || w.refused[i] != unknown):
				return fmt.Errorf("%s %s: %s", w.name, w.refused[i], f.Name)
			case f.batch && !w.has(i): // the Go benchmarks compare with other codecs in Go
			case !workers[0].has(i) && w != workers[0]:
			case w.refused[i] == unknown:
				lacking++
			case !w.has(i):
				wrong[w.refused[i]] = append(wrong[w.refused[i]], f.Name)
			case w.sums[i] != workers[0].sums[i]:
				return fmt.Errorf("%s reads other values than kafkawire: %s", w.name, f.Name)
			}
		}
		if lacking > 0 {
			fmt.Printf("%s lacks the message or version of %d of %d frames\n", w.name, lacking, len(frames))
		}
		for why, names := range wrong {
			fmt.Printf("%s %s, so these are left out: %s\n", w.name, why, strings.Join(names, "; "))
		}
	}
	fmt.Println("sarama is left out: it exports its codec only as a part of a connection")
	return nil
}

// rows returns what to measure: each frame alone, or the recorded ones together and the built
// ones alone. Record batches are always measured together.
func (o *options) rows(frames []frame, workers []*worker) (rows []row) {
	var recorded, everywhere, alone, batches []int
	for i, f := range frames {
		switch {
		case f.batch:
			batches = append(batches, i)
		case !workers[0].has(i), o.recorded && !f.recorded:
		case o.each || !f.recorded:
			alone = append(alone, i)
		case !slices.ContainsFunc(workers, func(w *worker) bool { return !w.partial && !w.has(i) }):
			recorded = append(recorded, i)
			if !slices.ContainsFunc(workers, func(w *worker) bool { return !w.has(i) }) {
				everywhere = append(everywhere, i)
			}
		}
	}
	for _, job := range []string{"read", "write"} {
		if !o.each {
			rows = append(rows, row{job: job, name: fmt.Sprintf("%d recorded frames", len(recorded)), frames: inRandomOrders(recorded)})
			if len(everywhere) < len(recorded) {
				rows = append(rows, row{job: job, name: fmt.Sprintf("%d frames that all codecs have", len(everywhere)), frames: inRandomOrders(everywhere)})
			}
			rows = append(rows, row{job: job, name: fmt.Sprintf("%d record batches", len(batches)), frames: batches})
		}
		for _, i := range alone {
			rows = append(rows, row{job: job, name: frames[i].Name, frames: []int{i}})
		}
	}
	return rows
}

// inRandomOrders returns the frames many times over, each time in another order. A branch predictor
// learns one order of a few hundred frames.
func inRandomOrders(frames []int) (all []int) {
	r := rand.New(rand.NewPCG(1, 2))
	for len(frames) > 0 && len(all) < 8192 {
		for _, i := range r.Perm(len(frames)) {
			all = append(all, frames[i])
		}
	}
	return all
}

// measure fills in the times of rows. Each sample takes about the same time.
func (o *options) measure(rows []row, workers []*worker, sample time.Duration) error {
	type cell struct {
		w     *worker
		r     *row
		at    int // in r.times
		n     int // repetitions per sample
		times []float64
	}
	var cells []cell
	for i := range rows {
		r := &rows[i]
		r.times, r.rounds = make([]float64, len(workers)), make([][]float64, len(workers))
		for at, w := range workers {
			if !slices.ContainsFunc(r.frames, func(i int) bool { return !w.has(i) }) {
				cells = append(cells, cell{w: w, r: r, at: at})
			}
		}
	}
	for i := range cells {
		c := &cells[i]
		for c.n = 1; ; c.n *= 2 {
			took := time.Duration(math.MaxInt64)
			for range 3 { // an interrupted one would make the samples too short
				t, err := c.w.do(c.r.job, c.n, c.r.frames)
				if err != nil {
					return err
				}
				took = min(took, t)
			}
			if took >= sample/2 {
				c.n = int(float64(c.n)*float64(sample)/float64(took)) + 1
				break
			}
		}
	}
	for range o.rounds {
		for i := range cells {
			c := &cells[i]
			took, err := c.w.do(c.r.job, c.n, c.r.frames)
			if err != nil {
				return err
			}
			c.times = append(c.times, float64(took.Nanoseconds())/float64(c.n*len(c.r.frames)))
		}
	}
	for _, c := range cells {
		c.r.rounds[c.at] = slices.Clone(c.times)
		slices.Sort(c.times)
		c.r.times[c.at] = c.times[len(c.times)/2]
		if o.least { // not quite: some samples are too short, since the clock of another process lags
			c.r.times[c.at] = c.times[len(c.times)/8]
		}
	}
	return nil
}

// printTable prints the times, and how many times as long the best other codec takes.
func printTable(rows []row, workers []*worker) {
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(t, "\nns of CPU per frame\t")
	for _, w := range workers {
		fmt.Fprintf(t, "%s\t", w.name)
	}
	fmt.Fprintln(t, "best other\t")
	for _, r := range rows {
		fmt.Fprintf(t, "%s %s\t", r.job, r.name)
		for _, ns := range r.times {
			if ns == 0 {
				fmt.Fprint(t, "-\t")
			} else {
				fmt.Fprintf(t, "%.*f\t", max(0, 2-int(math.Log10(max(ns, 1)))), ns)
			}
		}
		fmt.Fprintf(t, "%.2f x\t\n", r.ratio())
	}
	t.Flush()
}

// compare returns the comparisons with each other codec.
func compare(rows []row, workers []*worker) (lines []result.Line) {
	for _, r := range rows {
		for i, ns := range r.times[1:] {
			if ns > 0 {
				lines = append(lines, result.Line{Work: "Languages " + r.job, Input: r.name, Against: workers[i+1].name,
					Ratio: ns / r.times[0], Ours: r.times[0], Theirs: ns,
					OursRounds: r.rounds[0], TheirsRounds: r.rounds[i+1], Unit: "ns/op"})
			}
		}
	}
	return lines
}

// summary returns a line for each job and codec: the geometric mean of the ratios of single
// frames, and a note on those at which kafkawire is slower.
func summary(frames []result.Line) (lines []result.Line) {
	for len(frames) > 0 {
		first := frames[0]
		var rest []result.Line
		logs, n, slower, most := 0.0, 0, 0, 0.0
		for _, l := range frames {
			if l.Work != first.Work || l.Against != first.Against {
				rest = append(rest, l)
				continue
			}
			logs += math.Log(l.Ratio)
			n++
			if l.Ratio < 0.95 {
				slower++
				most = max(most, l.Ours-l.Theirs)
			}
		}
		l := result.Line{Work: first.Work, Against: first.Against, Input: fmt.Sprintf("%d frames, each alone, geometric mean", n), Ratio: math.Exp(logs / float64(n))}
		if slower > 0 {
			l.Note = fmt.Sprintf("%s needs less time than kafkawire to %s %d of %d frames, by at most %.0f ns.",
				first.Against, strings.TrimPrefix(first.Work, "Languages "), slower, n, most)
		}
		lines, frames = append(lines, l), rest
	}
	return lines
}
