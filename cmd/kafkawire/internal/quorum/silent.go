package quorum

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/show"
)

// ErrTooSmall is wrapped by the Disagreement of a quorum that can't account for the silent addresses.
var ErrTooSmall = errors.New("the addresses may not be one quorum")

// checkSilent returns an error if the quorum has fewer nodes than addresses were given, and at
// least half of these are silent. They may then be the real quorum, and s that of a controller
// that was formatted again. An address that was given twice counts once.
func (c *Cluster) checkSilent(s *State, last map[string]answer) error {
	given := map[string]bool{}
	var causes []string // one per silent address
	for _, address := range c.Addresses {
		key := strings.ToLower(address)
		if given[key] {
			continue
		}
		given[key] = true
		switch a := last[address]; {
		case a.reached:
		case a.err != nil:
			causes = append(causes, a.err.Error())
		default:
			causes = append(causes, address+": no response")
		}
	}
	nodes := s.nodes()
	if nodes >= len(given) || 2*len(causes) < len(given) {
		return nil
	}
	size := fmt.Sprint(nodes, " nodes")
	if nodes == 1 {
		size = "1 node"
	}
	return fmt.Errorf("%w: %s reports %s, but %d of the %d listed addresses gave no answer: %s", ErrTooSmall,
		show.Printable(s.Source), size, len(causes), len(given), show.Printable(strings.Join(causes, "; ")))
}

// nodes counts the voters and observers. A node has two rows after its disk was replaced.
func (s *State) nodes() int {
	ids := map[int32]bool{}
	for _, r := range s.all {
		ids[r.ID] = true
	}
	return len(ids)
}
