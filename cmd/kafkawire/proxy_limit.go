// The memory limit that the proxy gives Go's garbage collector.

package main

import (
	"os"
	"runtime/debug"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// limitMemory keeps garbage from taking the process above its ceiling, unless GOMEMLIMIT is set.
// Without a limit on connections there is no ceiling.
func limitMemory(o proxy.ServerOptions) {
	if os.Getenv("GOMEMLIMIT") != "" || o.MaxConnections < 0 {
		return
	}
	limit := memoryLimit(o.Limits, o.MaxConnections)
	debug.SetMemoryLimit(limit)
	o.Logger.Info("memory limit", "bytes", limit)
}

// memoryLimit returns 1,800 MiB for the default limits. It stays above what clients can keep
// alive, or the collector would run without a pause.
func memoryLimit(l proxy.Limits, connections int) int64 {
	const (
		leastHeld   = 128 << 20 // below it, the other budgets and the largest frame don't shrink
		usual       = proxy.DefaultMaxConnections
		usualMemory = 520 << 20
		further     = 150 << 10 // per connection, with TLS on both sides
	)
	limit := 5 * float64(max(l.Held, leastHeld))
	limit += usualMemory*float64(min(connections, usual))/usual + further*float64(max(connections-usual, 0))
	limit += 2 * float64(max(l.Request-proxy.DefaultLimits.Request, l.Response-proxy.DefaultLimits.Response, 0)) // a frame and its copy
	return int64(min(limit, 1<<62))
}
