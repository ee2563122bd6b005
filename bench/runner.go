package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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

// names reports whether -only names a benchmark.
func (o options) names(work string) bool {
	return slices.ContainsFunc(strings.Split(o.only, ","), func(start string) bool { return start != "" && strings.HasPrefix(work, start) })
}

// measure returns the results of all that the options select.
func (r *runner) measure() (raw []byte, err error) {
	if r.temp, err = os.MkdirTemp("", "kafkawire-bench"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(r.temp)
	if r.beside != "" {
		if r.beside, err = filepath.Abs(r.beside); err != nil {
			return nil, err
		}
	}
	only := strings.Split(r.only, ",")
	inThisPackage := func(start string) bool {
		return !slices.Contains([]string{"Root", "Policies", "Batches", "Languages", "Broker", "Heap", "Build"}, start)
	}
	all := r.write && r.only == ""
	for _, step := range []struct {
		name   string
		wanted bool
		run    func() error
	}{
		{"root", all || r.names("Root"), r.rootBenchmarks},
		{"policies", all || r.names("Policies"), r.policies},
		{"benchmarks", slices.ContainsFunc(only, inThisPackage), r.benchmarks},
		{"heap", all || r.names("Heap"), r.heap},
		{"batches", all || r.names("Batches"), r.batches},
		{"other languages", all || r.names("Languages"), r.languages},
		{"broker", r.names("Broker") || r.names("Proxy"), r.broker},
		{"build", all || r.names("Build"), r.builds},
	} {
		if !step.wanted {
			continue
		}
		start, before := time.Now(), r.raw.Len()
		if err := step.run(); err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		if r.write {
			if err := r.addOrigins(r.raw.String()[before:]); err != nil {
				return nil, err
			}
		}
		if !r.readme {
			fmt.Fprintf(os.Stderr, "%s: %v\n", step.name, time.Since(start).Round(time.Second))
		}
	}
	if r.raw.Len() == 0 {
		return nil, fmt.Errorf("no benchmark starts with %q", r.only)
	}
	// -readme doesn't print the peers' versions, and the page has those of the full run.
	if r.readme || r.only != "" && r.write {
		return r.raw.Bytes(), nil
	}
	peers, err := r.output("go", "list", "-m", "-f", "{{.Path}}@{{.Version}}", "github.com/twmb/franz-go/...", "github.com/segmentio/kafka-go", "google.golang.org/protobuf")
	header := fmt.Appendf(nil, "peers: %s\n", strings.Join(strings.Fields(peers), ", "))
	return append(header, r.raw.Bytes()...), err
}

// Some benchmarks help to tune the library, but not to choose one. They run only if -only names
// them. The others run with all inputs, unless reportedInputs has a pattern.
var (
	unreported     = []string{"EachVersion", "LayoutCheck", "Names", "Parse", "TopicIDs"}
	reportedInputs = map[string]string{"UvarintConsume": usualVarints, "UvarintAppend": usualVarints, "CompactLengthConsume": usualVarints}
)

const usualVarints = "$/^input=(1B|2B|mixed)"

// compared ends the name of a benchmark that would otherwise have a namesake in the library's
// module. The results and -only name it without this suffix, as older checkouts do.
const compared = "Compared"

// patternOf returns a pattern for the name of a benchmark, with or without the suffix.
func patternOf(work string) string { return "Benchmark" + work + "(" + compared + ")?" }

// withoutSuffix removes the suffix from the names in the output of benchmarks.
func withoutSuffix(out string) string { return strings.ReplaceAll(out, compared+"/input=", "/input=") }

// benchmarks runs each benchmark of this package in a process of its own, so that none inherits
// the heap of another.
func (r *runner) benchmarks() error {
	binary, err := r.testBinary()
	if err != nil {
		return err
	}
	patterns, err := r.patterns(binary)
	if err != nil {
		return err
	}
	beside, err := r.buildBeside()
	if err != nil {
		return err
	}
	seen := map[string]bool{"PASS\n": true}
	args := []string{"-test.run=^$", "-test.benchtime=" + r.time.String(), "-capture=" + r.capture}
	round := func(patterns []string) error {
		for _, pattern := range patterns {
			out, err := r.output(binary, append(args, "-test.bench=^"+pattern+"$")...)
			if err != nil {
				return err
			}
			if !strings.Contains(out, " ns/op") {
				return fmt.Errorf("%s has no result:\n%s", pattern, out)
			}
			theirs, err := beside.run(pattern+"$", args)
			if err != nil {
				return err
			}
			out, theirs = withoutSuffix(out), withoutSuffix(theirs)
			for line := range strings.Lines(out + beside.pair(out, theirs)) {
				if strings.HasPrefix(line, "Benchmark") || !seen[line] {
					fmt.Fprintln(&r.raw, strings.Join(strings.Fields(line), " "))
				}
				seen[line] = true
			}
		}
		return nil
	}
	for range r.rounds {
		if err := round(patterns); err != nil {
			return err
		}
	}
	for end := time.Now().Add(r.settle); r.write && time.Now().Before(end); {
		now, err := parseResults(r.raw.Bytes(), false)
		if err != nil {
			return err
		}
		if patterns = now.unsettled(); len(patterns) == 0 {
			break
		}
		// Several rounds at once, so that a lucky one doesn't end the measurement.
		if err := round(slices.Repeat(patterns, 3)); err != nil {
			return err
		}
	}
	return nil
}

// patterns returns what the options select among the benchmarks of this package.
func (r *runner) patterns(binary string) (patterns []string, err error) {
	if r.readme {
		return readmePatterns(), nil
	}
	names, err := r.output(binary, "-test.list", "^Benchmark("+strings.ReplaceAll(regexp.QuoteMeta(r.only), ",", "|")+")")
	if err != nil {
		return nil, err
	}
	for name := range strings.FieldsSeq(names) {
		work := strings.TrimSuffix(strings.TrimPrefix(name, "Benchmark"), compared)
		if work == "Heap" {
			continue // it has a step of its own
		}
		if r.only != "" && !r.write {
			patterns = append(patterns, patternOf(work))
		} else if !slices.Contains(unreported, work) {
			patterns = append(patterns, patternOf(work)+reportedInputs[work])
		}
	}
	if r.capture != "" {
		patterns = []string{"BenchmarkJob/input=audit", "BenchmarkWrite/input=recorded"}
		if r.capture, err = filepath.Abs(r.capture); err != nil {
			return nil, err
		}
	}
	if r.rows != "" && patterns != nil {
		return r.chooseRows(binary, patterns)
	}
	return patterns, nil
}

// testBinary builds the benchmarks of this package.
func (r *runner) testBinary() (string, error) {
	binary := filepath.Join(r.temp, "bench.exe")
	_, err := r.output("go", "test", "-c", "-o", binary)
	return binary, err
}

// slowRounds limits the rounds that take many seconds each. A confidence interval needs that many.
const slowRounds = 6

// heap runs BenchmarkHeap with the largest heap at which a server stays below 1 GB.
func (r *runner) heap() error {
	binary, err := r.testBinary()
	if err != nil {
		return err
	}
	for range min(r.rounds, slowRounds) {
		out, err := r.output(binary, "-test.run=^$", "-test.bench=^BenchmarkHeap$", "-test.benchtime=1x", "-heap=450")
		if err != nil {
			return err
		}
		r.addResults(out)
	}
	return nil
}

// addResults adds the lines of results in the output of benchmarks.
func (r *runner) addResults(out string) {
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, "Benchmark") {
			fmt.Fprintln(&r.raw, strings.Join(strings.Fields(line), " "))
		}
	}
}

// unsettled returns patterns for the benchmarks whose spread isn't well within maxSpread.
func (r *results) unsettled() []string {
	return patternsOf(slices.DeleteFunc(slices.Clone(r.rows), func(x row) bool { return !exceeds(x.ratio, maxSpread*2/3) }))
}

// languages takes more rounds: its sides are processes, which the machine doesn't slow alike.
func (r *runner) languages() error {
	return r.program("./languages", "-recorded", "-rounds", strconv.Itoa(7*r.rounds))
}

// batches compares every codec of record batches with Java and franz-go.
func (r *runner) batches() error {
	return r.program("./languages", "-batches", "-rows", r.rows, "-beside", r.beside, "-rounds", strconv.Itoa(r.rounds))
}

// broker runs the part of interop that measures the proxy.
func (r *runner) broker() error {
	file := filepath.Join(r.temp, "broker")
	// interop starts Java without its optimizing compiler, which AES needs.
	if _, err := run(filepath.Join(r.root, "interop"), "_JAVA_OPTIONS=-XX:TieredStopAtLevel=4 -Xms1g -Xmx1g",
		"go", "run", ".", "-parts=speed", "-clients=tools", "-speed-results="+file,
		"-speed-time="+r.brokerTime.String(), "-speed-rows="+r.rows, "-speed-beside="+r.beside); err != nil {
		return err
	}
	results, err := os.ReadFile(file)
	r.raw.Write(results)
	return err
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
	}
	return nil
}

func (r *runner) addNote(topic, format string, args ...any) {
	fmt.Fprint(&r.raw, note{topic, fmt.Sprintf(format, args...)})
}

// output runs a command in the folder of this module and returns what it prints.
func (r *runner) output(name string, args ...string) (string, error) {
	return outputIn(filepath.Join(r.root, "bench"), name, args...)
}

func outputIn(dir, name string, args ...string) (string, error) {
	c := exec.Command(name, args...)
	c.Dir, c.Stderr = dir, os.Stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", c, err, out)
	}
	return string(out), nil
}
