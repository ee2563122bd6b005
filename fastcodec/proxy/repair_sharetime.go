// ShareFetch responses that take long to edit. Unlike a Fetch response, they can't be cut: each record that is left out
// would lose one of its few delivery attempts. So a request asks for only as much as can be edited in time.

package proxy

import (
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/working"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/internal/budget"
)

// shareGrowth is the factor by which MaxBytes may grow per response, since a few records say little about the next ones.
// It takes five requests from one record to the 500 that clients ask for by default, and more if most partitions are idle.
const shareGrowth = 4

// A shareTime has the speed at which a session's ShareFetch responses are edited.
type shareTime struct {
	spent time.Duration // on the current response, without the pauses of Hold
	bytes int64         // of records that can be edited in time; 0 before the first ones
}

// timesShares reports whether key is ShareFetch, and a user's function can get the records of its responses.
func (s *Session) timesShares(key fastcodec.APIKey) bool {
	return key == fastcodec.ShareFetch && (s.edits().editsRecords.has(key) || s.proxy.policy.readsNames.has(key))
}

// maxBytes returns the highest MaxBytes for a request. A broker divides that among the partitions, so each needs a byte.
// It sends one batch in any case, with which a connection therefore begins.
func (t *shareTime) maxBytes(partitions int) int64 { return max(t.bytes, int64(partitions), 1) }

// count adds the time since began to the current response.
func (t *shareTime) count(began time.Duration) { t.spent += budget.Now() - began }

// finish takes the speed of the current response. frame is as the broker has sent it, for a request with the given MaxBytes.
func (t *shareTime) finish(frame []byte, version int16, maxBytes int64) {
	spent := max(t.spent, 1)
	t.spent = 0
	views := shareResponses.Get().(*[2]sharefetch.Response)
	defer shareResponses.Put(views)
	if _, err := parseResponse(&views[0], frame, fastcodec.ShareFetch, version); err != nil {
		return
	}
	var size int64
	for p := range views[0].Partitions() {
		size += int64(len(p.Records()))
	}
	if size == 0 {
		return
	}
	t.bytes = min(size*int64(working.EditTime)/int64(spent), shareGrowth*max(size, maxBytes))
	if spent < working.EditTime { // the time may be a cost per response, which a second batch wouldn't add to
		t.bytes = max(t.bytes, 2*size)
	}
}
