package records

// The position of each record depends on the one before, so reading a batch that isn't in the
// cache waits for one miss after another. Loading all its cache lines first overlaps the misses.
// That costs time if the batch is cached, so it is only done in fields too large for that.
const (
	minColdField = 16 << 20

	// With smaller records the processor sees the stream and prefetches by itself. With larger
	// ones, most lines hold only values, which the caller may never read.
	minPrefetchedRecord = 384
	maxPrefetchedRecord = 1024

	maxPrefetch = 512 << 10 // more would leave the cache before it is read
	cacheLine   = 64
)

// prefetch loads a batch into the cache if that makes reading its records faster. Its result only
// keeps the compiler from removing the loads.
//
//go:noinline
func prefetch(batch Batch) (sum byte) {
	if batch.isMessage() || batch.Codec() != None {
		return 0
	}
	data := batch.data
	if size := len(data) / max(int(batch.Count()), 1); size < minPrefetchedRecord || size > maxPrefetchedRecord {
		return 0
	}
	for i := 0; i < min(len(data), maxPrefetch); i += cacheLine {
		sum += data[i]
	}
	return sum
}
