package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/bench/result"
)

// runner runs the benchmarks and the programs of this module.
type runner struct {
	options
	root, temp string
	raw        bytes.Buffer // the results so far, in the format of Go benchmarks
}

// measure returns the results of all that the options select.
func (r *runner) measure() (raw []byte, err error) {
	if r.temp, err = os.MkdirTemp("", "kafkawire-bench"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(r.temp)
	named := func(work string) bool { return r.only != "" && strings.HasPrefix(work, r.only) }
	for _, step := range []struct {
		name   string
		wanted bool
		run    func() error
	}{
		{"benchmarks", true, r.benchmarks},
		{"other languages", r.write || named("Languages"), r.languages},
		{"proxy", r.write || named("Proxy"), r.proxy},
		{"build", r.write || named("Build"), r.builds},
		{"tests", named("Tests"), r.tests},
	} {
		if !step.wanted {
			continue
		}
		start := time.Now()
		if err := step.run(); err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		fmt.Fprintf(os.Stderr, "%s: %v\n", step.name, time.Since(start).Round(time.Second))
	}
	if r.raw.Len() == 0 {
		return nil, fmt.Errorf("no benchmark starts with %q", r.only)
	}
	peers, err := r.output("go", "list", "-m", "-f", "{{.Path}}@{{.Version}}", "github.com/twmb/franz-go/...", "github.com/segmentio/kafka-go", "google.golang.org/protobuf")
	header := fmt.Appendf(nil, "go: %s\ncpus: %d\nrounds: %d\nbenchtime: %v\npeers: %s\n", runtime.Version(), runtime.NumCPU(), r.rounds, r.time, strings.Join(strings.Fields(peers), ", "))
	return append(header, r.raw.Bytes()...), err
}

// benchmarks runs each benchmark of this package in a process of its own, so that none inherits
// the heap of another.
func (r *runner) benchmarks() error {
	binary := filepath.Join(r.temp, "bench.exe")
	if _, err := r.output("go", "test", "-c", "-o", binary); err != nil {
		return err
	}
	names, err := r.output(binary, "-test.list", "^Benchmark"+regexp.QuoteMeta(r.only))
	if err != nil {
		return err
	}
	patterns := strings.Fields(names)
	if r.capture != "" {
		patterns = []string{"BenchmarkJob/input=audit", "BenchmarkWrite/input=recorded"}
		if r.capture, err = filepath.Abs(r.capture); err != nil {
			return err
		}
	}
	if r.auditor != "" {
		patterns = []string{"BenchmarkJob/input=audit/codec=" + regexp.QuoteMeta(r.auditor)}
	}
	seen := map[string]bool{"PASS\n": true}
	for range r.rounds {
		for _, pattern := range patterns {
			out, err := r.output(binary, "-test.run=^$", "-test.bench=^"+pattern+"$", "-test.benchtime="+r.time.String(), "-capture="+r.capture)
			if err != nil {
				return err
			}
			if !strings.Contains(out, " ns/op") {
				return fmt.Errorf("%s has no result:\n%s", pattern, out)
			}
			for line := range strings.Lines(out) {
				if strings.HasPrefix(line, "Benchmark") || !seen[line] {
					fmt.Fprintln(&r.raw, strings.Join(strings.Fields(line), " "))
				}
				seen[line] = true
			}
		}
	}
	return nil
}

func (r *runner) languages() error {
	if err := r.program("./languages", "-rounds", strconv.Itoa(r.rounds)); err != nil {
		return err
	}
	return r.program("./languages", "-each", "-against", "kmsg,Rust", "-rounds", strconv.Itoa(min(r.rounds, 5)))
}

func (r *runner) proxy() error {
	return r.program("./relay", "-rounds", strconv.Itoa(min(r.rounds, 6)), "-time", (9 * r.time).String())
}

// program runs a program that measures other processes, and converts its results.
func (r *runner) program(args ...string) error {
	file, err := os.CreateTemp(r.temp, "")
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := r.output("go", slices.Concat([]string{"run"}, args, []string{"-json", file.Name()})...); err != nil {
		return err
	}
	name := strings.NewReplacer(" ", "_", "/", "_").Replace
	for d := json.NewDecoder(file); d.More(); {
		var l result.Line
		if err := d.Decode(&l); err != nil {
			return err
		}
		work, job, _ := strings.Cut(l.Work, " ")
		prefix := fmt.Sprintf("Benchmark%s/input=%s/codec=", work, name(strings.TrimSpace(job+" "+l.Input)))
		add := func(codec string, rounds []float64) {
			if !bytes.Contains(r.raw.Bytes(), []byte(prefix+codec+" ")) { // kafkawire comes with each peer
				for _, v := range rounds {
					fmt.Fprintf(&r.raw, "%s%s 1 %.6g %s\n", prefix, codec, v, l.Unit)
				}
			}
		}
		add(kafkawire, l.OursRounds)
		add(name(l.Against), l.TheirsRounds)
		if l.Note != "" {
			fmt.Fprint(&r.raw, note{work, l.Note})
		}
	}
	return nil
}

// output runs a command in the folder of this module and returns what it prints.
func (r *runner) output(name string, args ...string) (string, error) {
	c := exec.Command(name, args...)
	c.Dir, c.Stderr = filepath.Join(r.root, "bench"), os.Stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", c, err, out)
	}
	return string(out), nil
}
