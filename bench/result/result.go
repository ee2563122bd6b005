// Package result has the form in which the benchmarks pass on their results: JSON lines.
package result

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Line is one comparison of kafkawire with another codec.
type Line struct {
	Work    string // what is measured, such as "Parse"
	Input   string // such as "DescribeQuorum small, 193 bytes"
	Against string // what the other codec does, such as "ReadFrom"
	// Ratio is the other codec's time divided by ours.
	Ratio        float64
	Ours, Theirs float64 `json:",omitzero"`  // ns per operation
	Note         string  `json:",omitempty"` // a sentence for the report

	// OursRounds and TheirsRounds have the cost in each round, in a Unit such as "ns/op".
	// BENCHMARKS.md is made from these.
	OursRounds, TheirsRounds []float64 `json:",omitempty"`
	Unit                     string    `json:",omitempty"`
}

// Checkout returns the name of kafkawire from the checkout in dir, as the other side of a
// comparison: its commit.
func Checkout(dir string) (string, error) {
	out, err := exec.Command("git", "-C", dir, "rev-parse", "--short", "HEAD").Output()
	if err != nil {
		return "", fmt.Errorf("finding the commit of %s: %w", dir, err)
	}
	return strings.TrimSpace(string(out)), nil
}

// Write appends lines to a file, unless its name is "".
func Write(file string, lines []Line) error {
	if file == "" {
		return nil
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	for _, l := range lines {
		if err := json.NewEncoder(f).Encode(l); err != nil {
			return err
		}
	}
	return f.Close()
}
