package main

// With -batches, the workers read, build and edit record batches of every codec. They are those
// in batchworker and java/BatchWorker.java. A worker gets a folder at its start, and answers each
// of these lines with a number:
//
//	load lz4 3            reads set 3 from the file 3, and compresses it with lz4 from now on
//	read 100 3            verifies and reads the set 100 times, and answers with a sum of its records
//	build 100 3           builds its batches from their records
//	edit 100 3            verifies its batches, and writes them with one more header in each record
//	save build 3          writes the result of a job to the file "saved"
//	allocations build 3   answers with the allocations of a job; only in Go

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/kafkawire/kafkawire/bench/result"
	"github.com/kafkawire/kafkawire/bench/varied"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// Rows have names such as "lz4, JSON, 16 KB, build". Without -rows, these are timed, and these
// only compared in size.
var (
	usualRows = regexp.MustCompile(`, (JSON|Avro), \d+ [KM]B,|^none, (JSON|Avro|orders), 1-3 records, build|^zstd, (JSON with )?base64, \d+ [KM]B, build`)
	sizeRows  = regexp.MustCompile(`^(gzip|snappy|lz4|zstd), (JSON|Avro|base64|base32|hex|floats|JSON with base64|base64 mixed with JSON|floats with text), \d+ [KM]B, build`)
)

const (
	batchSample = 10 * time.Millisecond
	javaWarmUp  = 6 * time.Second // of CPU time, with that of its compilers
	java        = "Java"
)

// A batchRun compares the workers in one codec. Each codec gets new processes, so that Java
// compiles for that one alone, as it does in most programs.
type batchRun struct {
	*options
	codec        records.Codec
	dir          string
	timed, sized *regexp.Regexp
	workers      []*worker // kafkawire first, and Java last if it is there
	rows         []row
	batches      []int // how many each set has
	sizes        []result.Line
}

// compareBatches measures the rows of all codecs.
func (o *options) compareBatches() error {
	timed, sized := usualRows, sizeRows
	if o.pattern != "" {
		var err error
		if timed, err = regexp.Compile(o.pattern); err != nil {
			return err
		}
		sized = timed
	}
	dir, err := os.MkdirTemp("", "kafkawire-batches")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	workers, err := buildBatchWorkers(dir, o.against, o.beside)
	if err != nil {
		return err
	}
	var times, sizes []result.Line
	for codec := records.None; codec <= records.Zstd; codec++ {
		r := batchRun{options: o, codec: codec, dir: dir, timed: timed, sized: sized}
		for _, w := range workers {
			r.workers = append(r.workers, &w)
		}
		if err := r.run(); err != nil {
			return err
		}
		times, sizes = append(times, r.times()...), append(sizes, r.sizes...)
	}
	if len(times) == 0 {
		return fmt.Errorf("no row matches %q, or there is no other side", o.pattern)
	}
	printBatches(times, sizes)
	return result.Write(o.json, slices.Concat(times, sizes))
}

func (r *batchRun) run() error {
	defer func() {
		for _, w := range r.workers {
			w.end()
		}
	}()
	for _, payload := range varied.Payloads {
		for _, size := range batchSizes {
			name := fmt.Sprintf("%s, %s, %s, ", r.codec, payload.Name, size.name)
			jobs := slices.DeleteFunc([]string{"read", "build", "edit"}, func(job string) bool {
				return !r.timed.MatchString(name+job) && !r.sized.MatchString(name+job)
			})
			if len(jobs) == 0 {
				continue
			}
			if err := r.add(name, jobs, batchSet{r.codec, size.batches(payload)}); err != nil {
				return fmt.Errorf("%s%w", name, err)
			}
		}
	}
	if len(r.rows) == 0 {
		return nil
	}
	if err := r.warmUp(); err != nil {
		return err
	}
	return r.measure(r.rows, r.workers, batchSample)
}

// add gives a set to the workers, checks their results, and adds the rows of jobs.
func (r *batchRun) add(name string, jobs []string, s batchSet) error {
	id := len(r.batches)
	r.batches = append(r.batches, len(s.batches))
	if err := r.load(id, s); err != nil {
		return fmt.Errorf("loading: %w", err)
	}
	for _, job := range jobs {
		var ours float64
		for i, w := range r.workers {
			size, err := r.verify(w, job, id, s)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", job, w.name, err)
			}
			perBatch := float64(size) / float64(len(s.batches))
			if i == 0 {
				ours = perBatch
			} else if size > 0 && r.codec != records.None {
				r.sizes = append(r.sizes, result.Line{Work: "Sizes", Input: name + job, Against: w.name, Unit: "B/batch",
					Ratio: perBatch / ours, OursRounds: []float64{ours}, TheirsRounds: []float64{perBatch}})
			}
		}
		if !r.timed.MatchString(name + job) {
			continue
		}
		if n, err := r.workers[0].ask("allocations", job, id); err != nil {
			return err
		} else if n != "0" {
			return fmt.Errorf("%s: kafkawire allocates %s times", job, n)
		}
		r.rows = append(r.rows, row{job: job, name: name + job, frames: []int{id}})
	}
	return nil
}

// load gives all workers the same batches: those that Java builds, or else kafkawire.
func (r *batchRun) load(id int, s batchSet) error {
	if id == 0 {
		for _, w := range r.workers {
			if err := w.start(0); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}
	give := func(field []byte, workers ...*worker) error {
		if err := os.WriteFile(filepath.Join(r.dir, strconv.Itoa(id)), field, 0o644); err != nil {
			return err
		}
		for _, w := range workers {
			if _, err := w.ask("load", r.codec.String(), id); err != nil {
				return err
			}
		}
		return nil
	}
	producer := r.workers[len(r.workers)-1]
	if producer.name != java {
		producer = r.workers[0]
	}
	field, err := s.uncompressed()
	if err != nil {
		return err
	}
	if err := give(field, producer); err != nil {
		return err
	}
	if field, err = r.saved(producer, "build", id); err != nil {
		return err
	}
	return give(field, r.workers...)
}

// saved returns the batches that a job writes.
func (r *batchRun) saved(w *worker, job string, id int) ([]byte, error) {
	if _, err := w.ask("save", job, id); err != nil {
		return nil, err
	}
	file := filepath.Join(r.dir, "saved")
	defer os.Remove(file)
	return os.ReadFile(file)
}

// verify checks the result of a job, and returns the number of bytes that it writes.
func (r *batchRun) verify(w *worker, job string, id int, s batchSet) (size int, err error) {
	if job == "read" {
		sum, err := w.ask(job, "1", id)
		if want := strconv.FormatUint(s.sum(), 10); err == nil && sum != want {
			err = fmt.Errorf("the sum of the records is %s, want %s", sum, want)
		}
		return 0, err
	}
	field, err := r.saved(w, job, id)
	if err != nil {
		return 0, err
	}
	if job == "edit" {
		return len(field), s.check(field, addedHeader)
	}
	return len(field), s.check(field)
}

// warmUp lets Java compile the code of all rows.
func (r *batchRun) warmUp() error {
	w := r.workers[len(r.workers)-1]
	for spent := time.Duration(0); w.name == java && spent < javaWarmUp; {
		for _, x := range r.rows {
			took, err := w.do(x.job, 2, x.frames)
			if err != nil {
				return err
			}
			spent += took
		}
	}
	return nil
}

// times returns the comparisons with each other side, per batch.
func (r *batchRun) times() (lines []result.Line) {
	for _, x := range r.rows {
		batches := float64(r.batches[x.frames[0]])
		for _, rounds := range x.rounds {
			for i := range rounds {
				rounds[i] /= batches
			}
		}
		for i := 1; i < len(r.workers); i++ {
			lines = append(lines, result.Line{Work: "Batches", Input: x.name, Against: r.workers[i].name, Unit: "ns/batch",
				Ratio: x.times[i] / x.times[0], Ours: x.times[0] / batches, OursRounds: x.rounds[0], TheirsRounds: x.rounds[i]})
		}
	}
	return lines
}

// printBatches prints a line for each comparison of times.
func printBatches(times, sizes []result.Line) {
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprint(t, "\tµs per batch\ttheir time over ours (our size over theirs)")
	for i, l := range times {
		if i == 0 || l.Input != times[i-1].Input {
			fmt.Fprintf(t, "\n%s\t%.2f\t", l.Input, l.Ours/1000)
		}
		cell := fmt.Sprintf("%s %.2f", l.Against, l.Ratio)
		for _, size := range sizes {
			if size.Input == l.Input && size.Against == l.Against {
				cell += fmt.Sprintf(" (%.3f)", 1/size.Ratio)
			}
		}
		fmt.Fprintf(t, "%-23s", cell)
	}
	fmt.Fprintln(t)
	t.Flush()
}
