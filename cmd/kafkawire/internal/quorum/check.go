package quorum

import (
	"context"
	"time"
)

// FetchTimeout is the default of controller.quorum.fetch.timeout.ms. Running voters fetch
// four times within it.
const FetchTimeout = 2 * time.Second

// Check returns a nil error only if a majority of the voters is caught up without the given
// nodes. It also returns the last state, if a leader answered.
//
// A voter that has just stopped still looks caught up. So Check asks again until the majority
// has caught up anew, or for as long as it takes a stopped voter to show.
func (c *Cluster) Check(ctx context.Context, without []int32) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+FetchTimeout+2*pause)
	defer cancel()
	var first *State
	var firstAt time.Time
	for {
		asked := time.Now()
		s, err := c.Describe(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := s.Judge(without); err != nil {
			return s, err
		}
		if first == nil || s.LeaderEpoch != first.LeaderEpoch || s.now < first.now {
			first, firstAt = s, time.Now()
		}
		if s.caughtUp(without, first.now+1) >= s.majority() || asked.Sub(firstAt) >= min(c.MaxAge, FetchTimeout) {
			return s, nil
		}
		sleep(ctx, pause)
	}
}
