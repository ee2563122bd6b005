package schema

import (
	"fmt"
	"slices"
)

// mergeStructs makes one struct of two that never occur at the same version, if they are
// elements of arrays with the same name and one has all fields of the other. (An
// OffsetFetch response has topics up to version 7, and groups with the same topics
// after that.) The generated types follow the merged structs.
func (m *Message) mergeStructs() {
	for i, a := range m.Structs {
		for _, b := range m.Structs[i+1:] {
			if !mergeable(m, a, b) {
				continue
			}
			mergeFields(a, b)
			holder(m, b).Struct = a
			m.Structs = slices.DeleteFunc(m.Structs, func(s *Struct) bool { return s == b })
			m.mergeStructs() // their parents may be mergeable now
			return
		}
	}
}

// holder returns the only field with s, or nil if there are several or it isn't an
// array.
func holder(m *Message, s *Struct) (only *Field) {
	for _, parent := range append([]*Struct{m.Root}, m.Structs...) {
		for _, f := range parent.Fields {
			switch {
			case f.Struct != s:
			case !f.Array || only != nil:
				return nil
			default:
				only = f
			}
		}
	}
	return only
}

// mergeable reports whether two structs can be one.
func mergeable(m *Message, a, b *Struct) bool {
	f, g := holder(m, a), holder(m, b)
	_, adjacent := a.Versions.Join(b.Versions)
	if f == nil || g == nil || f.Name != g.Name || !adjacent || !a.Versions.And(b.Versions).Empty() {
		return false
	}
	common := 0
	for _, f := range a.Fields {
		for _, g := range b.Fields {
			if f.Name != g.Name {
				continue
			}
			if f.Type != g.Type || f.Array != g.Array || f.Struct != g.Struct || f.Default != g.Default || f.Tag != g.Tag {
				return false
			}
			common++
		}
	}
	return common == min(len(a.Fields), len(b.Fields))
}

// mergeFields adds the versions and fields of b to a.
func mergeFields(a, b *Struct) {
	join := func(r *Versions, o Versions) {
		joined, ok := r.Join(o)
		if !ok {
			panic(fmt.Sprintf("schema: %s and %s have no common range of versions", a.Name, b.Name))
		}
		*r = joined
	}
	at := 0
	for _, g := range b.Fields {
		i := slices.IndexFunc(a.Fields, func(f *Field) bool { return f.Name == g.Name })
		if i < 0 {
			a.Fields = slices.Insert(a.Fields, at, g)
			at++
			continue
		}
		f := a.Fields[i]
		join(&f.Versions, g.Versions)
		join(&f.Nullable, g.Nullable)
		f.Ignorable = f.Ignorable || g.Ignorable
		at = i + 1
	}
	join(&a.Versions, b.Versions)
}
