// The versions of one API that fit the same response.

package identify

import (
	"hash/maphash"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// firstPerAPI removes all but the first reading of each API's request or response.
func firstPerAPI(all []Reading) []Reading {
	kept := all[:0]
	for _, x := range all {
		if !slices.ContainsFunc(kept, func(y Reading) bool { return y.Key == x.Key && y.Response == x.Response }) {
			kept = append(kept, x)
		}
	}
	return kept
}

// splitByFields returns the whole readings, and splits the ranges of the first one's API wherever
// two versions find different fields in the payload. The later versions come first, so the first
// reading keeps its Version. Other APIs aren't compared, since a payload can fit hundreds of versions.
func splitByFields(b []byte, all []Reading) (split []Reading) {
	for _, x := range all {
		if !x.Whole {
			continue
		}
		if x.Key != all[0].Key || x.Oldest == x.Version {
			split = append(split, x)
			continue
		}
		var later fieldHash
		for version := x.Version; version >= x.Oldest; version-- {
			fields := hashFields(b, x.Key, version)
			if version == x.Version || fields != later {
				part := x
				part.Version = version
				split = append(split, part)
			}
			split[len(split)-1].Oldest = version
			later = fields
		}
	}
	return split
}

// hashFields hashes the fields of a response that fits the payload. It reads all of them, since
// versions can differ in the last one alone.
func hashFields(b []byte, key fastcodec.APIKey, version int16) fieldHash {
	// These calls can't fail, since the reading is whole.
	_, body, _ := fastcodec.ParseResponse(b, key, version)
	m, _ := layout.For(key, true, version)
	h := fieldHash(len(body))
	_, _ = m.Walk(body, &h)
	return h
}

// fieldHash is a visitor that hashes the name, kind and offset of each node. Within one payload,
// these determine the values.
type fieldHash uint64

var fieldSeed = maphash.MakeSeed()

func (h *fieldHash) Open(n *layout.Node) { h.Leaf(n) }

func (h *fieldHash) Close(*layout.Node) {}

func (h *fieldHash) Leaf(n *layout.Node) {
	type link struct {
		name     string
		previous fieldHash
		offset   int
		kind     layout.Kind
	}
	*h = fieldHash(maphash.Comparable(fieldSeed, link{n.Name, *h, n.Offset, n.Kind}))
}
