package conform

import (
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Tile checks that each byte of the input belongs to one leaf, or to the length or count before
// the content of a node with others inside. If the nodes end early, it checks those bytes that
// they have.
func Tile(nodes []layout.Node, input []byte) error {
	at, unpackedAt, unpackedEnd := 0, 0, 0
	for i, n := range nodes {
		place := &at
		if n.Unpacked {
			place = &unpackedAt
		}
		if cap(n.Content) > len(n.Content) && !n.Unpacked { // append would change the input
			return fmt.Errorf("node %d: content with room after it: %s", i, n.Name)
		}
		if n.Offset != *place {
			return fmt.Errorf("node %d at %d, want %d: %s", i, n.Offset, *place, n.Name)
		}
		inner := i+1 < len(nodes) && nodes[i+1].Depth > n.Depth
		switch {
		case n.Cut && !inner:
			if i+1 < len(nodes) {
				return fmt.Errorf("node %d: more nodes after the end: %s", i, n.Name)
			}
		case n.Name == "packed":
			if unpackedAt != unpackedEnd {
				return fmt.Errorf("node %d: unpacked bytes end at %d, want %d", i, unpackedAt, unpackedEnd)
			}
			words := strings.Fields(string(n.AppendValue(nil)))
			fmt.Sscan(words[len(words)-3], &unpackedEnd)
			unpackedAt = 0
			*place += n.Size
		case !inner:
			*place += n.Size
			if n.Kind == layout.String || n.Kind == layout.Bytes {
				if n.LengthSize+max(int(n.Value), 0) != n.Size {
					return fmt.Errorf("node %d: %d bytes, but a length of %d and %d more", i, n.Size, n.LengthSize, n.Value)
				}
			}
		case n.Kind == layout.Records || n.Kind == layout.Bytes:
			*place += n.LengthSize
		case n.Kind == layout.TagSection:
			*place = nodes[i+1].Offset // the count isn't a node
		}
	}
	if !nodes[0].Cut && at != len(input) || unpackedAt != unpackedEnd {
		return fmt.Errorf("%d of %d bytes, %d of %d unpacked ones", at, len(input), unpackedAt, unpackedEnd)
	}
	return nil
}
