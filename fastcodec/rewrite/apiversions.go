package rewrite

import (
	"encoding/binary"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// markVersions marks the elements of an ApiVersions response.
func (c *compiler) markVersions(root *node) {
	if !c.response || fastcodec.APIKey(c.m.API.Key) != fastcodec.APIVersions || !c.r.versions {
		return
	}
	for i := range root.fields {
		n := root.fields[i].node
		if n != nil && len(n.fields) >= 3 && n.fields[0].Schema.Role == schema.RoleAPIKey {
			n.fields[0].versions, n.hides = true, true
			n.touch()
		}
	}
}

// versions edits the element at off of an ApiVersions response: an API key, and the
// lowest and highest version.
func (e *editor) versions(b []byte, off int) int {
	if off+6 > len(b) {
		return message.Malformed
	}
	r := e.rewriter
	v := &r.edits.Versions
	key := fastcodec.APIKey(binary.BigEndian.Uint16(b[off:]))
	lowest, highest := int16(binary.BigEndian.Uint16(b[off+2:])), int16(binary.BigEndian.Uint16(b[off+4:]))
	low, high, known := key.Versions()
	restrict := v.Clamp && known
	if v.Range != nil {
		low, high, known = v.Range(key)
		restrict = true
	}
	switch {
	case slices.Contains(v.Hide, key) || !known && (r.isolates || v.Range != nil):
		return hidden
	case !restrict:
		return off
	}
	low, high = max(low, lowest), min(high, highest)
	if low > high {
		return hidden
	}
	if low != lowest || e.force {
		e.setNumber(off+2, 2, int64(low))
	}
	if high != highest || e.force {
		e.setNumber(off+4, 2, int64(high))
	}
	return off
}
