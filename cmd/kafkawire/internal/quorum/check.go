package quorum

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// FetchTimeout is the default of controller.quorum.fetch.timeout.ms. Running voters fetch
// four times within it.
const FetchTimeout = 2 * time.Second

// recheck is the pause before Check asks the leader again.
const recheck = 100 * time.Millisecond

// Check returns a nil error only if a majority of the voters is caught up without the given
// nodes. It also returns the last state, if a leader answered. It ends within the timeout.
//
// A voter that has just stopped still looks caught up. So Check asks again until it has seen
// the majority catch up anew under one leader.
func (c *Cluster) Check(ctx context.Context, without []int32) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	unconfirmed := fmt.Errorf("no majority confirmed: too few voters caught up again within the timeout of %v", c.Timeout)
	var last *State
	for ; ctx.Err() == nil; sleep(ctx, recheck) {
		s, err := c.Describe(ctx)
		if err != nil && last != nil && expired(ctx) {
			return last, fmt.Errorf("%w; at the last request, %w", unconfirmed, err)
		} else if err != nil {
			return nil, err
		}
		if _, err := s.Judge(without); err != nil {
			return s, err
		}
		if last != nil && s.LeaderEpoch == last.LeaderEpoch && s.now >= last.now {
			s.confirm(last)
		}
		if s.caughtUp(without, running) >= s.majority() {
			return s, nil
		}
		last = s
	}
	return last, unconfirmed
}

// running reports whether a voter is confirmed, and hasn't fallen silent since.
func running(r Replica) bool {
	return r.confirmed && r.LastCaughtUpAgeMs != nil && *r.LastCaughtUpAgeMs < FetchTimeout.Milliseconds()
}

// confirm marks the voters that were confirmed in an earlier state, or have caught up since.
//
// The leader holds a fetch until there is news, and then counts it again, even if the voter has
// stopped. New records move only the time of the last fetch. A high watermark that rises
// towards the voter's log end also moves the time at which it was caught up.
func (s *State) confirm(earlier *State) {
	for i := range s.Voters {
		r := &s.Voters[i]
		j := slices.IndexFunc(earlier.Voters, r.is)
		if j < 0 || slices.ContainsFunc(earlier.Voters[j+1:], r.is) { // before v2, there are no directories
			continue
		}
		old := earlier.Voters[j]
		held := r.LogEndOffset == old.LogEndOffset && earlier.HighWatermark < min(s.HighWatermark, r.LogEndOffset)
		r.confirmed = r.confirmed || old.confirmed || r.LastCaughtUpTimestamp > old.LastCaughtUpTimestamp && !held
	}
}

// is reports whether two rows are of one replica. A node with a new disk is another replica.
func (r *Replica) is(other Replica) bool {
	return r.ID == other.ID && r.DirectoryID == other.DirectoryID
}
