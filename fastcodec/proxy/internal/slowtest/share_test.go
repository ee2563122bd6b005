package slowtest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// readShared accepts all of a broker's records, with the defaults of Java's share consumer, and returns the number of requests.
// It fails unless each record arrives in time, at its first attempt.
func readShared(t *testing.T, serve front, b *broker) (requests int) {
	t.Helper()
	c := connect(t, serve, b)
	for left := len(b.batches); left > 0; requests++ {
		req := sharefetch.NewRequestData()
		req.GroupID, req.MemberID = []byte("workers"), []byte("AAAAAAAAAAAAAAAAAAAAAQ")
		req.ShareSessionEpoch, req.MinBytes, req.MaxBytes, req.MaxRecords = int32(requests), 1, 50<<20, 500
		req.AddPartition(topicID, 0)
		var resp sharefetch.Response
		if err := c.ask(&req, 1, &resp, shareLock); err != nil {
			t.Fatalf("%d batches are missing: %v", left, err)
		}
		before := left
		for p := range resp.Partitions() {
			for it := records.Batches(p.Records()); it.Next(); left-- {
				b.accept(it.Batch().BaseOffset())
			}
		}
		if left == before {
			t.Fatalf("%d batches are missing", left)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, s := range b.shared {
		if s.attempts != 1 {
			t.Fatalf("batch %d has had %d attempts", i, s.attempts)
		}
	}
	return requests
}

func TestShareGroupLosesNoAttempt(t *testing.T) {
	each(t, proxies, func(t *testing.T, with func(rewrite.RecordsFunc) front) {
		readShared(t, with(taking(80*time.Millisecond).choose), newBroker(1200, 1))
		readShared(t, with(taking(100*time.Millisecond).choose), newBroker(60, 20))
	})
}

// pausing returns a proxy that pauses each response for longer than its edits may take.
func pausing(f rewrite.RecordsFunc) front {
	paused := false
	return proxyWith(proxy.Options{Edits: fetched(f), Handler: onFetches(func(r *proxy.Response) {
		if paused = !paused; paused {
			time.AfterFunc(3*time.Second, r.Hold())
		}
	})})
}

func TestEditsBeforeAHoldCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readShared(t, pausing(taking(80*time.Millisecond).choose), newBroker(1200, 1))
	})
}

func TestFastShareConsumerNeedsAtMostFiveMoreRequests(t *testing.T) {
	test := func(t *testing.T, with func(rewrite.RecordsFunc) front) {
		for _, perBatch := range []int{1, 10, 500} {
			// Without a limit, each request would get 500 records.
			if got := readShared(t, with(taking(time.Microsecond).choose), newBroker(5000/perBatch, perBatch)); got > 10+5 {
				t.Errorf("%d records per batch: %d requests, want at most 15", perBatch, got)
			}
		}
	}
	each(t, proxies, test)
	t.Run("Hold", func(t *testing.T) { // smaller responses wouldn't shorten that
		synctest.Test(t, func(t *testing.T) { test(t, pausing) })
	})
}

func TestShareFetchThatNoFunctionGetsKeepsItsSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, o := range []proxy.Options{
			{Edits: rewrite.Edits{Groups: rewrite.Prefix("shop.")}},
			{Edits: rewrite.Edits{Records: rewrite.Records{Request: taking(time.Second).choose}}},
			{Handler: proxy.DenyTopics("payroll")},
		} {
			if got := readShared(t, proxyWith(o), newBroker(1000, 1)); got != 2 {
				t.Errorf("%+v: %d requests, want 2", o, got)
			}
		}
	})
}

func TestCostPerResponseDoesNotKeepAShareConsumerAtOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blocks := onFetches(func(*proxy.Response) { time.Sleep(1500 * time.Millisecond) })
		// Nine requests double one record to 500.
		if got := readShared(t, proxyWith(proxy.Options{Handler: blocks}), newBroker(1000, 1)); got > 9+2 {
			t.Errorf("%d requests, want at most 11", got)
		}
	})
}

// A broker waits until the partitions have MinBytes, but counts only each one's part of MaxBytes.
func TestOnePartitionCanSatisfyMinBytes(t *testing.T) {
	const partitions = 12
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(1000, 1)
		c := connect(t, withEdits(taking(time.Millisecond).choose), b)
		for epoch := range int32(4) {
			req := sharefetch.NewRequestData()
			req.GroupID, req.MemberID = []byte("workers"), []byte("AAAAAAAAAAAAAAAAAAAAAQ")
			req.ShareSessionEpoch, req.MinBytes, req.MaxBytes, req.MaxRecords = epoch, 64<<10, 50<<20, 500
			for p := range int32(partitions) {
				req.AddPartition(topicID, p)
			}
			must(0, c.ask(&req, 1, new(sharefetch.Response), shareLock))
			b.mu.Lock()
			if b.minBytes < 1 || b.minBytes > b.maxBytes/partitions {
				t.Errorf("the broker gets MinBytes %d and MaxBytes %d", b.minBytes, b.maxBytes)
			}
			b.mu.Unlock()
		}
	})
}
