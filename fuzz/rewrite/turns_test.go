// The turns of partitions, which are all that may depend on earlier frames.

package rewrite

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// checkTurns repeats a Fetch response that had no room for some partition. Each time, one of those
// that have waited longest must be served, whatever a related Rewriter does in between.
func (c *connection) checkTurns(m *model) {
	waits := func(p *partition) bool { return p.waits }
	twoQueues := m.inReserve && m.limited() && m.maxBytes.Number < math.MaxInt32
	if m.key != fastcodec.Fetch || !slices.ContainsFunc(m.partitions, waits) || twoQueues || !distinct(m, &m.old) || !distinct(m, &m.result) {
		return
	}
	waited := make([]int, len(m.partitions)) // in responses
	for i, p := range m.partitions {
		if p.waits {
			waited[i] = 1
		}
	}
	other := sometimes(c.r, 0.3, c.with(&edits{}))
	for range 4 {
		if other != nil {
			other.send(m.frame(), true, &c.ctx)
		}
		got := c.send(m.frame(), true, &c.ctx)
		if got.err != nil && m.inReserve { // from a batch that was left out before
			return
		}
		longest := slices.Max(waited)
		fair := false
		for i, now := range fetchedPartitions(m, c.read(m, got.frame)) {
			p := m.partitions[i]
			batches, first := now.get("Records").Bytes, p.get("Records").Bytes
			if !m.inReserve && !bytes.HasPrefix(batches, first) && !bytes.HasPrefix(first, batches) {
				c.fatal(m, "partition %d has other batches than before", i)
			}
			switch {
			case len(batches) > 0 || now.get("ErrorCode").Number != p.oldCode:
				fair = fair || waited[i] == longest
				waited[i] = 0
			case p.waits || len(first) > 0 || p.code != 0:
				waited[i]++
			}
		}
		if !fair || got.err != nil {
			c.fatal(m, "the partitions have waited for %d responses, and the error is %v", waited, got.err)
		}
	}
}

func fetchedPartitions(m *model, response *conform.Value) (all []*scope) {
	for _, topic := range m.root(response).elements("Responses") {
		all = append(all, topic.elements("Partitions")...)
	}
	return all
}

// distinct reports whether a Fetch response has each partition only once, as a broker's does.
func distinct(m *model, response *conform.Value) bool {
	all := fetchedPartitions(m, response)
	seen := map[string]bool{}
	for _, p := range all {
		seen[fmt.Sprintf("%s %d", p.get("Topic", "TopicId").Bytes, p.get("PartitionIndex").Number)] = true
	}
	return len(seen) == len(all)
}
