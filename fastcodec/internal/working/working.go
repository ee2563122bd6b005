// Package working lets the proxy learn when a Rewriter works on batches, without an exported name.
package working

import "sync/atomic"

// Signal is embedded in a Rewriter.
type Signal struct{ flag *atomic.Bool }

func (s *Signal) signal() *Signal { return s }

// Watch makes r set flag while it works on the batches of a partition.
func Watch(r interface{ signal() *Signal }, flag *atomic.Bool) { r.signal().flag = flag }

// Set sets the flag that was passed to Watch, if any.
func Set(s Signal, working bool) {
	if s.flag != nil {
		s.flag.Store(working)
	}
}
