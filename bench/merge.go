package main

import "strings"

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

// about returns what a line has in common with those that replace it: the name of a benchmark,
// the topic of a note, or the key of a setting.
func about(line string) string {
	if strings.HasPrefix(line, "Benchmark") {
		return workName.FindString(line)
	}
	key, _, _ := strings.Cut(line, ":")
	return key
}
