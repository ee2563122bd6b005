package layout

import (
	"slices"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// nameScan finds the names of a message.
type nameScan struct {
	scan  *message.Scan
	rules []*nameRule // by the number of the report
	lists []Entity    // the message is about all of these
}

// nameRule makes a Name from some fields, as their marks say.
type nameRule struct {
	entity   Entity      // unless types has another
	form     schema.Form // likewise
	text, id message.Slot
	plain    bool // entity, text and id say everything

	types        []nameType // nil unless the entity depends on typ
	typ, pattern selector
	typeFollows  bool // typ comes after text
	config       bool // typ directly precedes text, and a text that isn't empty is an exact name

	key     message.Slot // the name of the config whose value is text
	wantKey string       // text is a name only in this config

	array                 bool // text is an array of structs, which is null or empty
	allIfNull, allIfEmpty bool
	request               bool

	fields []*message.Field // all that the rule reads
}

// nameType is the meaning of a resource type or key type.
type nameType struct {
	number int8
	entity Entity
	form   schema.Form
}

// typeOf returns the meaning of a type, which is the rule's own if the type is unknown.
func (r *nameRule) typeOf(number int8) nameType {
	for _, t := range r.types {
		if t.number == number {
			return t
		}
	}
	return nameType{number, r.entity, r.form}
}

// selector is an int8 field that says how to read a name.
type selector struct {
	slot   message.Slot
	absent int8 // the value in versions without the field
}

func (s selector) read(body []byte, v *message.Values) int8 {
	if s.slot == 0 {
		return s.absent
	}
	return int8(body[v[s.slot].At])
}

// compileNames adds the names to a query.
func (m *Message) compileNames(q *message.Query) *nameScan {
	p := new(nameScan)
	for _, e := range m.schema.Lists {
		if e.Versions.Has(m.version) {
			p.lists = append(p.lists, entityOfKind(e.Kind))
		}
	}
	eachStruct(m.root, func(in scope) {
		for f := range in[0].All() {
			if r := m.nameRule(q, in[0], f); r != nil {
				q.Report(len(p.rules), in[0], r.fields...)
				p.rules = append(p.rules, r)
			}
		}
	})
	p.scan = q.Compile(m.root)
	return p
}

// nameRule returns the rule for the field f of s, or nil if it has none.
func (m *Message) nameRule(q *message.Query, s *message.Struct, f *message.Field) *nameRule {
	r := &nameRule{
		entity: entityOf(f.Schema), request: m.schema.Kind == schema.Request,
		allIfNull: f.Schema.NullMeansAll(m.version), allIfEmpty: f.Schema.EmptyMeansAll(m.version),
	}
	topic, id := single(s, EntityTopic), single(s, EntityTopicID)
	switch {
	case f == id && topic != nil:
		return nil // part of the rule for the topic
	case r.entity == EntityTopicID:
		r.entity, r.id, r.plain = EntityTopic, r.keep(q, f), true
		return r
	case r.entity == EntityTopic, r.entity == EntityGroup, r.entity == EntityTransaction:
		r.plain = !r.allIfNull && !r.allIfEmpty
		if f == topic {
			r.id = r.keep(q, id)
		}
	case r.entity == EntityResource:
		r.addTypes(q, s, f, m.version)
	case f.Struct != nil && (r.allIfNull || r.allIfEmpty):
		r.entity, r.array = m.owner(q, f.Struct).entity, true
	case len(f.Schema.Entities) == 0:
		return nil
	case f.Schema.Entities[0].Kind == "any" && f.Schema.Type == schema.Bytes:
		r.entity, r.form = EntityResource, schema.EmbeddedForm
	case conditionOf(f.Schema.Entities[0]).Form == schema.Pattern:
		r.entity, r.form = entityOfKind(f.Schema.Entities[0].Kind), schema.Pattern
	case f.Schema.HasForm(schema.ConfigValue):
		c := conditionOf(f.Schema.Entities[0])
		r.entity, r.form = entityOfKind(f.Schema.Entities[0].Kind), c.Form
		r.key, r.wantKey = r.keep(q, &s.Fields[s.Index(c.Field)]), c.Value
	default:
		return nil
	}
	r.text = r.keep(q, f)
	return r
}

// owner returns the rule for the name that a struct is about, or nil.
func (m *Message) owner(q *message.Query, s *message.Struct) *nameRule {
	for e := EntityTopic; e <= EntityResource; e++ {
		if f := single(s, e); f != nil {
			return m.nameRule(q, s, f)
		}
	}
	return nil
}

// addTypes adds the alternatives of a field whose entity depends on another field of s.
func (r *nameRule) addTypes(q *message.Query, s *message.Struct, f *message.Field, version int16) {
	c := conditionOf(f.Schema.Entities[0])
	if c.OfRequest {
		return // the body doesn't tell
	}
	r.typ, r.types = r.selector(q, s, c.Field), []nameType{}
	r.typeFollows = s.Index(c.Field) > s.Index(f.Schema.Name)
	if c.Form == schema.ACLName {
		r.form, r.pattern = c.Form, r.selector(q, s, c.Arg)
	}
	r.config = r.typ.slot != 0 && !f.Schema.Array && s.Index(c.Field)+1 == s.Index(f.Schema.Name)
	for _, e := range f.Schema.Entities {
		if c := conditionOf(e); e.Versions.Has(version) {
			number, _ := strconv.ParseInt(c.Value, 10, 8)
			r.types = append(r.types, nameType{int8(number), entityOfKind(e.Kind), c.Form})
			r.config = r.config && (c.Form == schema.Plain || c.Form == schema.Decimal)
		}
	}
}

func (r *nameRule) selector(q *message.Query, s *message.Struct, name string) selector {
	if i := s.Index(name); i >= 0 {
		return selector{slot: r.keep(q, &s.Fields[i])}
	}
	i := slices.IndexFunc(s.Schema.Fields, func(f *schema.Field) bool { return f.Name == name })
	absent, _ := strconv.ParseInt(s.Schema.Fields[i].Default, 10, 8) // "" is 0
	return selector{absent: int8(absent)}
}

func (r *nameRule) keep(q *message.Query, f *message.Field) message.Slot {
	r.fields = append(r.fields, f)
	return q.Keep(f)
}

// single returns the first field of s with the entity e that is neither an array nor tagged, or nil.
func single(s *message.Struct, e Entity) *message.Field {
	for i := range s.Fields {
		if f := &s.Fields[i]; !f.Schema.Array && entityOf(f.Schema) == e {
			return f
		}
	}
	return nil
}

func conditionOf(e schema.Entity) schema.Condition {
	c, _ := schema.ParseCondition(e.Condition) // package schema has checked it
	return c
}
