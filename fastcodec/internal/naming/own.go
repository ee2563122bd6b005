// What a Link's Replace does with a struct whose names are all the function's own.

package naming

import (
	"bytes"
	"slices"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/view"
)

// CheckOwn fails like Hide if m has a new name for an id of body, the message that m replaces. It serves a caller
// that has no Parsed, and can't list the ids in body. That is searched only for an id that has a wrong name.
func CheckOwn(n *view.Naming, m fastcodec.Appender, version int16, body []byte, names *fastcodec.TopicNames) error {
	c := ownChecks.Get().(*ownCheck)
	c.body, c.names = body, names
	n.Visit(m, version, c)
	err := c.err
	*c = ownCheck{newIDs: c.newIDs[:0]}
	ownChecks.Put(c)
	return err
}

// An ownCheck is the state of one call of CheckOwn.
type ownCheck struct {
	body   []byte
	names  *fastcodec.TopicNames
	newIDs []fastcodec.UUID // which body lacks; a client that repeats a topic causes only one search
	err    error
}

var ownChecks = sync.Pool{New: func() any { return new(ownCheck) }}

// Visit implements view.TopicVisitor.
func (c *ownCheck) Visit(field *[]byte, id fastcodec.UUID, written bool) {
	if written || len(*field) == 0 || c.err != nil {
		return
	}
	old, known := c.names.Lookup(id)
	if !known || old == string(*field) || slices.Contains(c.newIDs, id) {
		return
	}
	if bytes.Contains(c.body, fastcodec.AppendUUID(make([]byte, 0, 16), id)) {
		c.err = errNewName(*field, old)
	} else { // the function routes by id
		c.newIDs = append(c.newIDs, id)
	}
}
