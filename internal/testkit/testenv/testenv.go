// Package testenv tells tests how they are run.
package testenv

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"testing"
)

// Long reports whether KAFKAWIRE_LOAD is set, as it is in the stage "load" of .ci/run. It is the
// only switch for long tests: load tests run, and sweeps take all their inputs.
func Long() bool { return os.Getenv("KAFKAWIRE_LOAD") != "" }

// Load skips a load test unless Long is true. CI runs such tests while nothing else is running.
func Load(t testing.TB) {
	t.Helper()
	if !Long() {
		t.Skip("load test: set KAFKAWIRE_LOAD=1 to run it")
	}
}

// NeedGo skips a test that runs the go command if there is none, as under an emulator.
func NeedGo(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip("runs the go command: ", err)
	}
}

// Scale returns long if Long is true, and otherwise quick.
func Scale(quick, long int) int {
	if Long() {
		return long
	}
	return quick
}

// Sample returns the inputs of a sweep: all of them if Long is true, and otherwise one of every 16.
// The choice is seeded, so it is the same in each run.
func Sample[T any](all []T) (some []T) {
	if Long() {
		return all
	}
	random := rand.New(rand.NewPCG(1, 2))
	for group := range slices.Chunk(all, 16) {
		some = append(some, group[random.IntN(len(group))])
	}
	return some
}
