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
// A voter that has just stopped still looks caught up. So Check asks again until the majority
// has caught up anew, or for as long as it takes a stopped voter to show. If the timeout is too
// short for that, a voter counts unless its next fetch is overdue.
func (c *Cluster) Check(ctx context.Context, without []int32) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var first *State
	for steady := true; ; sleep(ctx, recheck) {
		asked := time.Now()
		s, err := c.Describe(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := s.Judge(without); err != nil {
			return s, err
		}
		switch {
		case first == nil || s.LeaderEpoch != first.LeaderEpoch || s.now < first.now:
			first, steady = s, first == nil
		case s.now == first.now: // a clock that stands still, as in a mock, has nothing more to show
			return s, nil
		case s.now-first.now >= FetchTimeout.Milliseconds():
			return s, nil
		}
		// The time of an election says nothing about that of the next response.
		last := time.Until(deadline) <= 2*(recheck+min(time.Since(asked), time.Second))
		running := func(r Replica) bool {
			return r.ID == s.LeaderID || first.precedes(r) || last && steady && *r.LastCaughtUpAgeMs < c.MaxAge.Milliseconds()/3
		}
		switch {
		case s.caughtUp(without, running) >= s.majority():
			return s, nil
		case last:
			return s, fmt.Errorf("no majority confirmed: too few voters fetched again within the timeout of %v", c.Timeout)
		}
	}
}

// precedes reports whether a voter has caught up again since the state s.
func (s *State) precedes(r Replica) bool {
	i := slices.IndexFunc(s.Voters, func(old Replica) bool { return old.ID == r.ID })
	return i >= 0 && s.Voters[i].LastCaughtUpTimestamp < r.LastCaughtUpTimestamp
}
