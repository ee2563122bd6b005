package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// maxKept is the maximum size of a file in the committed corpus.
const maxKept = 2048

var progress = regexp.MustCompile(`execs: .*`)

// goFuzzCache returns the directory where "go test -fuzz" keeps the inputs of this module.
func goFuzzCache() (string, error) {
	root, err := exec.Command("go", "env", "GOCACHE").Output()
	return filepath.Join(strings.TrimSpace(string(root)), "fuzz", "github.com/kafkawire/kafkawire"), err
}

// run fuzzes a target and returns the last counts that Go printed. Found inputs go below cache.
func (t target) run(work, cache string) (string, error) {
	program, err := t.build(work)
	if err != nil {
		return "", err
	}
	output, err := t.fuzz(program, t.dir, cache)
	counts := progress.FindAllString(output, -1)
	if err == nil && len(counts) == 0 {
		err = errors.New("no input was executed")
	}
	if err != nil {
		fmt.Fprint(os.Stderr, output)
		return "", err
	}
	return counts[len(counts)-1], t.fillCorpus(filepath.Join(cache, t.name))
}

// build builds the test binary of a target's package in work.
func (t target) build(work string, flags ...string) (program string, err error) {
	program = filepath.Join(work, "fuzz.exe")
	if !*blind {
		flags = append(flags, "-fuzz", t.name) // adds the coverage counters
	}
	args := slices.Concat([]string{"test", "-c", "-vet=off", "-o", program}, flags, []string{t.dir})
	if output, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s: %w\n%s", t.dir, err, output)
	}
	return program, nil
}

// executions returns how many inputs the target gets. Those of varints, lengths and frames get
// more: all else depends on them, and they run that much faster.
func (t target) executions() int {
	if t.dir == "./fuzz/wire" || t.dir == "./fuzz/records" {
		return 10 * *count
	}
	return *count
}

// fuzz runs program in dir, below which it reads the committed corpus and writes failing inputs.
func (t target) fuzz(program, dir, cache string) (string, error) {
	cmd := exec.Command(program, "-test.run=^$", "-test.fuzz=^"+t.name+"$", "-test.fuzzcachedir="+cache,
		fmt.Sprintf("-test.fuzztime=%dx", t.executions()), "-test.fuzzminimizetime=50x")
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// fillCorpus copies small inputs from found to the committed corpus until it has -keep files.
// Their names are hashes, so the first ones are a random sample.
func (t target) fillCorpus(found string) error {
	inputs, err := os.ReadDir(found)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	corpus := filepath.Join(t.dir, "testdata", "fuzz", t.name)
	for _, input := range inputs {
		if kept, _ := os.ReadDir(corpus); len(kept) >= *keep {
			break
		}
		data, err := os.ReadFile(filepath.Join(found, input.Name()))
		if err == nil && len(data) <= maxKept {
			err = errors.Join(os.MkdirAll(corpus, 0o755), os.WriteFile(filepath.Join(corpus, input.Name()), data, 0o644))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
