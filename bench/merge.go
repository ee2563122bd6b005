package main

import (
	"regexp"
	"strings"
)

// merge returns the stored results, with the fresh ones in place of those that they repeat.
func merge(stored, fresh []byte) (all []byte) {
	if string(stored) == string(fresh) {
		return stored
	}
	lines := map[string][]byte{}
	for line := range strings.Lines(string(fresh)) {
		lines[about(line)] = append(lines[about(line)], line...)
	}
	for line := range strings.Lines(string(stored) + string(fresh)) {
		if replacement, ok := lines[about(line)]; ok {
			all, lines[about(line)] = append(all, replacement...), nil
		} else {
			all = append(all, line...)
		}
	}
	return all
}

var figures = regexp.MustCompile(`[\d.]+`)

// about returns what a line has in common with those that replace it: a row of Broker, Batches
// or Sizes, another benchmark as a whole, the words of a note, or the key of a setting.
func about(line string) (key string) {
	switch {
	case strings.HasPrefix(line, "BenchmarkBroker/"), strings.HasPrefix(line, "BenchmarkBatches/"), strings.HasPrefix(line, "BenchmarkSizes/"):
		key, _, _ = strings.Cut(line, "/codec=")
	case strings.HasPrefix(line, "Benchmark"):
		key, _, _ = strings.Cut(line, "/")
	case strings.HasPrefix(line, "#"):
		key = figures.ReplaceAllString(line, "")
	default:
		key, _, _ = strings.Cut(line, ":")
	}
	return key
}
