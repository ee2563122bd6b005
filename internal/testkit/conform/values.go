package conform

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Codec has the view of a message, its struct, and functions that call the view's CopyTo and
// BorrowTo with the struct. Those bypass some accessors, so only [Accessors] checks them all.
type Codec struct {
	View         fastcodec.Message
	Data         fastcodec.Appender
	Copy, Borrow func()
}

// codecOf returns a new Codec for a message of Kafka's, or nil for a header.
func codecOf(s *schema.Message) *Codec {
	var c *all.Codec
	switch s.Kind {
	case schema.Request:
		c = all.Request(fastcodec.APIKey(s.API.Key))
	case schema.Response:
		c = all.Response(fastcodec.APIKey(s.API.Key))
	default:
		c = all.Named(s.Name)
	}
	if c == nil {
		return nil
	}
	return &Codec{c.View, c.Data, c.Copy, c.Borrow}
}

// structPlan maps the fields of a schema to those of a generated struct.
type structPlan struct {
	fields []fieldPlan
	others []int // fields that the schema lacks; they must be zero
	tags   int   // index of UnknownTags, or -1
}

type fieldPlan struct {
	schema *schema.Field
	index  int
	of     *structPlan
}

// KafkaName returns the name in Kafka's schema of a field of a generated struct.
func KafkaName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("kafka"), " ")
	if name == "" {
		return f.Name
	}
	return name
}

func planStruct(s *schema.Struct, t reflect.Type) *structPlan {
	p, byName := &structPlan{tags: -1}, map[string]int{}
	for i := range t.NumField() {
		switch f := t.Field(i); {
		case !f.IsExported():
		case f.Name == "UnknownTags":
			p.tags = i
		default:
			byName[KafkaName(f)] = i
		}
	}
	for _, f := range s.Fields {
		i, ok := byName[f.Name]
		if !ok {
			panic(fmt.Sprintf("conform: %v has no %s", t, f.Name))
		}
		delete(byName, f.Name)
		q := fieldPlan{schema: f, index: i}
		if f.Struct != nil {
			inner := t.Field(i).Type
			if inner.Kind() != reflect.Struct {
				inner = inner.Elem() // an array, or a nullable struct
			}
			q.of = planStruct(f.Struct, inner)
		}
		p.fields = append(p.fields, q)
	}
	for _, i := range byName {
		p.others = append(p.others, i)
	}
	return p
}

// data adds the values of a generated struct to d, in the order of the schema.
func (m *Message) data(d *Dump, p *structPlan, v reflect.Value) {
	for i := range p.fields {
		f := &p.fields[i]
		m.dataField(d, f, v.Field(f.index))
	}
	for _, i := range p.others {
		if !v.Field(i).IsZero() {
			d.Int("a field that the schema lacks is set", int64(i))
		}
	}
	if p.tags >= 0 {
		tags := v.Field(p.tags).Interface().([]fastcodec.Tag)
		d.UnknownTags(len(tags))
		for _, t := range tags {
			d.UnknownTag(t.Number, t.Data)
		}
	}
}

func (m *Message) dataField(d *Dump, f *fieldPlan, v reflect.Value) {
	name := f.schema.Name
	switch {
	case f.schema.Array:
		d.List(name, v.Len(), v.IsNil() && !f.schema.Nullable.Empty())
		for i := range v.Len() {
			if f.of != nil {
				m.data(d, f.of, v.Index(i))
			} else {
				dataValue(d, name, v.Index(i))
			}
		}
	case f.of == nil && v.Kind() == reflect.Slice && v.IsNil() && f.schema.Nullable.Empty() && f.schema.Type != schema.Records:
		d.Bytes(name, []byte{})
	case f.of == nil:
		dataValue(d, name, v)
	case v.Kind() != reflect.Pointer:
		d.Struct(name, false)
		m.data(d, f.of, v)
	case v.IsNil():
		m.defaults(d, f.schema, true)
	default:
		d.Struct(name, false)
		m.data(d, f.of, v.Elem())
	}
}

func dataValue(d *Dump, name string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		d.Bool(name, v.Bool())
	case reflect.Float64:
		d.Float(name, v.Float())
	case reflect.Struct:
		d.UUID(name, fastcodec.UUID{Hi: v.Field(0).Uint(), Lo: v.Field(1).Uint()})
	case reflect.Slice:
		d.Bytes(name, v.Bytes())
	case reflect.Uint16, reflect.Uint32:
		d.Int(name, int64(v.Uint()))
	default:
		d.Int(name, v.Int())
	}
}
