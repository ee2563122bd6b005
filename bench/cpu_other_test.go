//go:build !unix

package main

import "time"

var started = time.Now()

// cpuTime returns the time since the start: this system doesn't tell the CPU time.
func cpuTime() time.Duration { return time.Since(started) }
