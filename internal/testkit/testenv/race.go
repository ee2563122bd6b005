//go:build race

package testenv

// Race reports whether the race detector is on. It makes sync.Pool drop items at random, so
// tests can't count allocations.
const Race = true
