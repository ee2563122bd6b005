// Package working lets the proxy learn what a Rewriter does with batches, without an exported name.
package working

import "sync/atomic"

// Watcher is told about the batches of each partition.
type Watcher struct {
	Working *atomic.Bool // set while the Rewriter works on them
	NoCode  bool         // set if it refuses them with UNKNOWN_SERVER_ERROR, which stands in for code 0
	// Resized is called if their size in a request changes.
	Resized func(partition int32, from, to int)
	// Unreadable is called if a response leaves out a batch because its records can't be read.
	Unreadable func(err error)
}

// Signal is embedded in a Rewriter.
type Signal struct{ watcher *Watcher }

func (s *Signal) signal() *Signal { return s }

// Watch makes r report to w.
func Watch(r interface{ signal() *Signal }, w *Watcher) { r.signal().watcher = w }

// WatcherOf returns what was passed to Watch, or nil.
func WatcherOf(s Signal) *Watcher { return s.watcher }
