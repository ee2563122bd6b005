package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
)

// compare returns the first state among the answers, or nil, and notes in it whether the others fit.
// wait is the number of silent periods to wait for the addresses that matter and have yet to answer.
//
// The given addresses matter, and the leaders that they name. Other controllers, which may have left
// the quorum long ago, matter only if none of those has a state.
func (c *Cluster) compare(last map[string]answer) (_ *State, wait int) {
	addresses := slices.Clone(c.Addresses)
	for _, address := range c.Addresses {
		if leader := last[address].leaderAddress; slices.Contains(c.learned, leader) && last[address].follower && !slices.Contains(addresses, leader) {
			addresses = append(addresses, leader)
		}
	}
	leads := func(address string) bool { return last[address].state != nil }
	if !slices.ContainsFunc(addresses, leads) {
		addresses = c.all()
	}
	first := slices.IndexFunc(addresses, leads)
	if first < 0 {
		return nil, 0
	}
	s := *last[addresses[first]].state
	var reached []answer
	// A controller answers DescribeCluster with UNSUPPORTED_VERSION if metadata.version is older than 3.7, or if it
	// has had no leader since it started. In a newer cluster, or without finalized features, it must be the latter.
	// A quorum has one metadata.version. Directory ids came later than DescribeCluster at controllers.
	supported := slices.ContainsFunc(addresses, func(address string) bool { return last[address].leader != nil }) ||
		slices.ContainsFunc(s.Voters, func(r Replica) bool { return r.DirectoryID != "" })
	// Kafka's leaders have finalized features, but those of other implementations may not.
	loaded := !slices.ContainsFunc(addresses, func(address string) bool { return leads(address) && last[address].unloaded })
	agree := true
	for i, address := range addresses {
		a, answered := last[address]
		if a.partial {
			wait = 2 // it has responded, so it is more likely slow than frozen
		} else if !answered {
			wait = max(wait, 1)
		}
		if a.reached {
			s.ClusterID = cmp.Or(s.ClusterID, a.clusterID)
			reached, agree = append(reached, a), agree && a.fits(&s) && !(a.unsupported && supported || a.unloaded && loaded)
		}
		if i < len(c.Addresses) && (!a.reached || a.partial || a.unserved) {
			s.Unanswered = append(s.Unanswered, address)
		}
	}
	if agree {
		s.Disagreement = c.checkSilent(&s, last)
		return &s, wait
	}
	var views []string
	for _, a := range reached {
		views = append(views, a.view())
	}
	s.Disagreement = fmt.Errorf("the addresses are not one quorum: %s", show.Printable(strings.Join(views, "; ")))
	return &s, wait
}

// fits reports whether a node's answer is that of a member of the quorum. No node may report another
// cluster id. Beyond that:
//
//   - A leader, or a broker that has reached one, must report the same quorum.
//   - A gateway that doesn't serve DescribeQuorum always fits.
//   - Another controller must name the same leader, unless it refuses DescribeCluster.
//   - Such a controller, or a broker that waits for the leader, fits a quorum of one voter only if that has
//     an observer which the node lists as a controller.
//   - A node without a leader, or one that answers DescribeQuorum with an error, never fits.
func (a *answer) fits(s *State) bool {
	switch {
	case conflict(a.clusterID, s.ClusterID):
		return false
	case a.state != nil:
		return a.state.sameQuorum(s)
	case a.unserved:
		return true
	case a.leader != nil && (!a.follows() || *a.leader != s.LeaderID):
		return false
	}
	// A follower, or a broker that waits for a frozen leader, doesn't say who the voters are. But a
	// controller that was formatted again is the only voter, and its former followers still name it.
	observes := func(r Replica) bool { return r.ID != s.LeaderID && slices.Contains(a.ids, r.ID) }
	return (a.follower || a.partial) && (len(s.Voters) > 1 || slices.ContainsFunc(s.Observers, observes))
}

// follows reports whether a controller has said who leads, and has no state of its own to wait for.
func (a *answer) follows() bool {
	return a.leader != nil && (a.follower || a.partial && a.leaderAddress != a.address)
}

// sameQuorum reports whether two states are of one leader and one set of voters. Proxies rewrite
// endpoints, so other endpoints mean other voters only if the logs differ too.
func (s *State) sameQuorum(o *State) bool {
	return !conflict(s.ClusterID, o.ClusterID) && s.LeaderID == o.LeaderID && s.LeaderEpoch == o.LeaderEpoch &&
		slices.EqualFunc(s.Voters, o.Voters, func(a, b Replica) bool {
			return a.ID == b.ID && !conflict(a.DirectoryID, b.DirectoryID) &&
				(s.HighWatermark == o.HighWatermark || !conflict(strings.Join(a.Endpoints, ","), strings.Join(b.Endpoints, ",")))
		})
}

// conflict reports whether two values are known and differ.
func conflict(a, b string) bool { return a != b && a != "" && b != "" }

// view says what a node knows of its quorum.
func (a *answer) view() (text string) {
	switch {
	case a.state != nil:
		var voters []string
		for _, r := range a.state.Voters {
			voters = append(voters, strings.Join(strings.Fields(fmt.Sprint(r.ID, " ", r.DirectoryID, " ", strings.Join(r.Endpoints, " "))), " "))
		}
		text = fmt.Sprintf("%s: leader %d, epoch %d, voters [%s]", a.address, a.state.LeaderID, a.state.LeaderEpoch, strings.Join(voters, ", "))
	case a.follower && a.unloaded:
		text = a.address + ": no leader since it started"
	case a.follower && a.leader == nil:
		text = a.address + ": not the leader, and names none"
	case !a.follows():
		text = a.err.Error()
	case *a.leader < 0:
		text = a.address + ": no leader"
	default:
		text = fmt.Sprintf("%s: leader %d of controllers %d", a.address, *a.leader, slices.Sorted(slices.Values(a.ids)))
	}
	if a.clusterID != "" {
		text += ", cluster " + a.clusterID
	}
	return text
}
