package capture

import (
	"errors"
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// BatchDamage returns an error for the first batch among nodes that is malformed or has a wrong
// checksum. A walk shows that in a node, and goes on.
func BatchDamage(nodes []layout.Node) error {
	for i := range nodes {
		if err := DamageAt(&nodes[i]); err != nil {
			return err
		}
	}
	return nil
}

// DamageAt is like BatchDamage for one node.
func DamageAt(n *layout.Node) error {
	switch {
	case n.Kind == layout.Rest && n.Name == "broken":
		return fmt.Errorf("a record batch is malformed: %s", n.AppendValue(nil))
	case n.Kind == layout.Uint32 && n.Name == "CRC" && n.Meaning() == "wrong":
		return errChecksum
	}
	return nil
}

var errChecksum = errors.New("a record batch has a wrong checksum")
