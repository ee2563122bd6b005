// The rows that BENCHMARKS.md leaves out.

package main

import (
	"regexp"
	"slices"
)

// repeats has, for each benchmark, the inputs that differ from another one only in size.
var repeats = map[string]*regexp.Regexp{
	"Read":    regexp.MustCompile(`^Metadata .*KB$`),
	"Write":   regexp.MustCompile(`KB$`),
	"Edit":    regexp.MustCompile(`16 to 63`),
	"Rewrite": regexp.MustCompile(`broker ids$|endpoints?$`),
	"Reader":  regexp.MustCompile(`16 KB$`),
	"Answer":  regexp.MustCompile(`of three voters`),
	"CRC":     regexp.MustCompile(`^128 KB`),
	"Server":  regexp.MustCompile(`^(300 B, five|16 KB|200 KB|TLS: 300 B, sixteen|TLS: 16 KB|Fetch of 1,000 topics)`),
	"Relay":   regexp.MustCompile(`^300 B, five|16 KB, five|without splice`),
	"Broker":  regexp.MustCompile(`^16 KB with Permit|^16 KB pass with TLS|^1 MB pass,`),
}

// withoutRepeats returns r without such inputs, except where one has a benchmark's worst loss.
func (r *results) withoutRepeats() *results {
	kept := map[subject]bool{}
	for _, x := range r.rows {
		pattern := repeats[x.work]
		if pattern == nil || !pattern.MatchString(x.input) || r.isWorstLoss(x) {
			kept[x.subject] = true
		}
	}
	short := *r
	short.rows = slices.DeleteFunc(slices.Clone(r.rows), func(x row) bool { return !kept[x.subject] })
	return &short
}

// isWorstLoss reports whether x is a loss, and its benchmark has no worse one to the same peer.
func (r *results) isWorstLoss(x row) bool {
	worse := func(y row) bool { return y.work == x.work && y.peer == x.peer && shown(y.ratio) < shown(x.ratio) }
	return shown(x.ratio) < 1 && !slices.ContainsFunc(r.rows, worse)
}
