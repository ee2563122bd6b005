package main

import (
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
)

// watermarks are the highest offsets that Fetch responses have reported for a partition. Clients
// compute their lag from them, so the router repeats them when it answers for a broker. All sessions
// share them, since a client remembers them when it reconnects.
type watermarks struct {
	mu                         sync.Mutex
	high, lastStable, logStart int64
}

func newWatermarks() *watermarks { return &watermarks{high: -1, lastStable: -1, logStart: -1} }

// complete notes the offsets in p, or fills them in if p has none.
func (w *watermarks) complete(p *fetch.ResponsePartitionData) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.HighWatermark < 0 {
		p.HighWatermark, p.LastStableOffset, p.LogStartOffset = w.high, w.lastStable, w.logStart
		return
	}
	// Another session may have had a later response, and old versions lack some of the fields.
	w.high = max(w.high, p.HighWatermark)
	w.lastStable = max(w.lastStable, p.LastStableOffset)
	w.logStart = max(w.logStart, p.LogStartOffset)
}
