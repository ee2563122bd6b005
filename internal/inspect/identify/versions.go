// The versions of one API that fit the same response.

package identify

import (
	"hash/maphash"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// maxCompared is how many bytes a Reader hashes for APIs other than the most likely one, which
// takes about a second. After that, their ranges shrink to the latest version. Real responses that
// fit many APIs are short, but long ones can be made.
const maxCompared = 16 << 20

// firstPerAPI removes all but the first reading of each API.
func firstPerAPI(all []Reading) []Reading {
	kept := all[:0]
	for _, x := range all {
		if !slices.ContainsFunc(kept, func(y Reading) bool { return y.Key == x.Key }) {
			kept = append(kept, x)
		}
	}
	return kept
}

// splitByFields splits the ranges of whole responses wherever two versions find different fields
// in the payload. The later versions come first, so the first reading keeps its Version.
func (r *Reader) splitByFields(b []byte, all []Reading) (split []Reading) {
	for _, x := range all {
		if x.Key != all[0].Key && x.Oldest < x.Version {
			r.compared += int64(len(b)) * int64(x.Version-x.Oldest+1)
			if r.compared > maxCompared {
				x.Oldest = x.Version
			}
		}
		if x.Oldest == x.Version {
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
	// These calls can't fail, since fits has accepted the payload.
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
