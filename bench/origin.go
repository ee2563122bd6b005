package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/bench/result"
)

// originTopic, followed by the name of a benchmark, is the topic of the note that says at which
// commit and on which machine it was measured.
const originTopic = "Origin of "

var (
	workName  = regexp.MustCompile(`(?m)^(?:Benchmark(\w+)|# (Build): )`)
	processor = regexp.MustCompile(`(?m)^(?:cpu|model name\s*): (.+)`)
)

// addOrigins adds a note for each benchmark in the fresh results.
func (r *runner) addOrigins(fresh string) error {
	commit, err := result.Checkout(r.root)
	if err != nil {
		return err
	}
	info, _ := os.ReadFile("/proc/cpuinfo") // elsewhere, only go test names the processor
	name := "unknown processor"
	if m := processor.FindStringSubmatch(r.raw.String() + string(info)); m != nil {
		name = m[1]
	}
	machine := fmt.Sprintf("%s, %d CPUs, %s/%s, %s", name, runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version())
	for _, work := range worksIn(fresh) {
		r.addNote(originTopic+work, "commit %s; %s; `-rounds %d -time %v`", commit, machine, r.rounds, r.time)
	}
	return nil
}

// worksIn returns the names of the benchmarks in raw results.
func worksIn(raw string) (works []string) {
	for _, m := range workName.FindAllStringSubmatch(raw, -1) {
		if work := m[1] + m[2]; !slices.Contains(works, work) {
			works = append(works, work)
		}
	}
	return works
}

// origins says at which commit and on which machine the figures were measured. If these differ
// between benchmarks, it names the benchmarks of each.
func (r *results) origins() string {
	var texts []string
	works := map[string][]string{}
	for _, n := range r.notes {
		if work, ok := strings.CutPrefix(n.topic, originTopic); ok {
			if works[n.text] == nil {
				texts = append(texts, n.text)
			}
			works[n.text] = append(works[n.text], work)
		}
	}
	if len(texts) == 1 {
		return "All figures were measured at " + texts[0] + "."
	}
	for i, text := range texts {
		texts[i] = strings.Join(works[text], ", ") + ": measured at " + text + "."
	}
	return strings.Join(texts, "\n\n")
}
