package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/client"
)

const (
	pause        = 250 * time.Millisecond // between questions to one node
	maxAddresses = 64                     // up to which peers can add some
)

// Cluster asks a cluster about its quorum. It is for one goroutine.
type Cluster struct {
	Addresses []string // of brokers or controllers
	Options   client.Options
	Timeout   time.Duration // for each Describe or Check
	MaxAge    time.Duration // since a replica was caught up, for it to count

	learned  []string // other addresses, which controllers have named
	refusals refusals
}

// Describe returns the leader's view, and notes in it if the addresses disagree. It asks all of
// them at once. Brokers forward the question to the leader; other controllers name their peers. While
// a node answers but none leads, it goes on until the timeout, as there may be an election.
func (c *Cluster) Describe(ctx context.Context) (*State, error) { return c.survey(ctx, false, nil) }

// survey is like Describe. If it is patient, it also goes on while the addresses disagree. agreed is
// nil or a state on which they have agreed: while that quorum stays, it waits for no other address.
func (c *Cluster) survey(ctx context.Context, patient bool, agreed *State) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	partial, answers := make(chan answer), make(chan answer, max(len(c.Addresses), maxAddresses))
	asking, last := map[string]bool{}, map[string]answer{}
	askAll := func() {
		for _, address := range c.all() {
			if asking[address] {
				continue
			}
			asking[address] = true
			_, again := last[address]
			go func() {
				if again {
					sleep(ctx, pause)
				}
				answers <- c.ask(ctx, address, partial)
			}()
		}
	}
	askAll()
	// An address that is silent for one or two periods is taken for frozen.
	period, silent := time.After(c.silence()), 0
	for {
		var a answer
		select {
		case <-period:
			period, silent = time.After(c.silence()), silent+1
		case a = <-partial:
		case a = <-answers:
			delete(asking, a.address)
		}
		// The timeout and a partial answer say less than an earlier answer.
		if old, again := last[a.address]; a.address != "" && (!again || !expired(ctx) && (old.partial || !a.partial)) {
			last[a.address] = a
			if a.partial || a.follower && old.partial {
				period, silent = time.After(c.silence()), 0 // for the next response, or that of the leader it names
			}
		}
		if a.follower {
			c.learn(a.controllers)
		}
		s, wait := c.compare(last)
		if s != nil && agreed != nil && s.sameQuorum(agreed) {
			s.ClusterID, s.Unanswered, s.Disagreement = agreed.ClusterID, agreed.Unanswered, nil
			return s, nil
		}
		disagree := s != nil && s.Disagreement != nil
		if s != nil && silent >= wait && !(disagree && patient) {
			return s, nil
		}
		if (a.leaderless && !a.partial || disagree) && !expired(ctx) {
			askAll()
		}
		if len(asking) == 0 && s != nil {
			return s, nil
		} else if len(asking) == 0 {
			return nil, c.failure(last)
		}
	}
}

// silence is how long to wait for a node that hasn't been heard from.
func (c *Cluster) silence() time.Duration { return min(FetchTimeout, c.Timeout/4) }

func (c *Cluster) all() []string { return slices.Concat(c.Addresses, c.learned) }

func (c *Cluster) learn(addresses []string) {
	for _, address := range addresses {
		if all := c.all(); len(all) < maxAddresses && !slices.Contains(all, address) {
			c.learned = append(c.learned, address)
		}
	}
}

func (c *Cluster) failure(last map[string]answer) error {
	var causes []string
	verdict := ""
	for _, address := range c.all() {
		if a, asked := last[address]; asked {
			causes = append(causes, a.err.Error())
		}
		if last[address].leaderless {
			verdict = fmt.Sprintf("no leader answered within %v, so the quorum has no majority or its leader can't be reached: ", c.Timeout)
		}
	}
	return errors.New(verdict + strings.Join(causes, "; "))
}

// expired reports whether ctx has ended. A dial can notice the deadline before ctx does.
func expired(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return ctx.Err() != nil || time.Until(deadline) <= 0
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
