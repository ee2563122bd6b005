// Bench compares kafkawire with other codecs, above all with kmsg of franz-go. The comparisons
// are the benchmarks of this package:
//
//	go test -C bench -run '^$' -bench Write -count 6 | benchstat -col /codec -
//
// This command runs them in rounds, so that the codecs alternate, and prints the ratios:
//
//	go run -C bench . [-only WORK,...] [-rows REGEXP] [-beside DIR] [-rounds 15] [-time 25ms] [-capture FILE] [-write]
//
// -readme measures the table in the repository's README, and prints it beside the published ratios.
//
// -capture FILE measures your own traffic. Root, Policies, Heap, Batches, Languages, Broker and Build
// run only if -only names them, and most take minutes. Root is "go test -bench ." in the repository's root.
// Policies measures an idle consumer behind the proxy's policies.
// Batches compares every codec of record batches with Java and franz-go.
// Broker measures the proxy at a real broker, and needs Linux, a JDK 25, Maven 3.10,
// HAProxy and 20 GB of disk.
//
// -beside DIR adds kafkawire from another checkout as one more side, named after its commit.
//
// -write writes BENCHMARKS.md with its chart and raw results, and keeps the results of what it
// doesn't measure. Without -only, it measures all but Broker. The page names the commit and the
// machine, so commit first, and run it on a machine that does nothing else.
//
// The exit status is 2 for any failure, such as a crash, unequal results or an allocation by kafkawire.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// The files that -write writes, from the root of the repository.
const (
	reportFile  = "BENCHMARKS.md"
	chartFile   = "bench/jobs.svg"
	resultsFile = "bench/results.txt"
)

type options struct {
	rounds, slowest          int
	time, settle, brokerTime time.Duration
	least, write, stored     bool
	readme                   bool
	only, capture            string
	beside, rows             string
}

func main() {
	var o options
	flag.IntVar(&o.rounds, "rounds", 15, "rounds of each measurement; a confidence interval needs 6")
	flag.DurationVar(&o.time, "time", 25*time.Millisecond, "time per benchmark and round")
	flag.DurationVar(&o.settle, "settle", 90*time.Second, "with -write, the most time for further rounds of ratios with a wide spread")
	flag.DurationVar(&o.brokerTime, "broker-time", 12*time.Minute, "the most time for all rounds of Broker")
	flag.StringVar(&o.rows, "rows", "", "measure only the rows that match `REGEXP`, such as 'Heartbeat' or 'lz4, JSON, 16 KB, build'; in Batches, it can also choose payloads of which BENCHMARKS.md has only sizes; Root, Policies, Heap, Languages and Build refuse it")
	flag.BoolVar(&o.readme, "readme", false, "measure the README's table, and print it beside the published ratios")
	flag.StringVar(&o.beside, "beside", "", "also measure the checkout in `DIR`, in the benchmarks that it has, in Batches and in Broker")
	flag.BoolVar(&o.write, "write", false, "write the results to BENCHMARKS.md")
	flag.BoolVar(&o.stored, "stored", false, "measure nothing, and use "+resultsFile)
	flag.StringVar(&o.only, "only", "", "measure only `WORK` that starts with this: a benchmark such as Job, Parse or Records, or Root, Policies, Heap, Batches, Languages, Broker, Build; commas separate several")
	flag.IntVar(&o.slowest, "slowest", 5, "number of inputs to name among those with the lowest ratios")
	flag.StringVar(&o.capture, "capture", "", "measure the frames of `FILE`, a packet capture or lines in the form of testdata/captures")
	flag.BoolVar(&o.least, "least", false, "compare the least times instead of the medians, to try code on a busy machine")
	flag.Parse()
	if err := o.run(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(2)
	}
}

func (o options) run() error {
	switch {
	case o.rounds < 1 || o.time <= 0:
		return errors.New("-rounds and -time must be above 0")
	case o.write && (o.capture != "" || o.rows != "" || o.least):
		return errors.New("-write can't be combined with -capture, -rows or -least")
	case o.readme && (o.write || o.stored || o.least || o.only != "" || o.rows != "" || o.beside != "" || o.capture != ""):
		return errors.New("-readme can be combined only with -rounds and -time")
	}
	if err := o.checkRows(); err != nil {
		return err
	}
	root, err := conform.Root()
	if err != nil {
		return err
	}
	raw, err := os.ReadFile(filepath.Join(root, resultsFile))
	if err != nil && (o.stored || o.readme) {
		return err
	}
	stored := raw
	if o.readme {
		fmt.Fprintf(os.Stderr, "building, then measuring %d jobs in %d rounds\n", len(readmeRows), o.rounds)
	}
	if !o.stored {
		if raw, err = (&runner{options: o, root: root}).measure(); err != nil {
			return err
		}
	}
	now, err := parseResults(raw, o.least)
	if err != nil {
		return err
	}
	if o.readme {
		published, err := parseResults(stored, false)
		if err != nil {
			return err
		}
		return printReadme(os.Stdout, now, published)
	}
	now.print(os.Stdout, o.slowest)
	if !o.write {
		return nil
	}
	if o.beside != "" {
		if raw, err = withoutCheckout(raw, o.beside); err != nil {
			return err
		}
	}
	return write(root, merge(stored, raw))
}

// write writes the raw results, and the page and the chart that are made from them.
func write(root string, raw []byte) error {
	r, err := parseResults(raw, false)
	if err != nil {
		return err
	}
	for name, text := range map[string][]byte{resultsFile: raw, reportFile: r.markdown(), chartFile: r.chart()} {
		if err := os.WriteFile(filepath.Join(root, name), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// print writes all comparisons as a table, then the given number with the lowest ratios.
func (r *results) print(w io.Writer, slowest int) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	table := func(title string, rows []row) {
		fmt.Fprintf(t, "%s\tkafkawire\tother\t\tratio\tallocations\n", title)
		for _, x := range rows {
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", x.label(), x.cost(x.ours), x.peer, x.cost(x.theirs), withSpread(x.ratio), x.allocations)
		}
		fmt.Fprintln(t)
	}
	rows := slices.DeleteFunc(slices.Clone(r.rows), func(x row) bool { return x.work == "Broker" })
	if len(rows) < len(r.rows) {
		fmt.Fprintf(t, "%s\n\n", r.brokerTables())
	}
	for _, text := range []string{r.rootTable(), r.coresTable(), r.serverTable(), r.heapTable(), r.relayTable(), r.handlerTable(), r.policiesTable()} {
		if text != noRows {
			fmt.Fprintf(t, "%s\n\n", text)
		}
	}
	if len(r.sizes) > 0 {
		table("size", r.sizes)
	}
	if len(rows) > 0 {
		table("benchmark", rows)
	}
	if 0 < slowest && slowest < len(rows) {
		table("lowest ratios", slices.SortedFunc(slices.Values(rows), func(a, b row) int { return cmp.Compare(a.ratio.Center, b.ratio.Center) })[:slowest])
	}
	t.Flush()
	if !r.least {
		fmt.Fprintln(w, r.spreads())
	}
	for _, n := range r.notes {
		fmt.Fprintf(w, "%s: %s\n", n.topic, n.text)
	}
}
