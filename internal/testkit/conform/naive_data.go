package conform

import (
	"bytes"
	"encoding/binary"
	"math"
	"reflect"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// converter turns a generated struct into a Value for the naive writer, at any version.
type converter struct {
	m      *Message
	faults []error // a reason for each value that can't be written
}

func (c *converter) faultIf(bad bool, reason error) {
	if bad {
		c.faults = append(c.faults, reason)
	}
}

func (c *converter) structure(s *Struct, p *plan, goPlan *structPlan, data reflect.Value) Value {
	v := Value{Fields: make([]Value, len(s.Fields)), Known: make([]*Value, len(s.Tags))}
	c.faultIf(losesTopic(p, goPlan, data), fastcodec.ErrNotInVersion)
	for i := range p.fields {
		q, f := &p.fields[i], &goPlan.fields[i]
		field := data.Field(f.index)
		switch {
		case q.naive == nil:
			c.faultIf(c.isLost(goPlan, f, data), fastcodec.ErrNotInVersion)
		case !q.tagged:
			c.faultIf(changesMeaning(q.schema, field, c.m.Version), fastcodec.ErrNotInVersion)
			v.Fields[q.at] = c.field(q, f, field)
		case !c.isDefault(f, field):
			v.Known[q.at] = new(c.field(q, f, field))
			v.Tags = append(v.Tags, Tag{Number: q.naive.Tag, Known: true})
		}
	}
	if goPlan.tags >= 0 {
		for _, t := range data.Field(goPlan.tags).Interface().([]fastcodec.Tag) {
			known, _ := s.tag(t.Number)
			c.faultIf(!s.Flexible, fastcodec.ErrTagsNotSupported)
			c.faultIf(known != nil, fastcodec.ErrTagKnown)
			v.Tags = append(v.Tags, Tag{Number: t.Number, Data: t.Data})
		}
	}
	v.SortTags()
	return v
}

// isDefault reports whether a field of a generated struct has the default of the schema.
func (c *converter) isDefault(f *fieldPlan, field reflect.Value) bool {
	if field.Kind() == reflect.Float64 && field.Float() == 0 {
		field = reflect.Zero(field.Type()) // -0 equals 0
	}
	var got, want Dump
	c.m.dataField(&got, f, field)
	c.m.absent(&want, f.schema)
	return bytes.Equal(got.Buf, want.Buf)
}

func (c *converter) field(q *planned, f *fieldPlan, field reflect.Value) (v Value) {
	nilable := field.Kind() == reflect.Slice || field.Kind() == reflect.Pointer
	switch {
	case nilable && field.IsNil():
		c.faultIf(field.Kind() == reflect.Pointer && !q.naive.Nullable, fastcodec.ErrNull)
		return Value{Null: q.naive.Nullable}
	case !q.naive.Array:
		return c.one(q, f, reflect.Indirect(field))
	}
	v.Items = slices.Grow(v.Items, field.Len())
	for i := range field.Len() {
		v.Items = append(v.Items, c.one(q, f, field.Index(i)))
	}
	return v
}

func (c *converter) one(q *planned, f *fieldPlan, field reflect.Value) (v Value) {
	switch {
	case q.of != nil:
		return c.structure(q.naive.Struct, q.of, f.of, field)
	case field.Kind() == reflect.Slice:
		c.faultIf(q.naive.Type == "string" && field.Len() > 32767, fastcodec.ErrTooLong)
		v.Bytes = field.Bytes()
	case field.Kind() == reflect.Struct:
		v.Bytes = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, field.Field(0).Uint()), field.Field(1).Uint())
	case field.CanInt():
		v.Number = field.Int()
	case field.CanUint():
		v.Number = int64(field.Uint())
	case field.CanFloat():
		v.Number = int64(math.Float64bits(field.Float()))
	case field.Bool():
		v.Number = 1
	}
	return v
}
