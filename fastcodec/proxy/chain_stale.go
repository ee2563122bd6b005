// Stale messages: a function can parse a frame, edit its records, and then pass the struct from before the
// edit to Replace. Only the batches in it tell that it is stale.

package proxy

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A batchComparer has the memory for restoresBatch.
type batchComparer struct {
	produced produce.Request
	fetched  fetch.Response
	shared   sharefetch.Response

	current, added, removed []uint64 // sorted hashes of batches
}

var batchComparers = sync.Pool{New: func() any { return new(batchComparer) }}

// restoresBatch reports whether the body next has a batch that was removed or changed on the way
// from one of the earlier bodies to current. Equal batches are counted, since an edit may spare one of them.
func restoresBatch(key fastcodec.APIKey, version int16, earlier [][]byte, current, next []byte) bool {
	if len(earlier) == 0 {
		return false
	}
	c := batchComparers.Get().(*batchComparer)
	defer batchComparers.Put(c)
	c.current = c.appendHashes(c.current[:0], key, version, current)
	c.added = subtract(c.appendHashes(c.added[:0], key, version, next), c.current)
	if len(c.added) == 0 {
		return false
	}
	for _, body := range earlier {
		c.removed = subtract(c.appendHashes(c.removed[:0], key, version, body), c.current)
		for _, hash := range c.removed {
			if _, found := slices.BinarySearch(c.added, hash); found {
				return true
			}
		}
	}
	return false
}

// appendHashes appends the sorted hashes of the batches in the body of a Produce request, or of a
// response to Fetch or ShareFetch. A malformed body has none.
func (c *batchComparer) appendHashes(hashes []uint64, key fastcodec.APIKey, version int16, body []byte) []uint64 {
	switch {
	case key == fastcodec.Produce && c.produced.Parse(body, version) == nil:
		for p := range c.produced.Partitions() {
			hashes = appendBatchHashes(hashes, p.Records())
		}
	case key == fastcodec.Fetch && c.fetched.Parse(body, version) == nil:
		for p := range c.fetched.Partitions() {
			hashes = appendBatchHashes(hashes, p.Records())
		}
	case key == fastcodec.ShareFetch && c.shared.Parse(body, version) == nil:
		for p := range c.shared.Partitions() {
			hashes = appendBatchHashes(hashes, p.Records())
		}
	}
	slices.Sort(hashes)
	return hashes
}

func appendBatchHashes(hashes []uint64, field []byte) []uint64 {
	for batches := records.Batches(field); batches.Next(); {
		hashes = append(hashes, maphash.Bytes(topicSeed, batches.Batch().Bytes()))
	}
	return hashes
}

// subtract removes from a one equal element for each element of b. Both are sorted.
func subtract(a, b []uint64) []uint64 {
	rest := a[:0]
	for _, x := range a {
		for len(b) > 0 && b[0] < x {
			b = b[1:]
		}
		if len(b) > 0 && b[0] == x {
			b = b[1:]
		} else {
			rest = append(rest, x)
		}
	}
	return rest
}
