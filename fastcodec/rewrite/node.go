package rewrite

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// node is a struct at one place of a message, with the edits of its fields. The same
// struct type at another place has a node of its own.
type node struct {
	*message.Struct
	parent  *node
	at      int     // position in parent.fields, or len(parent.fields) for a tagged field
	array   bool    // the struct is an array element
	fields  []field // of Struct.Fields
	tags    []field // of Struct.Tags
	touched bool    // something inside is edited or noted
	hides   bool    // the element can be hidden
}

// field is a field of a node.
type field struct {
	*message.Field
	node *node        // of a struct, or of an array of structs
	code message.Code // 0 if the field isn't edited
	edit edit

	// If other fields depend on the field, its offset is noted in a slot: when it is
	// reached, or before, if the other field comes first.
	slot  slot
	noted bool
	ahead int // position of the last field whose offset is needed before this one, or -1

	endpoint *endpointEdit // to ask for before the field is read
	versions bool          // the API key in an ApiVersions response
	feature  bool          // the name of a feature in that response
}

// slot is an index in editor.offsets.
type slot int8

const (
	noSlot   slot = -1
	maxSlots      = 8
)

func newNode(s *message.Struct, parent *node, at int) *node {
	n := &node{Struct: s, parent: parent, at: at}
	n.fields, n.tags = n.newFields(s.Fields, false), n.newFields(s.Tags, true)
	return n
}

func (n *node) newFields(list []message.Field, tagged bool) []field {
	fields := make([]field, len(list))
	for i := range list {
		f := &fields[i]
		*f = field{Field: &list[i], slot: noSlot, ahead: -1}
		if f.Struct != nil {
			at := i
			if tagged {
				at = len(n.Fields)
			}
			f.node = newNode(f.Struct, n, at)
			f.node.array = f.Schema.Array
		}
	}
	return fields
}

// each calls visit for every field of n and of the nodes inside. at is the field's
// position among n.fields, or their number for a tagged field.
func (n *node) each(visit func(n *node, at int, f *field)) {
	for i := range n.fields {
		visit(n, i, &n.fields[i])
	}
	for i := range n.tags {
		visit(n, len(n.fields), &n.tags[i])
	}
	for _, list := range [][]field{n.fields, n.tags} {
		for i := range list {
			if list[i].node != nil {
				list[i].node.each(visit)
			}
		}
	}
}

func (n *node) touch() {
	for ; n != nil; n = n.parent {
		n.touched = true
	}
}

// mark sets the edits of all fields.
func (c *compiler) mark(root *node) {
	root.each(func(n *node, at int, f *field) {
		for _, e := range f.Schema.Entities {
			if e.Versions.Has(c.version) {
				c.markEntity(n, at, f, &e)
			}
		}
		if f.Schema.Endpoint == schema.EndpointHost {
			c.markEndpoint(root, n, at)
		}
	})
	c.markNoted(root)
	c.markMaxBytes(root)
	c.markVersions(root)
}

// markEntity sets the edit of a field that contains an entity, such as a topic name.
func (c *compiler) markEntity(n *node, at int, f *field, e *schema.Entity) {
	cond, err := schema.ParseCondition(e.Condition)
	if err != nil {
		c.fail(f.Schema, err.Error())
		return
	}
	if cond.Arg == inBatches {
		c.markRecords(n, at, f)
	}
	if _, _, active := c.editsOf(e.Kind); !active {
		return
	}
	refuse := func(err error, want string) {
		f.code, f.edit.err, f.edit.want = refuseContent, err, want
		n.touch()
	}
	isMessage := cond.Arg != "" && strings.ToUpper(cond.Arg[:1]) == cond.Arg[:1]
	switch {
	case cond.Form == schema.Pattern && f.Schema.Array: // of streams groups; no broker matches them yet
		refuse(errPattern, "no pattern of names")
		return
	case cond.Form == schema.Pattern:
		f.code, f.edit.rules = editPattern, []rule{c.newRule(cond.Form, e.Kind)}
		n.touch()
		return
	case cond.Form == schema.IndexForm:
		if c.response { // a request with a hidden name is refused
			c.fail(f.Schema, "positions in an array whose elements can be hidden")
		}
		return
	case cond.Form == schema.EmbeddedForm && !isMessage && cond.Arg != inBatches:
		refuse(ErrRefused, "no "+cond.Arg+" inside")
		return
	}

	r := c.newRule(cond.Form, e.Kind)
	// A client sends a cursor back. A fetch session can have topics that requests don't
	// name, and that the edits have begun to refuse. Without NamesOnly, it can have ids anyway.
	fetched := c.plan.key == fastcodec.Fetch && c.r.edits.Versions.NamesOnly && e.Kind == "topic"
	if c.response && (fetched || f.Schema.Role == schema.RoleCursor) {
		r.name, r.named = reachableTopics, true
	}
	if f.Schema.Role == schema.RoleCursor {
		f.code, f.edit.rules = editCursor, []rule{r}
		n.touch()
		return
	}
	if !r.named && r.id == nil {
		return // only the other direction is edited
	}
	possible := false
	if r.test, possible = c.test(n, at, f.Schema, &cond); !possible {
		return
	}
	n.touch()
	if cond.Form == schema.ACLName {
		m, i, pos := find(n, at, cond.Arg)
		switch {
		case m == nil:
			c.fail(f.Schema, "no field "+cond.Arg)
		case i >= 0:
			r.pattern = c.need(m, i, pos)
		}
		if r.test.how == byNumber {
			f.edit.anyType = &test{how: byNumber, field: r.test.field, number: fastcodec.ACLResourceAny}
		}
	}
	r.element = f.Schema.Array || r.named && r.form != schema.EmbeddedForm && n.hide()
	f.edit.rules = append(f.edit.rules, r)
	f.edit.always = len(f.edit.rules) == 1 && r.test.how == always && r.form == schema.Plain
	f.code = c.codeOf(f, &cond)
	if r.named {
		c.markWide(n, f, &r)
	}
}

// newRule returns a rule with the functions for this direction.
func (c *compiler) newRule(form schema.Form, kind string) rule {
	r := rule{form: form, response: c.response}
	switch names, ids, _ := c.editsOf(kind); {
	case names != nil:
		r.name, r.prefixes = nameFunc(nameKindOf[kind], c.response), names.Prefixes
		r.named, r.refusal = c.r.names[r.name] != nil, refusals[nameKindOf[kind]]
	case ids != nil && c.response:
		r.id = ids.Response
	case ids != nil:
		r.id = ids.Request
	}
	return r
}

// codeOf returns the code for a field with rules.
func (c *compiler) codeOf(f *field, cond *schema.Condition) message.Code {
	number := f.edit.always && f.Size == 4
	switch {
	case cond.Form == schema.EmbeddedForm && cond.Arg == inBatches:
		return editRecords
	case cond.Form == schema.EmbeddedForm:
		f.edit.embedded = c.embed(cond.Arg, f.edit.rules[0].test)
		return editEmbedded
	case f.Schema.Type == schema.String && f.Schema.Array:
		return editNames
	case f.Schema.Type == schema.String:
		return editName
	case f.Schema.Array && number:
		return message.EditNumbers
	case f.Schema.Array:
		return editIDs
	case number:
		return message.EditNumber
	}
	return editID
}

// hide marks the innermost array element around n, so that it can be hidden. It reports
// whether there is one.
func (n *node) hide() bool {
	for ; n != nil; n = n.parent {
		if n.array {
			n.hides = true
			return true
		}
	}
	return false
}

// editsOf returns the edits for a kind of entity. active reports whether there are any.
func (c *compiler) editsOf(kind string) (names *Names, ids *IDs, active bool) {
	e := &c.r.edits
	if k, ok := nameKindOf[kind]; ok {
		names = e.names(k)
	}
	switch kind {
	case "broker":
		ids = &e.Brokers
	case "producer":
		ids = &e.Producers
	case "any":
		return nil, nil, e.isolates()
	}
	return names, ids, names != nil && names.active() || ids != nil && ids.active()
}

// find looks for a field by name, in n and then outwards. i is its position in m, or -1
// if this version lacks it. pos is the position in m of the field from which the search
// came. m is nil if no version has the field.
func find(n *node, at int, name string) (m *node, i, pos int) {
	for m, pos = n, at; m != nil; m, pos = m.parent, m.at {
		if slices.ContainsFunc(m.Schema.Fields, func(f *schema.Field) bool { return f.Name == name }) {
			return m, slices.IndexFunc(m.fields, func(f field) bool { return f.Schema.Name == name }), pos
		}
	}
	return nil, -1, 0
}

// need has the offset of field i of n noted, for the field at pos of the same node.
func (c *compiler) need(n *node, i, pos int) *source {
	f := &n.fields[i]
	if f.slot == noSlot {
		f.slot = slot(c.noted)
		if c.noted++; c.noted > maxSlots {
			c.fail(f.Schema, "too many fields that others depend on")
			f.slot = 0
		}
	}
	if i < pos {
		f.noted = true
		n.touch()
	} else {
		n.fields[pos].ahead = max(n.fields[pos].ahead, i)
	}
	return &source{slot: f.slot, typ: f.Schema.Type, text: textOp(f.Field)}
}

// markNoted marks fields of a request that later messages depend on: one that decides
// about the response's entities, and the protocol type of a group.
func (c *compiler) markNoted(root *node) {
	if c.response || c.m.Kind != schema.Request {
		return
	}
	for _, m := range c.m.API.Messages {
		for _, s := range append([]*schema.Struct{m.Root}, m.Structs...) {
			for _, f := range s.Fields {
				for _, e := range f.Entities {
					cond, err := schema.ParseCondition(e.Condition)
					_, _, active := c.editsOf(e.Kind)
					if err != nil || !active || !e.Versions.Has(c.version) {
						continue
					}
					i := slices.IndexFunc(root.fields, func(f field) bool { return f.Schema.Name == cond.Field })
					switch {
					case cond.OfRequest && m.Kind == schema.Response:
						c.markField(root, i, cond.Field)
					case cond.Value == consumer && m == c.m && i >= 0:
						root.fields[i].code = noteProtocol
						root.touch()
					}
				}
			}
		}
	}
}

// markField marks the field at position i that the response depends on.
func (c *compiler) markField(root *node, i int, name string) {
	if i >= 0 {
		root.fields[i].code = noteField
		root.touch()
	} else if j := slices.IndexFunc(root.Schema.Fields, func(f *schema.Field) bool { return f.Name == name }); j >= 0 {
		n, _ := strconv.ParseInt(root.Schema.Fields[j].Default, 10, 32)
		c.plan.fieldKnown, c.plan.field = true, int32(n)
	}
	if c.field != "" && c.field != name {
		c.fail(root.Schema.Fields[0], "the response depends on two fields of the request")
	}
	c.field = name
}
